// needs: root vxlan nft by-name
import assert from "node:assert/strict";
import { Cluster, STATE_DIR, withHosts } from "../../lab/cluster/cluster.ts";
import { powerCycle } from "../../lab/cluster/power.ts";
import { waitFor } from "../../lab/cluster/wait.ts";

Deno.test("a host whose state directory is set back by two renewals is told why it is refused", () =>
  withHosts(2, async (lab, hosts) => {
    const cluster = await Cluster.form(hosts);
    const [cloud, box] = [cluster.host(1), cluster.host(2)];
    const endMs = async () => Date.parse((await box.socket.get("/v1/self")).certificateNotAfter);
    await cloud.must("settings", "set", "certificate-validity=30s");
    await cloud.must("ca", "renew", "host2");
    await waitFor("a short certificate", async () => await endMs() < Date.now() + 60_000);
    await box.sh(
      `cd ${STATE_DIR} && tar -cf frozen.tar tls node.json`,
    );
    const ends = new Set([await endMs()]);
    await waitFor(
      "two certificate renewals",
      async () => ends.add(await endMs()).size > 2 && Date.now() > Math.min(...ends),
      90_000,
    );
    await powerCycle(lab, box);
    await box.sh(`cd ${STATE_DIR} && rm -r tls && tar -xf frozen.tar`);
    box.startAgent();
    await waitFor("the reason", async () => {
      const said = (await box.agent("doctor")).stdout.replace(/\s+/g, " ");
      assert.match(said, /the cluster does not know its key.*overlay root.*agent join/);
      return true;
    });
  }));
