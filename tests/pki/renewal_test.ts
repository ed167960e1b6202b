// needs: root vxlan
import assert from "node:assert/strict";
import { withCluster } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { assertProfile, IDENTITY, notAfterMs, readFile, statusWith } from "./authority.ts";
import { SteadyRequests } from "./steady_requests.ts";

const VALIDITY_MS = 30_000;

Deno.test(
  "a renewal on demand ends the old keys, and certificates of 30 s are renewed under load",
  { sanitizeOps: true, sanitizeResources: true },
  () =>
    withCluster(2, async (cluster) => {
      const { manager, hosts } = cluster;
      await manager.createNetwork("load", { subnet: "10.80.0.0/16" });
      using requests = new SteadyRequests(hosts);
      const stolen = readFile(cluster.host(2), IDENTITY);
      assert.equal(await statusWith(stolen, manager, "/readyz"), "200");
      await manager.socket.patch("/v1/cluster", {
        settings: { certificateValidityMs: VALIDITY_MS },
      });
      assert.match(
        await manager.must("ca", "renew"),
        /^host1 has a new key.*\nhost2 has a new key/,
      );
      assert.equal(await statusWith(stolen, manager, "/readyz"), "403");

      const endMs = Math.max(...hosts.map(notAfterMs));
      assert(endMs <= Date.now() + VALIDITY_MS, "the changed validity has reached all hosts");
      let leastMs = Infinity;
      await waitFor("these certificates to expire", () => {
        leastMs = Math.min(leastMs, ...hosts.map((host) => notAfterMs(host) - Date.now()));
        return Date.now() > endMs;
      });
      assert(leastMs > 0, "each host has renewed in time");
      for (const host of hosts) await assertProfile(host);
      console.log(`${await requests.stop()} requests at 50 a second, 0 failed`);
    }),
);
