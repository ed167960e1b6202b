// needs: root vxlan nft
import assert from "node:assert/strict";
import { AGENT, Cluster, type ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { allReach, complains, setAddresses } from "../lab/cluster/moves.ts";

Deno.test("a worker follows one backup through three restores", () =>
  withHosts(3, async (_lab, [one, two, three]) => {
    assert(one !== undefined && two !== undefined && three !== undefined);
    await Cluster.form([one, two]);
    await one.createNetwork("red");
    const far = await two.addWorkload("far", ["red"]);
    const [key] = /AGTBAK-\S+/.exec(await one.must("backup", "/run/backup")) ?? [];
    Deno.copyFileSync(one.lab.path("/run/backup"), three.lab.path("/run/backup"));
    const restoreOn = async (host: ClusterHost, more = "") => {
      await one.killAgent();
      await one.must("leave", "--force");
      await host.sh(`AGENT_RECOVERY_KEY=${key} ${AGENT} init --restore /run/backup ${more}`);
    };

    await restoreOn(one);
    await two.ready();

    await restoreOn(one);
    assert(!(await complains(two, /different restore .* agent follow 192.0.2.1:7443/)).ready);
    await two.must("follow", one.address);
    assert.deepEqual((await two.ready()).incarnation, (await one.ready()).incarnation);

    await setAddresses(three, "192.0.2.33");
    await restoreOn(three, "--advertise 192.0.2.33");
    await two.must("follow", "192.0.2.33");
    await allReach([await three.addWorkload("near", ["red"]), far]);
  }));
