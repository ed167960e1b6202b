import assert from "node:assert/strict";
import { hostOf, parseSocketAddress } from "./socket_address.ts";

Deno.test("an address is an IP address with a port, and nothing else", () => {
  for (
    const [text, host, port] of [
      ["192.0.2.1:7443", "192.0.2.1", 7443],
      ["[2001:db8::1]:1", "2001:db8::1", 1],
      ["[::]:65535", "::", 65535],
    ] as const
  ) {
    assert.deepEqual(parseSocketAddress(text), { address: text, host, port });
    assert.equal(hostOf(text), host);
  }
  const wrong = [
    "",
    "192.0.2.1",
    "192.0.2.1:0",
    "192.0.2.1:65536",
    "192.0.2:1",
    "[192.0.2.1]:1",
    "2001:db8::1:1",
    "[2001:db8::1]",
    "manager:7443",
    "[fe80::1%eth0]:1",
    "192.0.2.1:7443/x",
    "192.0.2.1:07443",
  ];
  for (const text of wrong) assert.throws(() => parseSocketAddress(text), TypeError, text);
});

Deno.test("with a default port, the port may be missing", () => {
  const parse = (text: string) => parseSocketAddress(text, 7443).address;
  assert.equal(parse("192.0.2.1"), "192.0.2.1:7443");
  assert.equal(parse("192.0.2.1:80"), "192.0.2.1:80");
  for (const text of ["2001:db8::1", "[2001:db8::1]", "[2001:DB8:0::1]:7443"]) {
    assert.equal(parse(text), "[2001:db8::1]:7443");
  }
  for (const text of ["manager", "[192.0.2.1]", "192.0.2.1:", "192.0.2.1:0", "2001:db8::1]"]) {
    assert.throws(() => parse(text), TypeError, text);
  }
});
