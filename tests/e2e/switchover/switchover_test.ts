// needs: root vxlan esp nft rules
import assert from "node:assert/strict";
import { AGENT, withHosts } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { formTwoSites, startTraffic, withoutDetour } from "./scene.ts";

Deno.test("a network becomes encrypted under traffic, after a cancelled attempt, and loses nothing", () =>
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
    await assert.rejects(one.must("network", "update", "shop", "--give-up", two.name), /cut off/);
    await one.must("network", "update", "shop", "--cancel-encryption", "--wait");
    await withoutDetour(hosts);
    await two.sh("nft delete table ip wall");

    await one.must("network", "update", "shop", "--encrypted", "--wait");
    assert(!await traffic.isReadable());
    await withoutDetour(hosts);
    await traffic.lostNothing();
  }));
