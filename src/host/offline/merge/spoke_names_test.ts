import assert from "node:assert/strict";
import { replicasOf, ruleNamesOf } from "../../../protocol/mod.ts";
import { withPlaces } from "./places.ts";
import { withSpokeNames } from "./spoke_names.ts";

const endpoint = (id, name, more = {}) => ({
  id,
  name,
  aliases: [],
  ports: [],
  nodeId: id,
  ...more,
});

function projectionOn(node, services = []) {
  const endpoints = [
    endpoint("box", null, { spoke: "shop7", isKept: true }),
    endpoint("cloud", "api", { aliases: ["db"] }),
  ];
  return { node, ingress: [], networks: [{ id: "pos", endpoints, services }] };
}

/** The endpoints after the box has started a workload called `api` without a leader. */
function merged(projection) {
  const use = { name: "api", aliases: ["pay.example.com"], ports: [] };
  const places = { running: { box: use }, isWhole: true, unready: null };
  const statements = new Map([["box", { address: null, places, basis: "" }]]);
  return withSpokeNames(withPlaces(projection, new Map(), new Map(), statements)).networks[0]
    .endpoints;
}

const IN_SHOP = { id: "till", site: "shop7", isSpoke: true };

Deno.test("on a hub, a spoke's statement gives it no name and no right of the hubs", () => {
  const [box, cloud] = merged(projectionOn({ id: "hub" }));
  assert.deepEqual([box.name, box.aliases, cloud.name], [null, [], "api"]);
  assert.deepEqual(ruleNamesOf(box), [
    "spoke:api",
    "spoke:pay.example.com",
    "spoke:api@shop7",
    "spoke:pay.example.com@shop7",
  ]);
});

Deno.test("in a spoke, its own name hides that of a hub, which keeps its rights", () => {
  const [box, cloud] = merged(projectionOn(IN_SHOP));
  assert.deepEqual([box.name, cloud.name, cloud.aliases], ["api", null, ["db"]]);
  assert.deepEqual(ruleNamesOf(cloud), ["api", "db"]);
});

Deno.test("a spoke's workload is a replica only in its own site, and only with prefer", () => {
  const replicas = (node, service) =>
    replicasOf(service, merged(projectionOn(node, [service]))).map(({ id }) => id);
  assert.deepEqual(replicas(IN_SHOP, { name: "api" }), ["cloud"]);
  assert.deepEqual(replicas(IN_SHOP, { name: "api", prefer: "site" }), ["box", "cloud"]);
  assert.deepEqual(replicas({ id: "hub" }, { name: "api", prefer: "site" }), ["cloud"]);
});
