import assert from "node:assert/strict";
import { Cidr, IpAddress } from "../../../src/base/mod.ts";
import { addNftElements, Connection, conntrackDirection, conntrackState, conntrackStatus, deleteNftElements, dumpNftElements, type NftTable, packetField, replaceNftTable, type Request, RTN_LOCAL } from "../../../src/lib/netlink/mod.ts";
import { batch, conversation, outline, recorded } from "./nft_outline.ts";
import { ReplayTransport } from "./replay.ts";

const TCP = 6;
const UDP = 17;
const { ctMark, ctState, ctStatus, fibDaddrType, iifname, ipDaddr, l4proto } = packetField;
const { metaMark, oifname, thDport } = packetField;

const published = {
  name: "published",
  key: ["inet_proto", "inet_service"],
  data: ["ipv4_addr", "inet_service"],
  counting: false,
  elements: [[TCP, 8080, IpAddress.parse("10.64.0.2"), 80]],
} as const;
const gateway: NftTable = {
  family: "ip",
  name: "gateway",
  sets: [published, {
    name: "types",
    key: ["iface_index", "mark", "ct_state", "ct_status", "fib_addrtype"],
    counting: false,
    elements: [],
  }],
  chains: [
    {
      name: "in",
      type: "nat",
      hook: "prerouting",
      priority: -100,
      rules: [
        [{ field: iifname, is: "uplink0" }, { dnat: { fields: [l4proto, thDport], map: published } }],
        [
          { field: fibDaddrType, is: RTN_LOCAL },
          { dnat: { address: IpAddress.parse("169.254.71.2") } },
        ],
      ],
    },
    {
      name: "through",
      hook: "forward",
      priority: 0,
      policy: "drop",
      rules: [
        [
          { field: ctState, hasAnyOf: conntrackState.established | conntrackState.related },
          "accept",
        ],
        [{ field: ctStatus, hasAnyOf: conntrackStatus.dnat }, "accept"],
        [
          { field: oifname, isNot: "uplink0" },
          { field: ipDaddr, is: Cidr.parse("10.64.0.0/11") },
          { reject: "admin-prohibited" },
        ],
        [{ field: l4proto, is: TCP }, { reject: "tcp-reset" }],
        [{ jump: "rest" }],
      ],
    },
    {
      name: "out",
      type: "nat",
      hook: "postrouting",
      priority: 100,
      rules: [
        [{ field: oifname, is: "uplink0" }, "masquerade"],
        [{ field: oifname, is: "gw2" }, { snat: { address: IpAddress.parse("169.254.1.1") } }],
      ],
    },
    { name: "rest", rules: [] },
  ],
};

const marks: NftTable = {
  family: "inet",
  name: "marks",
  sets: [],
  chains: [{
    name: "early",
    hook: "prerouting",
    priority: -300,
    rules: [
      [{ field: l4proto, is: UDP }, { field: thDport, is: 19_999 }, "notrack"],
      [{ field: ctMark, is: 7 }, { set: metaMark, to: ctMark }],
      [{ set: metaMark, to: 5 }],
      [{ set: ctMark, to: metaMark }],
      [{ reject: "admin-prohibited" }],
    ],
  }],
};

const steer: NftTable = {
  family: "ip",
  name: "steer",
  sets: [{
    name: "peers", key: ["ipv4_addr"], data: ["mark"], counting: false,
    elements: [[IpAddress.parse("192.0.2.2"), 0xc0000202]],
  }],
  chains: [{
    name: "steer",
    rules: [
      [{ set: ctMark, to: { fields: [ipDaddr], map: "peers" } }],
      [{ field: l4proto, is: TCP }, { maxSegmentBytes: 1410 }],
    ],
  }],
};

const ranges: NftTable = {
  family: "ip",
  name: "ranges",
  sets: [],
  chains: [{
    name: "ports",
    rules: [
      [{ field: packetField.ctDirection, is: conntrackDirection.reply }, "accept"],
      [{ field: l4proto, is: TCP }, { field: thDport, within: [8000, 8010] }, "accept"],
    ],
  }],
};
const quiet: NftTable = {
  family: "arp",
  name: "quiet",
  sets: [],
  chains: [{
    name: "in",
    hook: "input",
    priority: 0,
    rules: [[
      { field: packetField.arpDaddrIp, is: IpAddress.parse("10.64.0.2") },
      { field: iifname, isNot: "ag-shop" },
      "drop",
    ]],
  }],
};

const dns = [UDP, 5300, IpAddress.parse("10.64.0.3"), 53] as const;

const REQUESTS: readonly (readonly [string, readonly Request[]])[] = [
  // Without the deletion of an earlier table.
  ["nft table ip gateway", replaceNftTable(gateway).slice(2)],
  ["nft table inet marks", replaceNftTable(marks).slice(2)],
  ["nft table ip steer", replaceNftTable(steer).slice(2)],
  ["nft table ip ranges", replaceNftTable(ranges).slice(2)],
  ["nft table arp quiet", replaceNftTable(quiet).slice(2)],
  ["nft add element ip gateway", addNftElements(gateway, published, [dns])],
  ["nft delete element ip gateway", deleteNftElements(gateway, published, [dns])],
];

for (const [command, requests] of REQUESTS) {
  Deno.test(`golden: ${command}`, () => {
    assert.deepEqual(outline(batch(requests), "ours"), outline(recorded(command), "nft"));
  });
}

Deno.test("golden: nft list map", () => {
  const connection = new Connection(new ReplayTransport(conversation("nft list map ip gateway")));
  const elements = connection.dump(dumpNftElements(gateway, published)).flat();
  assert.deepEqual(elements.map(({ key }) => key.join(" ")).sort(), [
    "17 5300 10.64.0.3 53",
    "6 8080 10.64.0.2 80",
  ]);
});
