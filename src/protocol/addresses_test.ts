import assert from "node:assert/strict";
import { ipv6AddressOf, linkLocalOf } from "./addresses.ts";

Deno.test("an IPv6 address is the prefix plus the offset in the subnet, in canonical text", () => {
  for (
    const [subnet, subnet6, ip, expected] of [
      ["10.64.0.0/24", "fd12:3:4:1::/64", "10.64.0.7", "fd12:3:4:1::7"],
      ["10.64.3.128/25", "fd00::/64", "10.64.3.254", "fd00::7e"],
      ["10.0.0.0/8", "fd00:0:0:1::/64", "10.0.255.255", "fd00:0:0:1::ffff"],
      ["10.0.0.0/8", "fd00:0:0:1::/64", "10.1.0.2", "fd00::1:0:0:1:2"],
      ["192.168.0.0/16", undefined, "192.168.0.2", undefined],
    ] as const
  ) assert.equal(ipv6AddressOf({ subnet, subnet6 }, ip), expected);
});

Deno.test("a link-local address is the one that the kernel derives from the MAC address", () => {
  assert.equal(linkLocalOf("02:00:0a:40:00:02"), "fe80::aff:fe40:2");
  assert.equal(linkLocalOf("34:56:78:9a:bc:de"), "fe80::3656:78ff:fe9a:bcde");
});
