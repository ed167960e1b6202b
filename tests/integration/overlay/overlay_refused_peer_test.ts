// needs: root netns nft
import assert from "node:assert/strict";
import { type LabNetwork, overlayTest, SHOP } from "./overlay_lab.ts";

overlayTest("a peer that the kernel refuses costs that peer, not the network", 2, async (lab) => {
  for (const workload of ["web", "cart", "store"]) await lab.addWorkload(workload);
  await lab.apply([2], [SHOP]);
  const desired = lab.desired(1, [SHOP]);
  const refused = { ip: "10.64.0.9", mac: "02:00:0a:40:00:09", vtepAddress: "2001:db8::9" };
  const networks = desired.networks.map((one) => ({ ...one, remotes: [refused, ...one.remotes] }));
  lab.reconciler(1).setDesired({ ...desired, networks });
  const { problems, attached } = await lab.reconciler(1).settled();
  assert.equal(problems.length, 1);
  assert.match(problems[0]?.message ?? "", /2001:db8::9.*EAFNOSUPPORT/);
  assert.equal(attached.length, 2);
  assert.ok(await lab.reaches("web", "10.64.0.4"));
});

overlayTest(
  "a peer for which no SA can be made gets no packet, and the network works",
  2,
  async (lab) => {
    for (const workload of ["web", "cart"]) await lab.addWorkload(workload);
    const bank: LabNetwork = { ...SHOP, encryption: { slot: 1, epochs: [1] } };
    const desired = lab.desired(1, [bank]);
    const networks = desired.networks.map(({ encryption, ...network }) => {
      assert.ok(encryption !== null);
      const peers = encryption.peers.map((peer) => ({ ...peer, bootKey: "A".repeat(43) }));
      return { ...network, encryption: { ...encryption, peers } };
    });
    lab.reconciler(1).setDesired({ ...desired, networks });
    const { problems } = await lab.reconciler(1).settled();
    assert.match(problems[0]?.message ?? "", /low order/);
    assert.ok(await lab.reaches("web", "10.64.0.3"));
    assert.ok(!await lab.reaches("web", "10.64.0.4"));
    // No socket listens on the peer, so its kernel would count each VXLAN packet as `NoPorts`.
    assert.match(await lab.in(lab.host(2), "cat /proc/net/snmp"), /^Udp: 0 0 0 /m);
  },
);
