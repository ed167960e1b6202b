import assert from "node:assert/strict";
import { Cidr } from "../../../src/base/mod.ts";
import { createNftTable, type NftTable, packetField } from "../../../src/lib/netlink/mod.ts";
import { batch, outline, recorded } from "./nft_outline.ts";

const { ipDaddr, ipSaddr } = packetField;

const TABLE: NftTable = {
  family: "ip",
  name: "mapping",
  sets: [],
  chains: [{
    name: "both",
    rules: [
      [{ dnat: { prefix: Cidr.parse("192.168.1.0/24"), lastBitsOf: ipDaddr } }],
      [{ snat: { prefix: Cidr.parse("10.200.7.64/27"), lastBitsOf: ipSaddr } }],
    ],
  }],
};

Deno.test("golden: nft table ip mapping", () => {
  assert.deepEqual(outline(batch(createNftTable(TABLE)), "ours"), outline(recorded("nft table ip mapping"), "nft"));
});
