import assert from "node:assert/strict";
import { Attachments } from "./attachments.ts";

Deno.test("a revoked endpoint is reported only when neither the kernel nor the disk can have its tunnel", () => {
  const gone = (hasTunnel, outdatedFault) =>
    new Attachments({
      records: { all: () => [], gone: () => ["web"] },
      projection: { received: { revoked: ["gateway"] } },
      overlay: { devices: { hasStrayTunnel: () => hasTunnel } },
      desired: { kept: { outdatedFault } },
    }).gone();
  assert.deepEqual(gone(true, null), ["web"]);
  assert.deepEqual(gone(false, "read-only file system"), ["web"]);
  assert.deepEqual(gone(false, null), ["web", "gateway"]);
});
