// needs: root vxlan
import assert from "node:assert/strict";
import type { NodeView } from "../../src/protocol/schema/mod.ts";
import { withCluster } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Pinger } from "../lab/traffic/pinger.ts";

/** How long the manager and the others may take. Without the removal, the leader would wait 30 seconds. */
const REMOVED_MS = 5_000;

Deno.test(
  "a removed node is cut off within seconds, receives nothing more, and the others forget it",
  { sanitizeOps: true, sanitizeResources: true },
  () =>
    withCluster(3, async ({ hosts: [one, two, three] }) => {
      assert(one !== undefined && two !== undefined && three !== undefined);
      await one.createNetwork("red");
      const [a, b, c] = [
        await one.addWorkload("a", ["red"]),
        await two.addWorkload("b", ["red"]),
        await three.addWorkload("c", ["red"]),
      ];
      assert(await a.reaches(c.ip) && await b.reaches(c.ip));
      const pinger = await Pinger.start(a, b.ip);
      const connections = () => one.sh(`ss -Htn state established dst ${three.address}`);
      assert.notEqual(await connections(), "");
      const pid = three.agentPid();

      // Its agent does nothing, so the manager has to end the connections.
      await three.lab.exec("kill", "-STOP", `${pid}`);
      await one.must("node", "rm", "host3");
      await waitFor("its connections to end", async () => await connections() === "", REMOVED_MS);
      for (const host of [one, two]) {
        await waitFor("the others to forget it", async () => {
          const known = await host.sh("ip netns exec agent-red bridge fdb");
          return !known.includes(three.address) && !known.includes(c.mac);
        }, REMOVED_MS);
      }
      const names = (await one.list<NodeView>("nodes")).map(({ hostname }) => hostname);
      assert.deepEqual(names.sort(), ["host1", "host2"]);

      await three.lab.exec("kill", "-CONT", `${pid}`);
      await waitFor("its networks to go", async () => await three.sh("ip netns") === "c\n");
      assert.equal(await three.sh("ip netns exec c ls /sys/class/net"), "lo\n");
      await waitFor("its agent to end", () => !three.processRuns(pid));
      assert.deepEqual((await pinger.stop()).lost, []);

      // It comes back with its old certificate, and is refused.
      three.startAgent();
      await waitFor("it to learn that it was removed", () => /was removed/.test(three.log(5)));
      assert.equal(await three.sh("ip netns"), "c\n");
      assert.notEqual((await three.agent("network", "ls")).status, 0);
    }),
);
