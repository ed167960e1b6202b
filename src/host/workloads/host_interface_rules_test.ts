import assert from "node:assert/strict";
import { joinRanges, linkNameOf, nameOfHost } from "./host_interface_rules.ts";

Deno.test("a link has its network's name, and long names stay apart within 15 characters", () => {
  assert.equal(linkNameOf({ id: "abcdef", name: "twelve-chars" }), "ag-twelve-chars");
  assert.equal(linkNameOf({ id: "abcdef", name: "production-one" }), "ag-product_abcd");
  assert.equal(linkNameOf({ id: "ghijkl", name: "production-two" }), "ag-product_ghij");
});

Deno.test("a hostname that is no DNS label becomes one, if anything is left of it", () => {
  const hostnames = ["db1", "Web01.example.com", "Anna's PC", `${"x".repeat(62)}-y`, "_a_b_"];
  assert.deepEqual(hostnames.map(nameOfHost), ["db1", "web01", "anna-s-pc", "x".repeat(62), "a_b"]);
  for (const hostname of ["", ".com", "服务器", "a".repeat(26)]) {
    assert.equal(nameOfHost(hostname), null, hostname);
  }
});

Deno.test("ranges that overlap or touch are joined, for each protocol", () => {
  const tcp = (first: number, last = first) => ({ protocol: "tcp", first, last } as const);
  const udp = { protocol: "udp", first: 80, last: 80 } as const;
  assert.deepEqual(
    joinRanges([udp, tcp(443), tcp(85), tcp(80, 90), tcp(91), tcp(443), tcp(93)]),
    [tcp(80, 91), tcp(93), tcp(443), udp],
  );
});
