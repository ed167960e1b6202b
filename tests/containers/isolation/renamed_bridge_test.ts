// needs: root vxlan nft bridge-nf
import assert from "node:assert/strict";
import { waitFor } from "../../lab/cluster/wait.ts";
import { loadBridgeNetfilter } from "../pods.ts";
import { startDocker, withRuntimeHosts } from "../runtimes.ts";
import { asContainer, foundCluster, setStage } from "./stage.ts";
import { runRow } from "./table.ts";

Deno.test("each claim about a workload holds if docker_gwbridge has a bridge of another name", (t) =>
  withRuntimeHosts(2, async (_, [host, outside]) => {
    loadBridgeNetfilter();
    await foundCluster(host, outside);
    await startDocker(host);
    await host.must("docker", "enable");
    // Without options, Docker calls the bridge br-…, and lets its containers reach each other.
    await host.sh("docker network create --subnet 172.31.0.0/24 docker_gwbridge");
    const stage = await setStage(host, outside, asContainer(host, "docker"));
    const { ip } = stage.intruder.interfaces.find((one) => one.ip !== stage.intruder.ip);
    assert.match(await host.sh(`ip route get ${ip}`), /^172\.31\.0\.\d+ dev br-/);
    await waitFor(
      "the check",
      () => host.sh(`nft list set bridge agent_docker senders | grep -w ${ip}`),
    );
    await runRow(t, "docker", stage);
    await t.step("no rule of the agent names the network in place of its bridge", async () => {
      assert.doesNotMatch(await host.sh("nft list ruleset"), /docker_gwbridge/);
    });
  }));
