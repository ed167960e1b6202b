import assert from "node:assert/strict";
import { DockerEgress } from "./egress.ts";

const WORKING = { hasMasquerade: () => true, lacksForwarding: () => false, findDroppingChain() {} };
const dropsIn = (family, name) => ({
  findDroppingChain: () => ({ table: { family, name }, name: "FORWARD" }),
});
const NO_NAT = { hasMasquerade: () => false };

Deno.test("missing egress gets its cause, unless the administrator has asked for it", () => {
  for (
    const [kernel, network, iptables, expected] of [
      [{}, {}, true, /^none$/],
      [NO_NAT, {}, true, /masquerading rules are missing.*systemctl restart docker/],
      [NO_NAT, { Internal: true }, true, /^none$/],
      [NO_NAT, {}, false, /^none$/],
      [{ lacksForwarding: () => true }, {}, true, /sysctl net.ipv4.ip_forward=1/],
      [dropsIn("ip", "filter"), {}, true, /nftables backend.*iptables -I FORWARD -i gw0/],
      [dropsIn("ip", "filter"), {}, false, /With "iptables": false, Docker adds no rules/],
      [dropsIn("inet", "own"), {}, true, /table inet own .* Configure the chain/],
      [{ hasMasquerade: () => assert.fail("no descriptor") }, {}, true, /^none$/],
    ]
  ) {
    const gateway = { name: "gw0", network };
    const egress = new DockerEgress({ ...WORKING, ...kernel }, gateway, () => ({ iptables }));
    assert.match(egress.findFault() ?? "none", expected);
  }
});
