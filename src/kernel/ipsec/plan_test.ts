import assert from "node:assert/strict";
import { IpAddress, SecretBytes } from "../../base/mod.ts";
import { Journal } from "../../lib/esp/mod.ts";
import type { DesiredIpsec, DesiredPeer } from "./desired.ts";
import { UNWORN } from "./limits.ts";
import { blockKey, peerKey, type PictureSa, saKey } from "./picture.ts";
import {
  bootKeyOf,
  HOST,
  idOf,
  networkOf,
  NOTHING,
  peerOf,
  retainedOf,
  SimulatedIpsec,
} from "./testing/ipsec.ts";

const ONE = IpAddress.parse("192.0.2.1");
const TWO = IpAddress.parse("192.0.2.2");
const PAIR = { source: ONE, destination: TWO, port: 20_001 };

/** Host 1 of a network of two, as it should be. */
function shop(epochs: readonly number[] = [1]): SimulatedIpsec {
  const kernel = new SimulatedIpsec();
  kernel.reconcile(networkOf(epochs, [peerOf(2, { receives: epochs })]));
  return kernel;
}

const SHOP = networkOf([1], [peerOf(2)]);

function outboundSa(changes: Partial<PictureSa> = {}): PictureSa {
  const place = { source: ONE, destination: TWO, spi: 0x20010001, slot: 1, port: 20_001 };
  return { ...place, larval: false, ...UNWORN, ...changes };
}

interface Case {
  readonly name: string;
  readonly before?: SimulatedIpsec;
  /** A change by a different program. */
  readonly broken?: (kernel: SimulatedIpsec) => void;
  readonly desired: DesiredIpsec;
  readonly portsInUse?: readonly number[];
  readonly plan: string;
  readonly status?: string;
}

const CASES: readonly Case[] = [
  {
    name: "the network comes up: blocks, then SAs, then peers' policies",
    before: new SimulatedIpsec(),
    desired: SHOP,
    plan: `xfrm policy update dir out proto udp dport 20001 action block
xfrm policy update dir in proto udp dport 20001 action block
xfrm policy update dir out proto udp sport 20001 action block
xfrm state add src 192.0.2.1 dst 192.0.2.2 spi 0x20010001 epoch 1
xfrm state add src 192.0.2.2 dst 192.0.2.1 spi 0x20010002 epoch 1
xfrm policy update dir in src 192.0.2.2 dst 192.0.2.1 proto udp port 20001 tmpl proto esp reqid 0x41470001
xfrm policy update dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001 tmpl proto esp spi 0x20010001 reqid 0x41470001
`,
    status: "installed 1 up to 2, sending 1, wants after null",
  },
  {
    name: "this host is the only one on the network",
    before: new SimulatedIpsec(),
    desired: networkOf([1], []),
    plan: `xfrm policy update dir out proto udp dport 20001 action block
xfrm policy update dir in proto udp dport 20001 action block
xfrm policy update dir out proto udp sport 20001 action block
`,
    status: "installed 1 up to 0, sending null, wants after null",
  },
  {
    name: "everything is as it should be",
    desired: SHOP,
    plan: "",
    status: "installed 1 up to 2, sending 1, wants after null",
  },
  {
    name: "one more peer: the SAs and policies of the others stay",
    desired: networkOf([1], [peerOf(2), peerOf(3)]),
    plan: `xfrm state add src 192.0.2.1 dst 192.0.2.3 spi 0x20010001 epoch 1
xfrm state add src 192.0.2.3 dst 192.0.2.1 spi 0x20010003 epoch 1
xfrm policy update dir in src 192.0.2.3 dst 192.0.2.1 proto udp port 20001 tmpl proto esp reqid 0x41470001
xfrm policy update dir out src 192.0.2.1 dst 192.0.2.3 proto udp port 20001 tmpl proto esp spi 0x20010001 reqid 0x41470001
`,
  },
  {
    name: "a peer that has not reported its SAs gets no packets",
    desired: networkOf([1], [peerOf(2), peerOf(3, { receives: [] })]),
    plan: `xfrm state add src 192.0.2.1 dst 192.0.2.3 spi 0x20010001 epoch 1
xfrm state add src 192.0.2.3 dst 192.0.2.1 spi 0x20010003 epoch 1
xfrm policy update dir in src 192.0.2.3 dst 192.0.2.1 proto udp port 20001 tmpl proto esp reqid 0x41470001
`,
    status: "installed 1 up to 3, sending 1, wants after null",
  },
  {
    name: "a peer without a boot key has no SAs, and delays nothing",
    desired: networkOf([1], [peerOf(2), peerOf(3, { bootKey: null })]),
    plan: "",
    status: "installed 1 up to 3, sending 1, wants after null",
  },
  {
    name:
      "a new epoch: both SAs are made, and the old epoch stays in use until the peer has reported",
    desired: networkOf([2, 1], [peerOf(2, { receives: [1] })]),
    plan: `xfrm state add src 192.0.2.1 dst 192.0.2.2 spi 0x40010001 epoch 2
xfrm state add src 192.0.2.2 dst 192.0.2.1 spi 0x40010002 epoch 2
`,
    status: "installed 1,2 up to 2, sending 1, wants after null",
  },
  {
    name: "the peer has reported the new epoch: the outbound policy changes to it",
    before: shop([2, 1]),
    broken: (kernel) => void kernel.reconcile(networkOf([2, 1], [peerOf(2, { receives: [1] })])),
    desired: networkOf([2, 1], [peerOf(2, { receives: [1, 2] })]),
    plan:
      `xfrm policy update dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001 tmpl proto esp spi 0x40010001 reqid 0x41470001
`,
    status: "installed 1,2 up to 2, sending 2, wants after null",
  },
  {
    name: "it is not known what the peer receives: the epoch in use stays in use",
    before: shop([2, 1]),
    desired: networkOf([3, 2, 1], [peerOf(2, { receives: null })]),
    plan: `xfrm state add src 192.0.2.1 dst 192.0.2.2 spi 0x60010001 epoch 3
xfrm state add src 192.0.2.2 dst 192.0.2.1 spi 0x60010002 epoch 3
`,
    status: "installed 1,2,3 up to 2, sending 2, wants after null",
  },
  {
    name: "it is not known what a new peer receives: it gets no packets",
    desired: networkOf([1], [peerOf(2), peerOf(3, { receives: null })]),
    plan: `xfrm state add src 192.0.2.1 dst 192.0.2.3 spi 0x20010001 epoch 1
xfrm state add src 192.0.2.3 dst 192.0.2.1 spi 0x20010003 epoch 1
xfrm policy update dir in src 192.0.2.3 dst 192.0.2.1 proto udp port 20001 tmpl proto esp reqid 0x41470001
`,
  },
  {
    name: "an epoch has retired: its SAs are deleted",
    before: shop([2, 1]),
    desired: networkOf([2], [peerOf(2, { receives: [2] })]),
    plan: `xfrm state delete src 192.0.2.1 dst 192.0.2.2 spi 0x20010001
xfrm state delete src 192.0.2.2 dst 192.0.2.1 spi 0x20010002
`,
  },
  {
    name: "a peer has left: its policies are deleted, its SAs stay",
    desired: networkOf([1], [peerOf(2, { state: "left" })]),
    plan: `xfrm policy delete dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001
xfrm policy delete dir in src 192.0.2.2 dst 192.0.2.1 proto udp port 20001
`,
    status: "installed 1 up to 2, sending null, wants after null",
  },
  {
    name: "a peer is removed: its policies are deleted, then its SAs",
    desired: networkOf([1], []),
    plan: `xfrm policy delete dir in src 192.0.2.2 dst 192.0.2.1 proto udp port 20001
xfrm policy delete dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001
xfrm state delete src 192.0.2.1 dst 192.0.2.2 spi 0x20010001
xfrm state delete src 192.0.2.2 dst 192.0.2.1 spi 0x20010002
`,
  },
  {
    name: "a peer that has left gets no new SAs",
    desired: networkOf([2, 1], [peerOf(2, { state: "left" })]),
    plan: `xfrm policy delete dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001
xfrm policy delete dir in src 192.0.2.2 dst 192.0.2.1 proto udp port 20001
`,
  },
  {
    name: "this host has left: SAs and blocks stay",
    desired: retainedOf([1], [peerOf(2)]),
    plan: `xfrm policy delete dir in src 192.0.2.2 dst 192.0.2.1 proto udp port 20001
xfrm policy delete dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001
`,
    status: "installed 1 up to 0, sending null, wants after null",
  },
  {
    name: "this host has left, and a different program has deleted a block: it is set again",
    broken: (kernel) => {
      kernel.reconcile(retainedOf([1], [peerOf(2)]));
      kernel.picture.removePolicy({
        kind: "block",
        slot: 1,
        right: true,
        place: { family: 4, port: 20_001, direction: "out", end: "to" },
      });
    },
    desired: retainedOf([1], [peerOf(2)]),
    plan: `xfrm policy update dir out proto udp dport 20001 action block
`,
  },
  {
    name: "this host has left and comes back: it uses the same SAs again",
    broken: (kernel) => void kernel.reconcile(retainedOf([1], [peerOf(2)])),
    desired: SHOP,
    plan:
      `xfrm policy update dir in src 192.0.2.2 dst 192.0.2.1 proto udp port 20001 tmpl proto esp reqid 0x41470001
xfrm policy update dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001 tmpl proto esp spi 0x20010001 reqid 0x41470001
`,
  },
  {
    name: "a network that was left has retired: its SAs are deleted, then its blocks",
    broken: (kernel) => void kernel.reconcile(retainedOf([1], [peerOf(2)])),
    desired: retainedOf([2], [peerOf(2)]),
    plan: `xfrm state delete src 192.0.2.1 dst 192.0.2.2 spi 0x20010001
xfrm state delete src 192.0.2.2 dst 192.0.2.1 spi 0x20010002
xfrm policy delete dir out proto udp dport 20001
xfrm policy delete dir in proto udp dport 20001
xfrm policy delete dir out proto udp sport 20001
`,
  },
  {
    name: "the network is no longer in the desired state",
    desired: NOTHING,
    plan: `xfrm policy delete dir in src 192.0.2.2 dst 192.0.2.1 proto udp port 20001
xfrm policy delete dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001
xfrm state delete src 192.0.2.1 dst 192.0.2.2 spi 0x20010001
xfrm state delete src 192.0.2.2 dst 192.0.2.1 spi 0x20010002
xfrm policy delete dir out proto udp dport 20001
xfrm policy delete dir in proto udp dport 20001
xfrm policy delete dir out proto udp sport 20001
`,
  },
  {
    name: "the blocks stay while the VXLAN device exists",
    desired: NOTHING,
    portsInUse: [20_001],
    plan: `xfrm policy delete dir in src 192.0.2.2 dst 192.0.2.1 proto udp port 20001
xfrm policy delete dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001
xfrm state delete src 192.0.2.1 dst 192.0.2.2 spi 0x20010001
xfrm state delete src 192.0.2.2 dst 192.0.2.1 spi 0x20010002
`,
  },
  {
    name: "an SA was deleted: its key was used, so the pair is closed",
    broken: ({ picture }) => picture.removeSa(1, outboundSa()),
    desired: SHOP,
    plan: `xfrm policy delete dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001
`,
    status: "installed 1 up to 2, sending null, wants after 1",
  },
  {
    name: "a larval SA is in the place of a deleted one: the pair is closed, too",
    broken: ({ picture }) => picture.setSa(outboundSa({ larval: true, port: null })),
    desired: SHOP,
    plan: `xfrm policy delete dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001
`,
    status: "installed 1 up to 2, sending null, wants after 1",
  },
  {
    name: "a larval SA is in the way of a new one: it is filled",
    before: new SimulatedIpsec(),
    broken: ({ picture }) => picture.setSa(outboundSa({ larval: true, port: null })),
    desired: SHOP,
    plan: `xfrm policy update dir out proto udp dport 20001 action block
xfrm policy update dir in proto udp dport 20001 action block
xfrm policy update dir out proto udp sport 20001 action block
xfrm state update src 192.0.2.1 dst 192.0.2.2 spi 0x20010001 epoch 1
xfrm state add src 192.0.2.2 dst 192.0.2.1 spi 0x20010002 epoch 1
xfrm policy update dir in src 192.0.2.2 dst 192.0.2.1 proto udp port 20001 tmpl proto esp reqid 0x41470001
xfrm policy update dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001 tmpl proto esp spi 0x20010001 reqid 0x41470001
`,
  },
  {
    name: "a different SA is in the place of ours: it is deleted, and the pair is closed",
    broken: ({ picture }) => picture.setSa(outboundSa({ port: null })),
    desired: SHOP,
    plan: `xfrm policy delete dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001
xfrm state delete src 192.0.2.1 dst 192.0.2.2 spi 0x20010001
`,
    status: "installed 1 up to 2, sending null, wants after 1",
  },
  {
    name: "the peer has a new boot key: its policy is deleted, then its SAs are replaced",
    desired: networkOf([1], [
      peerOf(2, { bootKey: bootKeyOf(99), receives: [] }),
    ]),
    plan: `xfrm policy delete dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001
xfrm state delete src 192.0.2.1 dst 192.0.2.2 spi 0x20010001
xfrm state delete src 192.0.2.2 dst 192.0.2.1 spi 0x20010002
xfrm state add src 192.0.2.1 dst 192.0.2.2 spi 0x20010001 epoch 1
xfrm state add src 192.0.2.2 dst 192.0.2.1 spi 0x20010002 epoch 1
`,
  },
  {
    name: "this host was away while an epoch retired: a new one with the same tag replaces its SAs",
    desired: networkOf([8], [peerOf(2, { receives: [8] })]),
    plan: `xfrm policy delete dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001
xfrm state delete src 192.0.2.1 dst 192.0.2.2 spi 0x20010001
xfrm state delete src 192.0.2.2 dst 192.0.2.1 spi 0x20010002
xfrm state add src 192.0.2.1 dst 192.0.2.2 spi 0x20010001 epoch 8
xfrm state add src 192.0.2.2 dst 192.0.2.1 spi 0x20010002 epoch 8
xfrm policy update dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001 tmpl proto esp spi 0x20010001 reqid 0x41470001
`,
    status: "installed 8 up to 2, sending 8, wants after null",
  },
  {
    name: "the peer has a new address: the SAs for the old one are deleted",
    desired: networkOf([1], [peerOf(2, { vtepAddress: "192.0.2.77" })]),
    plan: `xfrm state delete src 192.0.2.2 dst 192.0.2.1 spi 0x20010002
xfrm policy delete dir in src 192.0.2.2 dst 192.0.2.1 proto udp port 20001
xfrm policy delete dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001
xfrm state delete src 192.0.2.1 dst 192.0.2.2 spi 0x20010001
`,
    status: "installed 1 up to 2, sending null, wants after 1",
  },
  {
    name: "the journal is lost: no existing SA is used, and none is made",
    broken: (kernel) => {
      kernel.journal = new Journal();
      kernel.mayInstall = false;
    },
    desired: SHOP,
    plan: `xfrm policy delete dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001
xfrm policy delete dir in src 192.0.2.2 dst 192.0.2.1 proto udp port 20001
`,
    status: "installed 1 up to 1, sending null, wants after null",
  },
  {
    name: "the boot key is not committed yet: existing SAs stay in use, new ones wait",
    broken: (kernel) => void (kernel.mayInstall = false),
    desired: networkOf([1], [peerOf(2), peerOf(3)]),
    plan: "",
    status: "installed 1 up to 2, sending 1, wants after null",
  },
  {
    name: "a new epoch that cannot be installed yet: the old one stays in use",
    broken: (kernel) => void (kernel.mayInstall = false),
    desired: networkOf([2, 1], [peerOf(2)]),
    plan: "",
    status: "installed 1 up to 2, sending 1, wants after null",
  },
  {
    name: "an SA is near its end: a new epoch is requested, and the SA stays in use",
    broken: ({ picture }) => picture.setSa(outboundSa({ nearEnd: true })),
    desired: SHOP,
    plan: "",
    status: "installed 1 up to 2, sending 1, wants after 1",
  },
  {
    name: "an SA is past its last sequence number: it is deleted, and not made again",
    broken: ({ picture }) => picture.setSa(outboundSa({ nearEnd: true, pastEnd: true })),
    desired: SHOP,
    plan: `xfrm policy delete dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001
xfrm state delete src 192.0.2.1 dst 192.0.2.2 spi 0x20010001
`,
    status: "installed 1 up to 2, sending null, wants after 1",
  },
  {
    name: "with offload, an outbound SA of an earlier release gets hard limits, and stays in use",
    broken: (host) => {
      host.hasOffload = true;
      host.picture.setSa(outboundSa({ limits: "earlier" }));
    },
    desired: SHOP,
    plan: "xfrm state update src 192.0.2.1 dst 192.0.2.2 spi 0x20010001 " +
      "limit packet-hard 3221225472 limit byte-hard 2199023255552\n",
    status: "installed 1 up to 2, sending 1, wants after null",
  },
  {
    name: "without offload, an outbound SA loses its hard limits, and stays in use",
    broken: ({ picture }) => picture.setSa(outboundSa({ limits: "hard" })),
    desired: SHOP,
    plan: "xfrm state update src 192.0.2.1 dst 192.0.2.2 spi 0x20010001 " +
      "limit packet-hard none limit byte-hard none\n",
    status: "installed 1 up to 2, sending 1, wants after null",
  },
  {
    name: "an SA that sent before the offload came gets no hard limits",
    broken: (host) => void (host.hasOffload = true),
    desired: SHOP,
    plan: "",
    status: "installed 1 up to 2, sending 1, wants after null",
  },
  {
    name: "a block that was changed is set again",
    broken: ({ picture }) =>
      picture.setPolicy({
        kind: "block",
        slot: 1,
        right: false,
        place: { family: 4, port: 20_001, direction: "out", end: "to" },
      }),
    desired: SHOP,
    plan: `xfrm policy update dir out proto udp dport 20001 action block
`,
  },
  {
    name: "a peer's policy that was changed is deleted, and set again",
    broken: ({ picture }) =>
      picture.setPolicy({
        kind: "peer",
        slot: null,
        right: false,
        place: { ...PAIR, direction: "out", spi: null },
      }),
    desired: SHOP,
    plan: `xfrm policy delete dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001
xfrm policy update dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001 tmpl proto esp spi 0x20010001 reqid 0x41470001
`,
  },
  {
    name: "policies of different programs at the port stay, and a stray one of ours is deleted",
    broken: ({ picture }) => {
      const foreign = { kind: "peer", slot: null, right: false } as const;
      const elsewhere = { ...PAIR, destination: IpAddress.parse("192.0.2.9") };
      picture.setPolicy({ ...foreign, place: { ...elsewhere, direction: "out", spi: null } });
      picture.setPolicy({
        kind: "stray",
        slot: 1,
        right: false,
        place: { direction: "fwd", index: 1234 },
      });
    },
    desired: SHOP,
    plan: `xfrm policy delete dir fwd index 1234
`,
  },
  {
    name: "an SA with our reqid that belongs to no peer is deleted",
    broken: ({ picture }) => picture.setSa(outboundSa({ spi: 0x123 })),
    desired: SHOP,
    plan: `xfrm state delete src 192.0.2.1 dst 192.0.2.2 spi 0x00000123
`,
  },
  {
    name: "a host that has joined again at the same address replaces the old one",
    desired: networkOf([1], [
      peerOf(2, { state: "left" }),
      peerOf(5, { vtepAddress: "192.0.2.2", receives: [] }),
    ]),
    plan: `xfrm policy delete dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001
xfrm state delete src 192.0.2.1 dst 192.0.2.2 spi 0x20010001
xfrm state add src 192.0.2.1 dst 192.0.2.2 spi 0x20010001 epoch 1
xfrm state add src 192.0.2.2 dst 192.0.2.1 spi 0x20010005 epoch 1
`,
  },
];

for (const { name, before = shop(), broken, desired, portsInUse, plan, status } of CASES) {
  Deno.test(`IPsec plan: ${name}`, () => {
    broken?.(before);
    assert.equal(before.reconcile(desired, portsInUse), plan);
    if (status !== undefined) assert.equal(before.status(), status);
    assert.equal(before.reconcile(desired, portsInUse), "", "nothing is left to do");
  });
}

Deno.test("IPsec plan: an SA that the kernel has refused is tried again", () => {
  const kernel = new SimulatedIpsec();
  const refused = "xfrm state add src 192.0.2.1 dst 192.0.2.2 spi 0x20010001 epoch 1";
  kernel.refuses.add(refused);
  assert.match(kernel.reconcile(SHOP), new RegExp(refused));
  assert.equal(kernel.status(), "installed 1 up to 2, sending null, wants after null");
  kernel.refuses.clear();
  assert.equal(
    kernel.reconcile(SHOP),
    `${refused}
xfrm policy update dir out src 192.0.2.1 dst 192.0.2.2 proto udp port 20001 tmpl proto esp spi 0x20010001 reqid 0x41470001
`,
  );
});

Deno.test("IPsec plan: an inbound SA that the kernel has refused holds back no later peer", () => {
  const kernel = new SimulatedIpsec();
  kernel.refuses.add("xfrm state add src 192.0.2.2 dst 192.0.2.1 spi 0x20010002 epoch 1");
  const desired = networkOf([1], [peerOf(2), peerOf(3)]);
  assert.doesNotMatch(kernel.reconcile(desired), /dir in src 192.0.2.2 /);
  assert.equal(kernel.status(), "installed 1 up to 3 except 1 of 2, sending 1, wants after null");
  kernel.refuses.clear();
  kernel.reconcile(desired);
  assert.equal(kernel.status(), "installed 1 up to 3, sending 1, wants after null");
});

Deno.test("IPsec plan: refused SAs that do not fit into the report count as missing", () => {
  const desired = networkOf([1], Array.from({ length: 70 }, (_, at) => peerOf(at + 2)));
  const kernel = new SimulatedIpsec();
  for (const line of new SimulatedIpsec().reconcile(desired).split("\n")) {
    if (line.startsWith("xfrm state add")) kernel.refuses.add(line);
  }
  kernel.reconcile(desired);
  assert.match(kernel.status(), /^installed 1 up to 65( except 1 of \d+){64},/);
});

Deno.test("IPsec plan: a deletion that the kernel has refused holds back only its own peer", () => {
  const desired = networkOf([1], [peerOf(2, { bootKey: bootKeyOf(9) }), peerOf(3)]);
  const lines = shop().reconcile(desired).split("\n");
  for (const kind of ["policy", "state"]) {
    const kernel = shop();
    for (const line of lines) if (line.startsWith(`xfrm ${kind} delete`)) kernel.refuses.add(line);
    const done = kernel.reconcile(desired);
    assert.doesNotMatch(done, /(state add|policy update).* 192.0.2.2 /, kind);
    assert.equal(done.match(/(state add|policy update).* 192.0.2.3 /g)?.length, 4, kind);
  }
});

Deno.test("IPsec plan: no policy leads to a missing SA after any round", () => {
  const kernel = new SimulatedIpsec();
  const steps = [
    SHOP,
    networkOf([2, 1], [peerOf(2)]),
    networkOf([2, 1], [peerOf(2, { receives: [1, 2] })]),
    networkOf([2], [peerOf(2, { receives: [2] })]),
    networkOf([8, 2], [peerOf(2, { receives: [2, 8] })]),
    networkOf([9, 8], [peerOf(2, { receives: [8, 9] }), peerOf(3, { receives: [9] })]),
    networkOf([9], [peerOf(3, { receives: [9] })]),
    retainedOf([9], [peerOf(3)]),
    NOTHING,
  ];
  for (const desired of steps) {
    kernel.reconcile(desired);
    const { picture } = kernel;
    const policy = picture.policies(20_001).get(peerKey({ ...PAIR, direction: "out" }));
    if (policy?.kind !== "peer") continue;
    const spi = policy.place.spi ?? 0;
    assert.ok(picture.sas(1).has(saKey({ destination: TWO, spi })));
    assert.ok(
      picture.policies(20_001).has(
        blockKey({ family: 4, port: 20_001, direction: "out", end: "to" }),
      ),
    );
  }
  assert.ok(kernel.picture.isEmpty);
});

Deno.test("IPsec plan: a new boot key of this host replaces every SA", () => {
  const kernel = shop();
  kernel.journal = new Journal();
  const host = { ...HOST, bootPublicKey: new Uint8Array(32).fill(77) };
  const plan = kernel.reconcile({ ...networkOf([1], [peerOf(2, { receives: [] })]), host });
  assert.equal(plan.match(/state delete/g)?.length, 2);
  assert.equal(plan.match(/state add/g)?.length, 2);
  assert.match(plan, /^xfrm policy delete dir out/);
  assert.equal(idOf(1), host.nodeId);
});

/** Host 2, which has lent an epoch and receives only that. */
function lenderOf(epoch: number): DesiredPeer {
  const borrowed = { epoch, secret: new SecretBytes(new Uint8Array(32)) };
  return peerOf(2, { receives: [epoch], borrowed });
}

Deno.test("IPsec plan: a borrowed epoch serves one peer, and stays when the leader names it", () => {
  // Epoch 8 has the tag of epoch 1.
  for (const epoch of [3, 8]) {
    const kernel = new SimulatedIpsec();
    kernel.reconcile(networkOf([1], [peerOf(2, { receives: [epoch] }), peerOf(3)]));
    const offline = networkOf([1], [lenderOf(epoch), peerOf(3)]);
    const plan = kernel.reconcile(offline);
    assert.equal(plan.match(RegExp(`state add .* epoch ${epoch}`, "g"))?.length, 2);
    assert.match(plan, /policy update dir out .* dst 192.0.2.2 /);
    assert.doesNotMatch(plan, /192.0.2.3/);
    assert.equal(kernel.reconcile(offline), "");
    const peers = [2, 3].map((number) => peerOf(number, { receives: [epoch] }));
    const back = kernel.reconcile(networkOf([epoch], peers));
    assert.doesNotMatch(back, RegExp(`192.0.2.2 .*0x${epoch === 3 ? 6 : 2}001`));
    assert.doesNotMatch(back, /policy .* 192.0.2.2 /);
    assert.equal(kernel.status(), `installed ${epoch} up to 3, sending ${epoch}, wants after null`);
  }
});

Deno.test("IPsec plan: no report names a borrowed epoch, and its SAs go with it", () => {
  const kernel = shop();
  const lent = networkOf([1], [lenderOf(Number.MAX_SAFE_INTEGER)]);
  kernel.mayInstall = false;
  kernel.reconcile(lent);
  assert.equal(kernel.status(), "installed 1 up to 2, sending null, wants after null");
  kernel.mayInstall = true;
  kernel.reconcile(lent);
  assert.equal(kernel.status(), "installed 1 up to 2, sending 1, wants after null");
  assert.equal(kernel.reconcile(SHOP).match(/state delete/g)?.length, 2);
});

Deno.test("with offload, an SA sends only after it has got its hard limits", () => {
  const host = new SimulatedIpsec();
  host.hasOffload = true;
  const limit = "xfrm state update src 192.0.2.1 dst 192.0.2.2 spi 0x20010001 " +
    "limit packet-hard 3221225472 limit byte-hard 2199023255552";
  host.refuses.add(limit);
  assert.doesNotMatch(host.reconcile(SHOP), /dir out src/);
  assert.match(host.status(), /sending null/);
  host.refuses.clear();
  const [first, second] = host.reconcile(SHOP).split("\n");
  assert.equal(first, limit);
  assert.match(second, /policy update dir out src/);
});
