import assert from "node:assert/strict";
import { Cidr } from "../../base/mod.ts";
import { prefixSet } from "../../lib/netlink/mod.ts";
import { buildDesired } from "./build_desired.ts";
import { containerShare } from "../filters/mod.ts";

const [REAL, MAPPED] = ["192.168.1.0/24", "10.200.7.0/24"];

/** A host with a container of Docker, on a network with a mapped route. */
function desiredWith(realPrefixes: readonly object[]) {
  const endpoint = {
    id: "web",
    name: "web",
    aliases: [],
    ip: "10.64.0.2",
    mac: "02:00:00:00:00:02",
    nodeId: "here",
    vtepAddress: "192.168.1.3",
    ports: [],
  };
  const network = {
    id: "shop",
    name: "shop",
    vni: 4096,
    subnet: "10.64.0.0/24",
    mtuBytes: 1450,
    unguardedNodes: [],
    port: 19_999,
    internal: false,
    encryption: null,
    endpoints: [endpoint],
    routes: [{ prefix: MAPPED, to: REAL, endpointId: null }],
  };
  return buildDesired({
    addressPool: "10.64.0.0/11",
    plainVxlanPort: 19_999,
    node: { id: "here", index: 1, vtepAddress: "192.168.1.3", bootKey: null },
    networks: [network],
    subnets: [network.subnet, MAPPED],
    behindEndpoints: [MAPPED],
    realPrefixes,
    ingress: [],
    ingressHosts: [],
    retained: [],
    installed: [],
  }, [{
    endpointId: "web",
    networkId: "shop",
    target: { kind: "handover", path: null },
    interfaceName: null,
    isContainer: true,
  }]);
}

Deno.test("a real prefix of this site is closed to the network's containers, and not to the host", () => {
  const desired = desiredWith([{ networkId: "shop", prefix: REAL }, {
    networkId: "bank",
    prefix: "192.168.2.0/24",
  }]);
  assert.deepEqual([desired.subnets.prefixes, desired.subnets.forwarded], [["10.64.0.0/24"], [
    MAPPED,
    REAL,
  ]]);
  const { sets = [], rules: { forward = [] } } = containerShare(desired, []) ?? assert.fail();
  assert.deepEqual(sets.find(({ name }) => name === "real"), prefixSet("real", [Cidr.parse(REAL)]));
  const [from, , , verdict] = forward.find((rule) => Object(rule[1]).in === "real") ?? [];
  assert.deepEqual([Object(from).is, verdict], ["docker_gwbridge", { reject: "admin-prohibited" }]);
});

Deno.test("in a different site, containers keep the same addresses", () => {
  const desired = desiredWith([]);
  assert.deepEqual(desired.subnets.forwarded, [MAPPED]);
  assert(!containerShare(desired, [])?.sets?.some(({ name }) => name === "real"));
});
