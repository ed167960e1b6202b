import assert from "node:assert/strict";
import { packetField } from "../../lib/netlink/mod.ts";
import { TUNNEL_VNI } from "../gateway/mod.ts";
import { plainNetworksOf, vxlanTable } from "./vxlan_filter.ts";

Deno.test("what leaves in the clear is the plain networks and the plain tunnel", () => {
  const [local, peer] = [{ vtepAddress: "2001:db8::1" }, { vtepAddress: "2001:db8::2" }];
  const plain = { vni: 4096, port: 4789, ...local, encryption: null, remotes: [] };
  const networks = [{ ...plain, vni: 4097, encryption: {} }, plain];
  const tunnels = ["sealed", "plain", "far"].map((way) => ({
    way,
    local,
    port: 4789,
    peers: [peer],
  }));
  assert.deepEqual(plainNetworksOf({ networks, gateway: { tunnels } }), [
    plain,
    { ...plain, vni: TUNNEL_VNI, remotes: [peer] },
  ]);
});

Deno.test("over IPv6, a plain network's packets are dropped once the host has lost their source address", () => {
  const chainOf = (vtepAddress, options) => {
    const network = { vni: 4096, port: 4789, vtepAddress, encryption: null, remotes: [] };
    const senders = { plan: () => ({ sets: [], chains: [] }) };
    return vxlanTable([network], options, senders).chains.find(({ name }) => name === "own_source");
  };
  const { hook, rules } = chainOf("2001:db8::1", { checksSource: true });
  assert.equal(hook, "output");
  // 2 is RTN_LOCAL in the kernel's rtnetlink.h.
  assert.deepEqual(rules.map((rule) => rule.slice(-2)), [
    [{ field: packetField.fibSaddrType, isNot: 2 }, "drop"],
  ]);
  assert.equal(chainOf("192.0.2.1", { checksSource: true }), undefined);
});
