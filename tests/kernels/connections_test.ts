// needs: root vxlan esp nft rules by-name
/** The connection log relies on conntrack's fields as keys of dynamic sets, and on a transaction that swaps those sets. */
import "../integration/connection_counters_test.ts";
import { checkEachKind } from "../e2e/connections/cases.ts";
import { Scene } from "../e2e/connections/scene.ts";
import { withHosts } from "../lab/cluster/cluster.ts";

Deno.test("the connection log has each kind of connection once", () =>
  withHosts(3, async (lab, hosts) => {
    await checkEachKind(await Scene.make(lab, hosts, "--ipv6", "--encrypted"));
  }));
