// needs: root esp
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import { Capture, NEITHER_ESP_NOR_KEYS } from "../lab/traffic/capture.ts";
import { preparePodman, serving } from "./podman.ts";
import { startDocker, withRuntimeCluster } from "./runtimes.ts";

const SECRET = "the-combination-of-the-safe";
/** Compiling the filter of system calls is slow in the guest. */
const OPTIONS = "--network vault --security-opt seccomp=unconfined";

Deno.test(
  "between Docker and Podman on an encrypted network, the wire has only ESP",
  { sanitizeOps: true, sanitizeResources: true },
  () =>
    withRuntimeCluster(2, async (cluster) => {
      const [one, two] = [cluster.host(1), cluster.host(2)];
      await one.createNetwork("vault", { encrypted: true });
      // Docker's rules take many processes, and its own bridge is not needed.
      await startDocker(one, "--bridge=none", "--iptables=false");
      await one.must("docker", "enable");
      await preparePodman(two, "vault");
      // All of IPv4 but the agents' TLS.
      const wire = await Capture.start({
        host: two.lab,
        device: "eth0",
        filter: "ip and not tcp port 7443",
      });
      await two.sh(`podman run -d --name safe ${OPTIONS} ${serving(SECRET)}`);
      await one.sh(`docker run -d --name teller ${OPTIONS} ${serving(SECRET)}`);
      for (
        const [host, from, to] of [[one, "docker exec teller", "safe"], [
          two,
          "podman exec safe",
          "teller",
        ]] as const
      ) {
        assert.equal(await waitFor(to, () => host.sh(`${from} wget -qO- ${to}`)), `${SECRET}\n`);
      }
      await wire.sees(/192\.0\.2\.1 > 192\.0\.2\.2: ESP/);
      await wire.sees(/192\.0\.2\.2 > 192\.0\.2\.1: ESP/);
      assert.deepEqual(await wire.stop(NEITHER_ESP_NOR_KEYS), []);
      assert(!await wire.contains(SECRET));
    }),
);
