import assert from "node:assert/strict";
import { openPorts } from "./interfaces.ts";

Deno.test("--open takes a port or a range, and says what is wrong with all else", () => {
  assert.deepEqual(["5432", "1-65535/TCP", "53/udp"].map(openPorts.read), [
    { protocol: "tcp", first: 5432, last: 5432 },
    { protocol: "tcp", first: 1, last: 65_535 },
    { protocol: "udp", first: 53, last: 53 },
  ]);
  for (
    const text of ["", "0", "65536", "90-80", "80-", "-80", "http", "8e1", " 80", "80\n", "all"]
  ) {
    assert.throws(() => openPorts.read(text), /ports must be from 1 to 65535/, text);
  }
  assert.throws(() => openPorts.read("80,443"), /repeat --open/);
  assert.throws(() => openPorts.read("127.0.0.1:80"), /without an address or a target port/);
  assert.throws(() => openPorts.read("80/sctp"), /only tcp and udp/);
});
