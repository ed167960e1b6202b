import assert from "node:assert/strict";
import { NetlinkError } from "../../lib/netlink/mod.ts";
import { readGateway } from "./observed.ts";

Deno.test("a link that goes while the gateway is read is left out", () => {
  const readWith = (code: string) => {
    let dumps = 0;
    const connection = {
      get: () => ({ index: 7 }),
      // The first two are of the addresses, and of the unreachable routes.
      dump: () => {
        if (++dumps === 3) throw Object.create(NetlinkError.prototype, { code: { value: code } });
        return [];
      },
    };
    return readGateway(connection, { workloads: new Map(), otherLinks: [7] }, 4);
  };
  assert.equal(readWith("ENODEV").links.size, 0);
  assert.throws(() => readWith("EPERM"), { code: "EPERM" });
});
