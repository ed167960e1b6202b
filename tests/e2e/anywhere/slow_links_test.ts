// needs: root vxlan esp nft netem by-name
/** A worker whose way to the manager is poor. It has joined by the manager's name. */
import type { HostStatus } from "../../../src/model/mod.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { withWorldCluster } from "../../lab/sites/world.ts";

/** How long a step may take on the slow link. Each lost packet of a handshake costs seconds. */
const SLOW_MS = 120_000;

Deno.test("a worker on a poor link", (t) =>
  withWorldCluster({ cloud: { nat: "one-to-one" }, ship: { nat: "random" } }, async (world) => {
    const [site, host] = [world.site("ship"), world.host("ship1")];
    await world.manager.createNetwork("shop", { internal: true });
    const server = await world.manager.addWorkload("server", ["shop"]);
    const connectsAfterRestart = async () => {
      await host.killAgent("TERM");
      host.startAgent();
      const isConnected = async () => (await host.socket.get<HostStatus>("/v1/self")).connected;
      await waitFor("the agent to reach the leader", isConnected, SLOW_MS);
    };

    await t.step("its agent starts while DNS is down, and finds the manager", async () => {
      const dropping = "chain out { type filter hook forward priority -1; th dport 53 drop; }";
      await site.router.exec("nft", `table ip no_dns { ${dropping}; }`);
      await connectsAfterRestart();
      await site.router.exec("nft", "delete table ip no_dns");
    });

    await t.step(
      "with a round trip of 2 s and 5 % loss, it connects and starts a workload",
      async () => {
        await site.setDelay(2_000, { lossPercent: 5 });
        await connectsAfterRestart();
        const client = await host.addWorkload("client", ["shop"]);
        const answers = async () =>
          (await client.tries(`ping -c 1 -W 4 ${server.ip}`)).status === 0;
        await waitFor("an answer of the server", answers, SLOW_MS);
      },
    );
  }));
