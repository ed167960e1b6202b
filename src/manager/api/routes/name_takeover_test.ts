import assert from "node:assert/strict";
import type { Id, JsonObject } from "../../../base/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { TestClient } from "../testing/client.ts";

const [TAKEOVER_MS, RETURN_MS] = [30_000, 10_000];

/** The worker host3 has `old` on the network `shop`. The worker host2 asks. */
async function setUp(old: JsonObject, level: number = Level.names) {
  const client = new TestClient();
  const { control } = client;
  control.raiseTo(level);
  await client.ask("POST", "/v1/networks", { body: { name: "shop" } });
  const path = "/v1/networks/shop/endpoints";
  const { id } = (await client.ask("POST", path, { body: { node: "host3", ...old } })).json;
  const namesOf = (id: Id) => {
    const { name, aliases, ip } = control.state.endpoints.get(id) ?? {};
    return `${name} [${aliases}] ${ip}`;
  };
  return {
    client,
    id,
    old: () => namesOf(id),
    silence: (silentForMs: number) =>
      control.contacts.set(control.otherWorkerId, { silentForMs, heardForMs: 0 }),
    create: async (body: JsonObject) =>
      (await client.ask("POST", path, { body, as: client.worker })).json,
  };
}

Deno.test("a replacement takes a name only after its host's long silence, and never the address", async () => {
  const { id, old, silence, create } = await setUp({ name: "db", aliases: ["sql"] });
  assert.match(
    (await create({ name: "db" })).detail,
    /already called "db"\. Choose a different name/,
  );
  silence(TAKEOVER_MS - 10_000);
  assert.equal(
    (await create({ name: "db" })).detail,
    'An endpoint of shop is already called "db". Its host has been unreachable for 20 seconds. ' +
      `Try again in 10 seconds, or run \`agent endpoint rm ${id}\` on a manager`,
  );
  silence(TAKEOVER_MS);
  assert.match(
    (await create({ name: "db", ip: "10.64.0.2" })).detail,
    new RegExp(`is taken in shop.* If that host is gone, run \`agent endpoint rm ${id}\``),
  );
  assert.equal(old(), "db [sql] 10.64.0.2", "a refusal takes nothing");
  const { name, ip } = await create({ name: "db" });
  assert.deepEqual([name, ip, old()], ["db", "10.64.0.3", "null [sql] 10.64.0.2"]);
});

Deno.test("a silent host loses only the names that are in the way", async () => {
  const cases = [
    [{ name: "db", aliases: ["sql", "main"] }, { name: "sql" }, "db [main]"],
    [{ name: "db", aliases: ["sql"] }, { aliases: ["db", "sql"] }, "null [sql]"],
    [{ name: "db", aliases: ["db"] }, { name: "db" }, "null []"],
    [{ name: "db", aliases: ["db"] }, { name: "db", aliases: ["db"] }, "db [db]"],
  ] as const;
  for (const [before, wanted, after] of cases) {
    const { old, silence, create } = await setUp(before);
    silence(TAKEOVER_MS);
    assert.equal((await create(wanted)).ip, "10.64.0.3");
    assert.equal(old(), `${after} 10.64.0.2`);
  }
});

Deno.test("an endpoint that is renamed takes a name, too", async () => {
  const { client, old, silence, create } = await setUp({ name: "db" });
  const { id } = await create({});
  silence(TAKEOVER_MS);
  const asked = { body: { name: "db" }, as: client.worker };
  assert.equal((await client.ask("PATCH", `/v1/endpoints/${id}`, asked)).json.name, "db");
  assert.equal(old(), "null [] 10.64.0.2");
});

Deno.test("a name stays where it cannot be taken safely, and the refusal names the way out", async () => {
  const publish = [{ mode: "ingress", hostPort: 80, port: 80 }];
  const cases = [
    await setUp({ name: "db" }, Level.faults),
    await setUp({ aliases: ["db"], publish }),
  ];
  for (const { id, silence, create } of cases) {
    silence(TAKEOVER_MS);
    const { detail } = await create({ name: "db" });
    assert.match(detail, new RegExp(`If that host is gone, run \`agent endpoint rm ${id}\``));
  }
});

Deno.test("a host that has just come back takes no name: the leader may have been the one that was away", async () => {
  const { client: { control }, silence, create } = await setUp({ name: "db" });
  silence(TAKEOVER_MS);
  control.contacts.set(control.workerId, { silentForMs: 0, heardForMs: RETURN_MS - 1 });
  assert.match((await create({ name: "db" })).detail, /Try again in 10 seconds/);
  control.contacts.set(control.workerId, { silentForMs: 0, heardForMs: RETURN_MS });
  assert.equal((await create({ name: "db" })).name, "db");
});

Deno.test("a worker cannot call a host silent", async () => {
  const { client, old, create } = await setUp({ name: "db" });
  const refusal = await create({ name: "db", silentNodes: [client.control.otherWorkerId] });
  assert.equal(refusal.field, "/silentNodes");
  assert.equal(old(), "db [] 10.64.0.2");
});

Deno.test("a slow host keeps its names until it is silent by its own pace", async () => {
  const { client: { control }, silence, create } = await setUp({ name: "db" });
  const pace = { reportMs: 40_000, heartbeatMs: 40_000, silenceMs: 121_000, patienceMs: 141_000 };
  control.paces.set(control.otherWorkerId, pace);
  silence(140_000);
  assert.match((await create({ name: "db" })).detail, /Try again in 1 second/);
  silence(141_000);
  control.contacts.set(control.workerId, { silentForMs: 0, heardForMs: 120_000 });
  assert.equal((await create({ name: "db" })).code, "name-taken");
  control.contacts.set(control.workerId, { silentForMs: 0, heardForMs: 121_000 });
  assert.equal((await create({ name: "db" })).name, "db");
});
