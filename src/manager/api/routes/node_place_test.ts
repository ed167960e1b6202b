import assert from "node:assert/strict";
import type { Json } from "../../../base/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { TestClient } from "../testing/client.ts";
import { factsOf, principalsOf } from "../testing/control.ts";

/** A cluster at the level of sites, and a function that patches `host2`. */
async function setUp() {
  const client = new TestClient();
  const { control } = client;
  control.raiseTo(Level.sites);
  const facts = { ...factsOf("host2", 2), featureLevel: Level.sites };
  const requestId = control.newId();
  await control.write({
    ...{ principal: client.worker, requestId, bodyHash: requestId, from: control.steadyMs() },
    command: { kind: "node.describe", body: { id: control.workerId, facts } },
  });
  const patch = async (body: Json, as = client.manager) =>
    (await client.ask("PATCH", "/v1/nodes/host2", { body, as })).json;
  return { client, patch };
}

Deno.test("a patch changes only the parts of a place that it names", async () => {
  const { patch } = await setUp();
  const named = ["shop.example.com:7443", "192.0.2.9:443"];
  const steps: [Json, unknown[]][] = [
    [{}, ["default", [], false]],
    [{ site: "shop", newSite: true }, ["shop", [], false]],
    [{ site: "shop", newSite: true, relay: true }, ["shop", [], true]],
    [{ publicAddresses: ["Shop.example.com", "192.0.2.9:443"] }, ["shop", named, true]],
    [{ labels: { rack: "a" } }, ["shop", named, true]],
    [{ site: "default", publicAddresses: null, relay: null }, ["default", [], false]],
  ];
  for (const [body, expected] of steps) {
    const { site, publicAddresses, relay, detail } = await patch(body);
    assert.deepEqual([site, publicAddresses, relay], expected, detail);
  }
});

Deno.test("a wrong place is refused with its cause, and changes nothing", async () => {
  const { client, patch } = await setUp();
  await patch({ site: "shop", newSite: true });
  const { revision } = client.control.state;
  const refusals: [Json, RegExp][] = [
    [{ site: "defaut" }, /no site defaut. Did you mean default\? .* --new-site defaut/],
    [{ site: "office" }, /no site office. Existing sites: default, shop/],
    [{ site: "default", newSite: true }, /already exists/],
    [{ newSite: true }, /needs a name/],
    [{ site: "My Shop", newSite: true }, /is not a valid site/],
    [{ publicAddresses: ["https://shop.example.com"] }, /not an address or a name/],
    [{ publicAddresses: ["192.0.2.300"] }, /not an address or a name/],
  ];
  for (const [body, words] of refusals) assert.match((await patch(body)).detail ?? "", words);
  assert.equal(client.control.state.revision, revision);
});

Deno.test("an operator changes labels, but no place", async () => {
  const { client, patch } = await setUp();
  await client.ask("POST", "/v1/operators", { body: { name: "alice", role: "operator" } });
  const { operator } = principalsOf(client.control);
  for (const body of [{ site: "default" }, { publicAddresses: null }, { relay: true }]) {
    assert.equal((await patch(body, operator)).code, "not-permitted");
  }
  assert.deepEqual((await patch({ labels: { rack: "a" } }, operator)).labels, { rack: "a" });
});
