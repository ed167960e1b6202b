import assert from "node:assert/strict";
import { Cidr, IpAddress } from "../../base/mod.ts";
import { packetField } from "../../lib/netlink/mod.ts";
import { from } from "../host_namespace/mod.ts";
import { fixedSourcesOf, planFixedSources } from "./fixed_sources.ts";

const chainsOf = (...lans) =>
  planFixedSources(fixedSourcesOf([{ name: "ag-acme", pods: null, lans }])).chains;

Deno.test("packets for a route with a source get that address, and leave with no other", () => {
  const address = IpAddress.parse("198.51.100.7");
  const toPartner = [from("ag-acme"), {
    field: packetField.ipDaddr,
    is: Cidr.parse("203.0.113.0/24"),
  }];
  const chains = chainsOf({ prefix: "203.0.113.0/24", source: `${address}` }, {
    prefix: "192.168.7.0/24",
  });
  assert.deepEqual(chains.map(({ name, rules }) => [name, rules]), [
    ["fixed_source", [[...toPartner, { snat: { address } }]]],
    ["only_fixed_source", [[...toPartner, { field: packetField.ipSaddr, isNot: address }, "drop"]]],
  ]);
});

Deno.test("a router without such a route has neither chain", () => {
  assert.deepEqual(chainsOf({ prefix: "192.168.7.0/24" }), []);
});
