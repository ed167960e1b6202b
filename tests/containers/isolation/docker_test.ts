// needs: root vxlan nft bridge-nf
import assert from "node:assert/strict";
import { waitFor } from "../../lab/cluster/wait.ts";
import { startDocker, withRuntimeHosts } from "../runtimes.ts";
import { asContainer, foundCluster, setStage } from "./stage.ts";
import { assertTableIsWhole, runRow } from "./table.ts";

Deno.test("the table of isolation quotes the manual as it is", assertTableIsWhole);

Deno.test("each claim about a workload holds for Docker's containers", (t) =>
  withRuntimeHosts(2, async (_, [host, outside]) => {
    await foundCluster(host, outside);
    await startDocker(host);
    await host.must("docker", "enable");
    const stage = await setStage(host, outside, asContainer(host, "docker"));
    const { ip } = stage.intruder.interfaces.find((one) => one.ip !== stage.intruder.ip);
    // Until dockerd has answered, a container can still use an address that nobody has.
    await waitFor(
      "the check",
      () => host.sh(`nft list set bridge agent_docker senders | grep -w ${ip}`),
    );
    await runRow(t, "docker", stage);
    await t.step("`agent leave` deletes the sender check while containers run", async () => {
      await host.must("leave", "--force");
      assert.doesNotMatch(await host.sh("nft list tables"), /agent_docker/);
    });
  }));
