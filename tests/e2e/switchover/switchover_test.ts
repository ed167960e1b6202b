// needs: root vxlan esp nft rules
import assert from "node:assert/strict";
import { AGENT, withHosts } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { formTwoSites, startTraffic } from "./scene.ts";

Deno.test("a network becomes encrypted under traffic, once ESP passes, and loses nothing", () =>
  withHosts(3, async (lab, hosts) => {
    const [one, two] = hosts;
    await formTwoSites(lab, hosts);
    const { traffic } = await startTraffic(lab, hosts);
    assert(await traffic.isReadable());

    await two.sh(
      "nft 'table ip wall { chain in { type filter hook input priority 0; ip protocol esp drop; }; }'",
    );
    const { stderr } = await one.agent("network", "update", "shop", "--encrypted");
    assert.match(stderr, /is final[^]*need ESP on every host/);
    await waitFor(
      "the test to fail",
      async () => (await two.socket.get("/v1/self")).faults.length > 0,
      120_000,
    );
    const { encrypted, switchover } = await one.socket.get("/v1/networks/shop");
    assert.deepEqual([encrypted, switchover.step], [false, "test"]);
    await assert.rejects(
      one.sh(`${AGENT} export | ${AGENT} apply --check -`),
      /shop is not encrypted yet: step 3/,
    );
    await two.sh("nft delete table ip wall");

    await one.must("network", "update", "shop", "--encrypted", "--wait");
    assert(!await traffic.isReadable());
    for (const host of hosts) {
      await waitFor(
        "the detour to go",
        () => host.sh("! ip -n agent-shop link | grep 'vxlan[23]'"),
      );
      await host.ready();
      assert.deepEqual(await host.plan(), []);
    }
    await traffic.lostNothing();
  }));
