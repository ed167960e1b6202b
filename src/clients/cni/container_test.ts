import assert from "node:assert/strict";
import { parsePort } from "./container.ts";

Deno.test("a host's address is compared as the leader stores it, so a second network does not ask for the port again", () => {
  const addresses = ["2001:DB8:0::1", "::0", "0.0.0.0", "192.0.2.1"];
  assert.deepEqual(
    addresses.map((address) => parsePort("tcp", address, { hostPort: 80, port: 80 }).hostAddress),
    ["2001:db8::1", "::", undefined, "192.0.2.1"],
  );
});
