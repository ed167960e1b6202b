import assert from "node:assert/strict";
import { IpAddress } from "../../base/mod.ts";
import { largestUserOf } from "./largest_user.ts";

const NETWORKS = ["acme", "proxy", "zeta"].map((name) => ({ id: name, name }));
const source = (title, networkIds, ...addresses) => (
  { title, networkIds, addresses: addresses.map((one) => IpAddress.parse(one)) }
);
const sample = (counts) =>
  Object.entries(counts).flatMap(([address, count]) => Array(count).fill(IpAddress.parse(address)));

Deno.test("the largest user is the network with most connections, in both families", () => {
  const sources = [
    source("web", ["acme"], "10.64.0.2"),
    source("crawler", ["acme"], "10.64.0.3", "fd00::3"),
    source("shop", ["zeta"], "10.64.8.2"),
  ];
  const seen = { "10.64.0.2": 20, "10.64.0.3": 15, "fd00::3": 15, "10.64.8.2": 40, "::1": 10 };
  assert.deepEqual(
    largestUserOf(sample(seen), sources, NETWORKS),
    { network: "acme", workload: "crawler", share: 0.5 },
  );
  assert.equal(largestUserOf(sample({ "192.0.2.1": 9 }), sources, NETWORKS), null);
  assert.equal(largestUserOf([], [], []), null);
});

Deno.test("a workload's own network is named before one that it shares", () => {
  const sources = [
    source("shop", ["proxy", "zeta"], "10.64.8.2"),
    source("web", ["acme", "proxy"], "10.64.0.2"),
  ];
  const seen = sample({ "10.64.8.2": 95, "10.64.0.2": 5 });
  assert.equal(largestUserOf(seen, sources, NETWORKS).network, "zeta");
});
