// needs: root vxlan nft bridge-nf by-name
/** Docker's network `docker_gwbridge` is replaced, and its firewall changes, while a real dockerd runs. */
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import { serveAt } from "../e2e/host_interface/scene.ts";
import {
  addUserChain,
  flushExceptDockerNat,
  loadRules,
  PARTIAL_TABLE,
  wholeTable,
} from "./docker_firewall.ts";
import { prints, serve, wget } from "./docker_scene.ts";
import { foundCluster } from "./isolation/stage.ts";
import { loadBridgeNetfilter } from "./pods.ts";
import { reboot, startDocker, stopDocker, withRuntimeHosts } from "./runtimes.ts";

const MANUAL = Deno.readTextFileSync(new URL("../../docs/attach/docker.md", import.meta.url));
const [, CHANGE_SUBNET] = /### Change the subnet[^]*?```\n([^]*?)```/.exec(MANUAL);

/** From its first moment, a container asks the first addresses of the bridge for a page, and logs the answers. */
const spyOn = (prefix) =>
  `busybox sh -c 'for last in 2 3 4; do ${wget(`${prefix}.$last`)} 2>/dev/null & done
    wait; echo done; exec sleep 3600'`;

Deno.test("isolation and egress follow Docker's gateway network", (t) =>
  withRuntimeHosts(2, async (lab, [host, outside]) => {
    loadBridgeNetfilter();
    const step = async (name, work) =>
      assert(await t.step(name, work), "later steps build on this one");
    const succeeds = (script) => host.sh(script).then(() => true, () => false);
    const doctor = async () => (await host.agent("doctor")).stdout.replaceAll(/\s+/g, " ");
    const says = (pattern) => waitFor(`${pattern}`, async () => pattern.exec(await doctor()));
    const hasEgress = () => succeeds(`docker exec db nc -w 1 ${outside.address} 8000 </dev/null`);
    const isWell = async () => {
      await waitFor("no report", async () => !/without egress/.test(await doctor()));
      assert(await hasEgress());
    };
    const bridgeOf = async (prefix) =>
      /dev (\S+)/.exec(await host.sh(`ip route get ${prefix}.2`))[1];
    const secondAddress = async () =>
      /172\.[\d.]+/.exec(await host.sh("docker exec db ip -4 -o address"))[0];
    const assertIsolated = async () => {
      await waitFor(
        "both containers",
        () => host.sh("docker exec db true && docker exec spy true"),
      );
      const address = await secondAddress();
      await prints(host, `curl -sm 2 http://${address}/`, "db");
      assert(!await succeeds(`docker exec spy ${wget(address)}`));
      await prints(host, "docker logs spy | sort -u", "done");
    };

    await foundCluster(host, outside);
    await serveAt(outside, "outside", 8000);
    await startDocker(host);
    await host.must("docker", "enable");
    await serve(host, "db", "--network acme --restart always -p 8080:80");
    await host.sh(
      `docker run -d --name spy --network zeta --restart always --stop-signal KILL ${
        spyOn("172.31.0")
      }`,
    );

    await step("the manual's steps change the subnet", async () => {
      await host.sh(`set -e\n${CHANGE_SUBNET}`);
      assert.match(await secondAddress(), /^172\.31\.0\./);
      await assertIsolated();
      await prints(outside, `curl -sm 2 http://${host.address}:8080/`, "db");
      await isWell();
    });

    await step("containers that start right after a replacement are isolated at once", async () => {
      await host.sh(`set -e; docker kill db spy; docker network rm docker_gwbridge
        docker network create --subnet 172.31.0.0/24 docker_gwbridge; docker start db spy`);
      assert.match(await bridgeOf("172.31.0"), /^br-/);
      await assertIsolated();
      await isWell();
    });

    await step("a connection limit and a trace use that bridge", async () => {
      await host.must("network", "update", "acme", "--max-connections", "50");
      const rule = `iifname "${await bridgeOf("172.31.0")}"`;
      await waitFor(
        "the limit",
        () => host.sh(`nft list table inet agent_limits | grep '${rule}'`),
      );
      const { stdout } = await host.agent("trace", "db", outside.address, "8001");
      assert.match(stdout, /via eth1/);
      assert.doesNotMatch(stdout, /masquerading/);
    });

    await step(
      "after a power cut, dockerd starts the containers itself, and they are isolated",
      async () => {
        await reboot(lab, host);
        await host.restartAgent();
        await startDocker(host);
        await assertIsolated();
        assert.doesNotMatch(await host.sh("cat /var/log/dockerd.log"), /which bridge/);
      },
    );

    await step(
      "they wait for dockerd if the network was replaced while the agent was stopped",
      async () => {
        await host.sh("docker stop db spy");
        await host.killAgent();
        await host.sh(`set -e; docker network rm docker_gwbridge
        docker network create --subnet 172.31.0.0/24 -o com.docker.network.bridge.name=gw7 docker_gwbridge`);
        await stopDocker(host, "TERM");
        await host.restartAgent();
        await startDocker(host);
        await assertIsolated();
        assert.match(await host.sh("cat /var/log/dockerd.log"), /which bridge/);
      },
    );

    await step("doctor reports a flush until the nftables backend's table is whole", async () => {
      await isWell();
      await host.sh("nft flush ruleset");
      await loadRules(host, PARTIAL_TABLE);
      await says(/without egress, because Docker's masquerading rules are missing/);
      assert(!await hasEgress());
      await loadRules(host, wholeTable("gw7"));
      await isWell();
    });

    await step(
      "doctor names a leftover FORWARD policy, and each of its remedies works",
      async () => {
        for (const pattern of [/Run `(iptables .*?)` and `(.*?)`/, /run `(iptables -P .*?)`/]) {
          await host.sh("iptables -F FORWARD; iptables -P FORWARD DROP");
          const [, ...commands] = await says(pattern);
          assert(!await hasEgress());
          await host.sh(commands.join(" && "));
          await isWell();
        }
      },
    );

    await step("doctor names disabled IP forwarding", async () => {
      await host.sh("sysctl net.ipv4.ip_forward=0");
      const [, command] = await says(/IP forwarding is disabled on the host\. Run `(.*?)`/);
      assert(!await hasEgress());
      await host.sh(command);
      await isWell();
    });

    await step("the helpers of other tests work with the nftables backend's table", async () => {
      const restore = await flushExceptDockerNat(host);
      assert(await hasEgress());
      await restore();
      await addUserChain(host);
      await host.sh("iptables -I DOCKER-USER -i gw7 -j REJECT");
      assert(!await hasEgress());
      await host.sh("iptables -F DOCKER-USER");
    });

    await step("doctor says why dockerd would not start with the nftables backend", async () => {
      await stopDocker(host, "TERM");
      await host.sh(`sysctl net.ipv4.ip_forward=0
        echo '{ "firewall-backend": "nftables" }' >/etc/docker/daemon.json`);
      await says(/dockerd does not start while IP forwarding is disabled/);
      await host.sh("rm /etc/docker/daemon.json; nft delete table ip docker-bridges");
    });

    await step(
      "without the userland proxy, only enable_icc=false closes a neighbour's port",
      async () => {
        await startDocker(host, "--userland-proxy=false");
        await assertIsolated();
        const visit = `docker exec spy ${wget(`${host.address}:8080`)}`;
        await prints(host, visit, "db");
        await host.sh(`set -e\n${CHANGE_SUBNET}`);
        await prints(outside, `curl -sm 2 http://${host.address}:8080/`, "db");
        assert(!await succeeds(visit));
      },
    );

    await step(
      "a host that leaves without its agent and dockerd cuts a guarded container off",
      async () => {
        await serve(host, "guarded", "--network vault");
        await waitFor(
          "the guard",
          () => host.sh("nft list set bridge agent_border guarded | grep veth"),
        );
        const pings = (name) => succeeds(`ip netns exec ${name} ping -c 1 -W 2 172.31.0.1`);
        await host.sh(`set -e; for name in guarded db; do
        ip netns attach $name $(docker inspect -f '{{.State.Pid}}' $name); done`);
        // A running dockerd would disconnect the containers itself.
        await stopDocker(host, "KILL");
        await host.killAgent();
        const { stdout, stderr } = await host.agent("leave", "--force");
        assert.match(stdout + stderr, /remain disconnected/);
        assert.deepEqual([await pings("guarded"), await pings("db")], [false, true]);
      },
    );
  }));
