import assert from "node:assert/strict";
import { IpAddress } from "../../../src/base/mod.ts";
import { addNftElements, Connection, decodeMessages, decodeNftNotifications, deleteNftElements, deleteNftTable, dumpNftElements, findNftDifference, type NftRule, type NftSetId, type NftTable, packetField, replaceNftTable, type Request } from "../../../src/lib/netlink/mod.ts";
import { batch, conversation, hex, outline, recorded } from "./nft_outline.ts";
import { readRecording, ReplayTransport } from "./replay.ts";

const UDP = 17;
const IPV4 = 0x0800;
const ARP = 0x0806;

const ports = { name: "ports", key: ["inet_service"], counting: true, elements: [[20001]] } as const;
const { l4proto, thDport, thSport } = packetField;
const guard: NftTable = {
  family: "inet",
  name: "guard",
  sets: [ports],
  chains: [{
    name: "out",
    hook: "postrouting",
    priority: 1000,
    rules: [
      [{ field: packetField.rtIpsec, is: 1 }, "accept"],
      [{ field: l4proto, is: UDP }, { fields: [thDport], in: "ports" }, "counter", "drop"],
      [{ field: l4proto, is: UDP }, { fields: [thSport], in: "ports" }, "drop"],
      [{ field: l4proto, is: 58 }, { field: packetField.icmpv6Type, below: 128 }, "drop"],
    ],
  }, {
    name: "in",
    hook: "input",
    priority: 1000,
    rules: [[{ field: packetField.metaIpsec, is: 1 }, "accept"]],
  }],
};

const { iifname, etherType, etherSaddr, ipSaddr, arpSaddrEther, arpSaddrIp } = packetField;
const ends = {
  name: "ends",
  key: ["ifname", "ether_addr", "ipv4_addr"],
  counting: false,
  elements: [["port1", "02:00:0a:40:00:01", IpAddress.parse("10.64.0.1")]],
} as const;
const honest: NftTable = {
  family: "bridge",
  name: "honest",
  sets: [ends],
  chains: [{
    name: "out",
    hook: "prerouting",
    priority: -300,
    rules: [
      [{ field: iifname, is: "vxlan0" }, "accept"],
      [{ field: etherType, is: IPV4 }, { fields: [iifname, etherSaddr, ipSaddr], in: "ends" }, "accept"],
      [{ field: etherType, is: ARP }, { fields: [iifname, arpSaddrEther, arpSaddrIp], in: "ends" }, "accept"],
      ["counter", "drop"],
    ],
  }],
};

const port: NftTable = {
  family: "netdev",
  name: "port",
  sets: [],
  chains: [{
    name: "ingress",
    hook: "ingress",
    device: "eth1",
    priority: 0,
    rules: [[{ field: ipSaddr, is: IpAddress.parse("10.64.0.1") }, "accept"], ["drop"]],
  }],
};

const members: NftTable = {
  family: "inet",
  name: "members",
  sets: [{
    name: "members",
    key: ["ipv4_addr", "integer24"],
    typeOf: [ipSaddr, packetField.vxlanVni],
    counting: false,
    elements: [[IpAddress.parse("192.0.2.2"), 4096]],
  }],
  chains: [],
};

const REQUESTS: readonly (readonly [string, readonly Request[]])[] = [
  // Without the deletion of an earlier table.
  ["nft table inet guard", replaceNftTable(guard).slice(2)],
  ["nft table bridge honest", replaceNftTable(honest).slice(2)],
  ["nft table netdev port", replaceNftTable(port).slice(2)],
  ["nft table inet members", replaceNftTable(members).slice(2)],
  ["nft add element", addNftElements(guard, ports, [[20002]])],
  ["nft delete element", deleteNftElements(guard, ports, [[20002]])],
  ["nft delete table", [deleteNftTable(guard)]],
];

for (const [command, requests] of REQUESTS) {
  Deno.test(`golden: ${command}`, () => {
    assert.deepEqual(outline(batch(requests), "ours"), outline(recorded(command), "nft"));
  });
}

Deno.test("golden: the fields of a set that nft has no type for", () => {
  // NFTA_SET_USERDATA, which the comparison above leaves out.
  const fieldsOf = (datagram: Uint8Array) => /52000d00.{156}/.exec(hex(datagram))?.[0];
  const expected = fieldsOf(recorded("nft table inet members"));
  assert.ok(expected !== undefined);
  assert.equal(fieldsOf(batch(replaceNftTable(members))), expected);
});

/** A kernel that has the recorded tables: it answers each request with what was recorded for its kind. */
class RecordedTables extends ReplayTransport {
  readonly #lists = new Map(
    ["nft list tables", "nft list chains", "nft list sets", "nft -s list table"].map((command) => {
      const list = conversation(command);
      return [typeOf(list.datagrams[0]?.bytes), list] as const;
    }),
  );

  constructor() {
    super({ command: "", datagrams: [] });
  }

  override send(datagram: Uint8Array): void {
    this.answer(datagram, this.#lists.get(typeOf(datagram)) ?? assert.fail("not recorded"));
  }
}

function typeOf(datagram: Uint8Array | undefined): number {
  return decodeMessages(datagram ?? new Uint8Array())[0]?.type ?? assert.fail("no message");
}

Deno.test("golden: a table that nft has made has everything that is asked for, and no changed one", () => {
  const difference = (table: NftTable) =>
    findNftDifference(new Connection(new RecordedTables()), table);
  assert.equal(difference(guard), null);
  const [out, into] = guard.chains;
  assert(out?.hook !== undefined && into !== undefined);
  const withRules = (rules: readonly NftRule[]) => ({ ...guard, chains: [{ ...out, rules }, into] });
  const changed = "changed: add rule to chain out of table inet guard";
  const cases: readonly (readonly [NftTable, string])[] = [
    [{ ...guard, name: "other" }, "missing: create table inet other"],
    [{ ...guard, sets: [{ ...ports, name: "else" }] }, "changed: create set else"],
    [{ ...guard, sets: [ports, ports] }, "missing: create set ports"],
    [{ ...guard, chains: [{ ...out, priority: 0 }, into] }, "changed: create chain out"],
    [{ ...guard, chains: [{ ...out, hook: "output" }, into] }, "changed: create chain out"],
    [{ ...guard, chains: [out] }, "not ours: something in table inet guard"],
    [withRules(out.rules.slice(1)), changed],
    [withRules(out.rules.map((rule) => rule.filter((step) => step !== "counter"))), changed],
    [withRules(out.rules.map((rule) => rule.map((step) => step === "drop" ? "accept" : step))), changed],
    // The list goes on with the next chain's.
    [withRules(out.rules.slice(0, -1)), "changed: add rule to chain in"],
  ];
  for (const [table, expected] of cases) {
    assert.match(difference(table) ?? "none", new RegExp(expected));
  }
});

Deno.test("golden: nft list set", () => {
  const list = (command: string, table: NftTable, set: NftSetId) =>
    new Connection(new ReplayTransport(conversation(command))).dump(dumpNftElements(table, set)).flat();
  assert.deepEqual(list("nft list set inet", guard, ports), [
    { key: [20001], packets: 1n, bytes: 29n },
  ]);
  const [element] = list("nft list set bridge", honest, ends);
  assert.equal(element?.key.join(" "), "port1 02:00:0a:40:00:01 10.64.0.1");
});

Deno.test("golden: nft monitor", () => {
  const received = readRecording("nft_notifications").get("nft monitor") ?? assert.fail("not recorded");
  const notifications = received.datagrams.flatMap(({ bytes }) =>
    decodeNftNotifications(bytes).map((one) =>
      one.kind === "commit" ? `by ${one.processName}` : `${one.table.family} ${one.table.name}`
    )
  );
  const inOrder = notifications.filter((text, place) => text !== notifications[place - 1]);
  assert.deepEqual(
    inOrder.filter((text) => text !== "by nft"),
    // Made; an element added, and deleted; the table deleted; and all that was left flushed.
    ["inet guard", "bridge honest", ...Array(3).fill("inet guard"), "bridge honest", "inet last"],
  );
  assert.equal(inOrder.at(-1), "by nft");
});
