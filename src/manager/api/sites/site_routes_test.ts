import assert from "node:assert/strict";
import { TestClient } from "../testing/client.ts";

/** `host2` is in the spoke `shop7`. */
async function scene() {
  const client = new TestClient();
  client.control.upgradeAll();
  await client.ask("POST", "/v1/sites", { body: { name: "shop7", isSpoke: true } });
  assert.equal(
    (await client.ask("PATCH", "/v1/nodes/host2", { body: { site: "shop7" } })).status,
    200,
  );
  return client;
}

Deno.test("to a spoke's host, a network that does not admit it is like one that does not exist", async () => {
  const client = await scene();
  const answers = async () => {
    const as = client.worker;
    const all = [
      await client.ask("POST", "/v1/networks/office/endpoints", { as, body: {} }),
      await client.ask("POST", "/v1/endpoints", {
        as,
        body: { endpoints: [{ network: "office" }] },
      }),
    ];
    return all.map(({ status, json: { code, detail } }) => [status, code, detail]);
  };
  const before = await answers();
  await client.ask("POST", "/v1/networks", { body: { name: "office" } });
  assert.deepEqual(await answers(), before);
  assert.equal(before[0][1], "not-found");
});

Deno.test("equal claims are flagged, and a name that two hosts have approves neither", async () => {
  const client = await scene();
  const host = (fingerprint, more) => (
    {
      fingerprint,
      site: "box-aaaaaa",
      hostname: "box",
      publicAddress: "192.0.2.9",
      tokenId: client.control.newId(),
      sinceMs: 0,
      ...more,
    }
  );
  client.control.waiting.push(
    host("aaaa-aabb-bbbb-bbbb", { serialNumber: "1" }),
    host("aaaa-aacc-cccc-cccc", {
      serialNumber: "1",
      hostname: "host3",
      publicAddress: "192.0.2.8",
    }),
  );
  const { items } = (await client.ask("GET", "/v1/waiting-hosts")).json;
  assert.deepEqual(items.map(({ equalClaims }) => equalClaims), [["serialNumber"], [
    "hostname",
    "serialNumber",
  ]]);
  const approve = (name, body = {}, as = undefined) =>
    client.ask("POST", `/v1/waiting-hosts/${name}/approve`, { body, ...as && { as } });
  assert.match((await approve("box-aaaaaa")).json.detail, /by its fingerprint/);
  const operator = { kind: "operator", role: "operator", id: client.control.newId() };
  assert.equal((await approve("AAAAAACCCCCCCCCC", {}, operator)).status, 200);
  assert.deepEqual(client.control.approvals, [{ fingerprint: "aaaa-aacc-cccc-cccc" }]);
});
