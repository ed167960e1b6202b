// needs: root vxlan nft by-name
import { preparePodman } from "../podman.ts";
import { withRuntimeHosts } from "../runtimes.ts";
import { asContainer, foundCluster, setStage } from "./stage.ts";
import { runRow } from "./table.ts";

Deno.test("each claim about a workload holds for Podman's containers", (t) =>
  withRuntimeHosts(2, async (_, [host, outside]) => {
    await foundCluster(host, outside);
    await preparePodman(host, "acme", "zeta", "vault");
    await runRow(t, "podman", await setStage(host, outside, asContainer(host, "podman")));
  }));
