// needs: root vxlan nft bridge-nf by-name
/** Connection limits, for processes and for Docker's containers. */
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { startDocker, withRuntimeHosts } from "../../containers/runtimes.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { OUTSIDE6, Scene } from "./scene.ts";

const LOAD = `python3 -S ${
  fileURLToPath(new URL("../../lab/traffic/connections.py", import.meta.url))
}`;

Deno.test("connection limits", (t) =>
  withRuntimeHosts(3, async (_, hosts) => {
    const scene = await Scene.make(hosts);
    const { host, manager, outside } = scene;
    outside.start(`${LOAD} serve 7000`.split(" "), { output: "null" });
    await scene.change("network create acme --ipv6");
    await host.must("netns", "add", "crawler", "acme", "--name", "crawler");
    await host.must("netns", "add", "neighbour", "blog");
    const [CRAWLER, NEIGHBOUR] = ["crawler", "neighbour"].map((name) => `ip netns exec ${name}`);
    const tables = async () =>
      (await host.sh("nft list tables; ip netns exec agent_gateway nft list tables"))
        .match(/agent_limits/g)?.length ?? 0;
    /** Opens connections, and closes them again. */
    const open = async (inside, count, to = outside.address, protocol = "tcp") =>
      (await host.sh(`${inside} ${LOAD} hold ${protocol} ${to} 7000 ${count} </dev/null`)).trim();
    let holders = 0;
    /** Opens connections, and keeps them. The result asks how many still work. */
    const hold = async (inside, count, expected, to = outside.address) => {
      const file = `/run/held${holders++}`;
      await host.sh(`mkfifo ${file}.in; touch ${file}`);
      const line = `exec ${inside} ${LOAD} hold tcp ${to} 7000 ${count} <>${file}.in >>${file}`;
      host.start(["sh", "-c", line], { output: "null" });
      const next = () =>
        waitFor("a line", async () => (await host.sh(`cat ${file}`)).trim() || null);
      assert.equal(await next(), expected);
      return async () => (await host.sh(`: >${file}; echo >${file}.in`), next());
    };
    await waitFor("egress", async () => await open(CRAWLER, 1) === "1 made, 0 reset, 0 lost");
    const run = async (network) => {
      const id = await host.sh(
        `docker run -d --stop-signal KILL --network ${network} busybox sleep 600`,
      );
      return `nsenter -n -t ${(await host.sh(`docker inspect -f '{{.State.Pid}}' ${id}`)).trim()}`;
    };
    let stillOpen, box;

    await t.step("both families share a count, and the excess is reset or dropped", async () => {
      assert.equal(await tables(), 0);
      await scene.change("network update acme --max-connections 30");
      // Closed connections do not count.
      for (const _ of [1, 2, 3, 4, 5]) {
        assert.equal(await open(CRAWLER, 7), "7 made, 0 reset, 0 lost");
      }
      stillOpen = await hold(CRAWLER, 20, "20 made, 0 reset, 0 lost");
      await hold(CRAWLER, 20, "10 made, 10 reset, 0 lost", OUTSIDE6);
      assert.equal(await open(CRAWLER, 1, outside.address, "udp"), "0 made, 0 reset, 1 lost");
      assert.equal(await open(NEIGHBOUR, 50), "50 made, 0 reset, 0 lost");
    });

    await t.step("doctor, trace and a metric show the limit", async () => {
      await scene.prints("doctor", /acme has reached its --max-connections of 30 on host1/);
      await scene.prints("doctor", /crawler, had 30 open[^]*leaking/);
      assert.match(
        await host.must("metrics"),
        /^agent_limited_connections_total\{network="acme",limit="connections"\} 1[01]$/m,
      );
      const traced = await manager.agent("trace", "crawler", outside.address, "7000", "--json");
      assert.match(JSON.parse(traced.stdout).summary, /reached its --max-connections on host1/);
    });

    await t.step("the count outlasts a restart and changes of other limits", async () => {
      await host.killAgent("TERM");
      await host.restartAgent();
      await scene.change(
        "network update blog --max-connections 500",
        "network update acme --max-connection-rate 1000",
      );
      assert.equal(await open(CRAWLER, 3), "0 made, 3 reset, 0 lost");
      const planned = await host.must("plan");
      assert.doesNotMatch(planned, /agent_limits/);
    });

    await t.step("a lower limit ends no connection, and a rate refuses a burst", async () => {
      await scene.change("network update acme --max-connections 5");
      assert.equal(await stillOpen(), "20 open");
      await scene.change("network update acme --max-connections 0 --max-connection-rate 2");
      assert.match(await open(CRAWLER, 40), /^\d made, 3\d reset, 0 lost$/);
      assert.equal(await stillOpen(), "20 open");
    });

    await t.step("Docker's containers are limited, also after a flush", async () => {
      await scene.change("network update acme --max-connections 10 --max-connection-rate 0");
      await startDocker(host);
      await host.must("docker", "enable");
      box = await run("acme");
      const other = await run("blog");
      await waitFor("the host's table", async () => await tables() === 2);
      await hold(box, 15, "10 made, 5 reset, 0 lost");
      // Names and traffic within the network are not limited.
      await host.sh("docker exec $(docker ps -qf network=acme) ping -c 1 -W 10 crawler");
      assert.equal(await open(other, 15), "15 made, 0 reset, 0 lost");
      // An administrator can save the ruleset and load it again.
      const saved = await host.sh("nft list table inet agent_limits | tee /run/limits.nft");
      await host.sh("unshare --net nft -f /run/limits.nft");
      assert.match(saved, /ct count over 10/);
      await host.sh("nft delete table inet agent_limits");
      await waitFor("the repair", async () => await tables() === 2);
      assert.equal(await open(box, 15), "10 made, 5 reset, 0 lost");
    });

    await t.step("a container that is disconnected frees the count", async () => {
      const leaker = (await host.sh("docker ps -qf network=acme")).trim();
      const neighbour = await run("acme");
      await waitFor(
        "the count",
        async () => await open(neighbour, 1) === "1 made, 0 reset, 0 lost",
      );
      await hold(box, 10, "10 made, 0 reset, 0 lost");
      assert.equal(await open(neighbour, 1), "0 made, 1 reset, 0 lost");
      await host.sh(`docker network disconnect acme ${leaker}`);
      await waitFor("room", async () => await open(neighbour, 5) === "5 made, 0 reset, 0 lost");
    });

    await t.step("without limits, no table is left", async () => {
      await scene.change(
        ...["acme", "blog"].map((name) => `network update ${name} --max-connections 0`),
      );
      await waitFor("the tables to go", async () => await tables() === 0);
      assert.equal(await open(CRAWLER, 40), "40 made, 0 reset, 0 lost");
    });

    await t.step("doctor names the largest user of a full table, and a limit", async () => {
      await hold(CRAWLER, 600, "600 made, 0 reset, 0 lost");
      // The real maximum is one for the whole machine, so only this host's agent is shown a lower one.
      const show = "mount --bind /run/max /proc/sys/net/netfilter/nf_conntrack_max";
      await host.sh(
        `echo 600 >/run/max && ${show} && nsenter --net=/run/netns/agent_gateway ${show}`,
      );
      await scene.prints(
        "doctor",
        /acme has opened \d+% of the connections on host1[^]*crawler[^]*update acme --max-connections 150 /,
      );
    });
  }));
