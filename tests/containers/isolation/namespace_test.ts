// needs: root vxlan nft by-name
import { withHosts } from "../../lab/cluster/cluster.ts";
import { asNamespace, foundCluster, setStage } from "./stage.ts";
import { runRow } from "./table.ts";

Deno.test("each claim about a workload holds for namespaces", (t) =>
  withHosts(2, async (_, [host, outside]) => {
    await foundCluster(host, outside);
    await runRow(t, "namespace", await setStage(host, outside, asNamespace(host)));
  }));
