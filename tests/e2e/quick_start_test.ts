// needs: root esp nft rules by-name
import assert from "node:assert/strict";
import { withHosts } from "../lab/cluster/cluster.ts";
import { prepare, stepsOf, typeSteps, WITHOUT_DOCKER } from "../lab/cluster/quick_start.ts";

Deno.test("the quick start works without Docker, as it is written", () =>
  withHosts(2, async (_lab, hosts) => {
    for (const host of hosts) await prepare(host);
    const steps = stepsOf(WITHOUT_DOCKER);
    assert.equal(steps.at(-1)?.command, "agent uninstall");
    await typeSteps(hosts, steps);
    for (const host of hosts) {
      const left =
        "ip netns; nft list tables; ip xfrm state; find /usr/local/bin /etc/netns -name agent -o -name web -o -name db";
      assert.equal((await host.lab.output(["sh", "-c", left])).stdout, "", `left on ${host.name}`);
    }
  }));
