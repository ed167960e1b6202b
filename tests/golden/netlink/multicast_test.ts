import assert from "node:assert/strict";
import { Cidr, IpAddress } from "../../../src/base/mod.ts";
import { appendFdbEntry, appendRoute, replaceNftTable } from "../../../src/lib/netlink/mod.ts";
import { testRequests } from "./golden.ts";
import { batch, outline, recorded } from "./nft_outline.ts";

testRequests("multicast", [
  {
    command: "bridge fdb append 00:00:00:00:00:00 dev vxlan8 self permanent dst 192.0.2.2",
    request: appendFdbEntry({
      index: 58,
      table: "self",
      mac: "00:00:00:00:00:00",
      state: "permanent",
      destination: IpAddress.parse("192.0.2.2"),
    }),
  },
  {
    command: "ip route append 224.0.0.0/4 metric 7 dev vxlan8",
    request: appendRoute({ destination: Cidr.parse("224.0.0.0/4"), metric: 7, index: 58 }),
  },
]);

Deno.test("golden: nft limit rate over", () => {
  const chains = [{ name: "slow", rules: [[{ overPacketsPerSecond: 1000 }, "drop"]] }] as const;
  const requests = replaceNftTable({ family: "ip", name: "rates", sets: [], chains }).slice(2);
  assert.deepEqual(outline(batch(requests), "ours"), outline(recorded("nft table ip rates"), "nft"));
});
