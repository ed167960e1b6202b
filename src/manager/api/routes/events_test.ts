import assert from "node:assert/strict";
import { encodeUtf8 } from "../../../base/mod.ts";
import type { EventView } from "../../../protocol/schema/mod.ts";
import { TestClient } from "../testing/client.ts";

async function eventsOf(client: TestClient, query: string): Promise<EventView[]> {
  return (await client.ask("GET", `/v1/events?${query}`)).json.items;
}

Deno.test("events say who did what, from what to what; refusals, repeats and workloads make none", async () => {
  const client = new TestClient();
  const after = client.control.state.revision;
  const headers = { "agent-user": "bob", "idempotency-key": "once" };
  const body = { name: "shop", encrypted: true };
  await client.ask("POST", "/v1/networks", { body, headers });
  await client.ask("POST", "/v1/networks", { body, headers });
  await client.ask("POST", "/v1/networks", { body });
  await client.ask("POST", "/v1/networks/shop/rotate", { headers: { "agent-user": "a) b" } });
  await client.ask("POST", "/v1/networks/shop/endpoints", { body: {}, as: client.worker });
  await client.ask("POST", "/v1/ca/renew", { body: {} });
  await client.ask("PATCH", "/v1/nodes/host3", {
    body: { role: "manager", labels: { a: "b\nc" } },
  });
  await client.ask("PATCH", "/v1/cluster", {
    body: { settings: { keyRotationIntervalMs: 60_000 } },
  });
  const texts = (await eventsOf(client, `after=${after}`)).map(({ text }) => text);
  assert.deepEqual(texts, [
    "root on host1 (bob, says the host) created network shop: subnet 10.64.0.0/24, encrypted true, allowedNodes any",
    "host1 rekeyed network shop: epoch 1 → 2",
    "host1 asked for new certificates for the cluster",
    'host1 changed node host3: role worker → manager, labels.a none → "b\\nc"',
    "host1 changed the cluster: keyRotationInterval 12 hours → 60 seconds",
  ]);
  assert.deepEqual((await eventsOf(client, "limit=2")).map(({ text }) => text), texts.slice(3));
});

Deno.test("an event has less than 2,000 bytes, and counts the changes that it leaves out", async () => {
  const client = new TestClient();
  const labels = Object.fromEntries(Array.from({ length: 64 }, (_, n) => [n, "語".repeat(256)]));
  await client.ask("PATCH", "/v1/nodes/host3", { body: { labels, role: "manager" } });
  const event = client.control.state.events().at(-1);
  assert.equal(event?.changes[0]?.field, "role");
  assert.equal(event.changes.length + event.omittedChanges, 65);
  assert.ok(encodeUtf8(JSON.stringify(event)).length < 2000);
});
