import assert from "node:assert/strict";
import { encodeUtf8 } from "../../../base/mod.ts";
import type { EventView } from "../../../protocol/schema/mod.ts";
import { TestClient } from "../testing/client.ts";
import { formatEvent } from "./event_text.ts";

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
    "root on host1 (bob, says the host) created network shop: subnet 10.64.0.0/24, encrypted, open to all hosts",
    "host1 rekeyed network shop: key 1 → 2",
    "host1 asked for new certificates for the cluster",
    'host1 changed node host3: role worker → manager, label a none → "b\\nc"',
    "host1 changed the cluster: key rotation interval 12 hours → 60 seconds",
  ]);
  assert.deepEqual((await eventsOf(client, "limit=2")).map(({ text }) => text), texts.slice(3));
});

Deno.test("the text of an event has none of the API's names of fields", async () => {
  const client = new TestClient();
  await client.ask("POST", "/v1/networks", { body: { name: "shop", internal: true } });
  await client.ask("PATCH", "/v1/networks/shop", {
    body: { mtuBytes: 1300, labels: { myTeam: "true" } },
  });
  const texts = (await eventsOf(client, "")).map(({ text }) => text);
  assert.deepEqual(texts.slice(-2), [
    "host1 created network shop: subnet 10.64.0.0/24, not encrypted, internal",
    "host1 changed network shop: MTU none → 1300, label myTeam none → true",
  ]);
  const joined = texts.filter((text) => text.includes("joined"));
  assert.match(joined.at(-1) ?? "", /: role worker, control address 192/);
});

Deno.test("the text of an event shows a network's flags as yes or no", () => {
  const text = formatEvent({
    actor: { kind: "cluster" },
    action: "changed",
    object: { kind: "network", id: "n", name: "shop" },
    changes: ["guardsBridges", "compose"].map((field) => ({ field, from: null, to: "true" })),
  });
  assert.equal(text, "the leader changed network shop: guards bridges no → yes, compose no → yes");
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
