import assert from "node:assert/strict";
import { constants } from "node:os";
import { NetlinkError } from "../../lib/netlink/mod.ts";
import { explainLinkError } from "./preflight.ts";

Deno.test("only an unknown link type is blamed on a missing WireGuard module", () => {
  const host = { kernelRelease: () => "5.10.0" };
  const explain = (errno) => explainLinkError(host, new NetlinkError("create link", errno, null));
  assert.match(
    explain(constants.errno.EOPNOTSUPP),
    /^Linux 5.10.0 has no WireGuard module.*`modprobe wireguard`/,
  );
  assert.equal(explain(constants.errno.EPERM), null);
});
