import assert from "node:assert/strict";
import { IpAddress } from "../../../src/base/mod.ts";
import { conntrackTuple, createNftTable, type NftTable, packetField, reshapeNftTable } from "../../../src/lib/netlink/mod.ts";
import { batch, outline, recorded } from "./nft_outline.ts";

const { ctMark, ctProtocol, l4proto, metaPriority, metaProtocol, tcpFlags } = packetField;
const [original, reply] = [conntrackTuple("original"), conntrackTuple("reply")];

const ends = { name: "ends", key: ["ipv4_addr"], data: ["classid"], counting: false, elements: [] } as const;
const judge: NftTable = {
  family: "inet",
  name: "judge",
  sets: [ends, { name: "seen", key: ["ipv6_addr", "inet_proto"], counting: false, maxElements: 8, elements: [] }],
  chains: [{
    name: "judge",
    rules: [
      [{
        set: metaPriority,
        to: { fields: [{ ...reply.destination[4], mask: IpAddress.parse("255.255.255.0") }], map: "ends" },
      }],
      [{ fields: [original.source[6], ctProtocol], countIn: "seen" }],
      [{ field: metaProtocol, is: 0x86dd }, { set: ctMark, to: { withBits: 2 } }],
      [
        { field: l4proto, is: 6 },
        { field: { ...tcpFlags, mask: 2 }, is: 0 },
        { field: { ...original.port, mask: 0xfff0 }, is: 8000 },
        "accept",
      ],
    ],
  }],
};

Deno.test("golden: nft table inet judge", () => {
  assert.deepEqual(outline(batch(createNftTable(judge)), "ours"), outline(recorded("nft table inet judge"), "nft"));
});

Deno.test("golden: nft flush table, and delete set", () => {
  const emptied = { ...judge, sets: [ends], chains: [{ name: "judge", rules: [] }] };
  // Without the request that gives the table its flags.
  const requests = reshapeNftTable(judge, emptied).slice(1);
  assert.deepEqual(outline(batch(requests), "ours"), outline(recorded("nft flush table inet judge"), "nft"));
});
