import assert from "node:assert/strict";
import { IpAddress } from "../../../base/mod.ts";
import { decodeKey, encodeKey, keyBytes, type NftKey, type NftType } from "./value.ts";

Deno.test("a key has its values side by side, each at a multiple of 4 bytes", () => {
  const types = ["inet_service", "ether_addr", "ipv6_addr", "ifname", "icmp_type"] as const;
  const address = IpAddress.parse("2001:db8::1");
  const key = [20001, "02:00:00:00:00:01", address, "eth0", 3];
  const bytes = encodeKey(types, key);
  assert.equal(bytes.length, 4 + 8 + 16 + 16 + 4);
  assert.equal(decodeKey(types, bytes).join(" "), key.join(" "));
  assert.equal(keyBytes(["inet_service"]), 2);
});

Deno.test("a value that is none of its type is refused", () => {
  const cases: readonly (readonly [NftType, NftKey, RegExp])[] = [
    ["inet_service", [65536], /inet_service: 65536 is not in 0..65535/],
    ["inet_service", ["eth0"], /inet_service: eth0 is none/],
    ["ipv4_addr", [IpAddress.parse("::1")], /ipv4_addr: ::1 is none/],
    ["ipv4_addr", [1], /ipv4_addr: 1 is none/],
    ["ether_addr", ["eth0"], /eth0/],
    ["ifname", [""], /name: 0 is not in 1..15/],
    ["ifname", ["a".repeat(16)], /name: 16 is not in 1..15/],
    ["boolean", [], /0 values for 1 types/],
  ];
  for (const [type, key, reason] of cases) assert.throws(() => encodeKey([type], key), reason);
});
