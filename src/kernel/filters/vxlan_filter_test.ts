import assert from "node:assert/strict";
import { TUNNEL_VNI } from "../gateway/mod.ts";
import { plainNetworksOf } from "./vxlan_filter.ts";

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
