// needs: root vxlan esp nft by-name
import assert from "node:assert/strict";
import { withHosts } from "../../lab/cluster/cluster.ts";
import { xfrmCounters } from "../../lab/esp/xfrm_counters.ts";

Deno.test("a join finds ESP that is blocked in one direction, and its probes are no refused packets", () =>
  withHosts(3, async (_, [one, two, three]) => {
    await one.must("init");
    await three.sh(
      "nft 'table ip wall { chain out { type filter hook output priority 0; ip protocol esp drop; }; }'",
    );
    const { token } = await one.createToken({ uses: 2 });
    for (const host of [two, three]) await host.must("join", one.address, "--token", token);
    const blocked = (await one.list("nodes")).filter(({ espBlocked }) => espBlocked);
    assert.deepEqual(blocked.map(({ hostname }) => hostname), ["host3"]);

    await three.sh("nft delete table ip wall");
    assert.equal((await one.createNetwork("shop", { encrypted: true })).warnings, undefined);
    assert((await one.list("nodes")).every(({ espBlocked }) => !espBlocked));
    await one.addWorkload("web", ["shop"]);
    assert((xfrmCounters(one.lab.netns).get("XfrmInNoStates") ?? 0) > 0);
    assert.doesNotMatch(await one.must("status"), /XfrmInNoStates/);
  }));
