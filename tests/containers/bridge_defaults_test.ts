// needs: root vxlan nft by-name
/** The defaults of `daemon.json` for bridge networks, and a prune of `docker_gwbridge`. */
import "./new_runtimes.ts";
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import { prints, serve } from "./docker_scene.ts";
import { reboot, startDocker, stopDocker, withRuntimeCluster } from "./runtimes.ts";

const MANUAL = Deno.readTextFileSync(new URL("../../docs/attach/docker.md", import.meta.url));
const [, CHANGE_SUBNET] = /### Change the subnet[^]*?```\n([^]*?)```/.exec(MANUAL);
const DEFAULTS = {
  "com.docker.network.bridge.host_binding_ipv4": "127.0.0.1",
  "com.docker.network.driver.mtu": "1400",
};
const SUBNET = "docker network inspect -f '{{(index .IPAM.Config 0).Subnet}}' docker_gwbridge";

Deno.test("Docker's defaults for bridges hold on cluster networks", (t) =>
  withRuntimeCluster(1, async ({ manager: host }, lab) => {
    const step = async (name, work) =>
      assert(await t.step(name, work), "later steps build on this one");
    const problems = async () =>
      JSON.parse((await host.agent("status", "--json")).stdout).docker.problems;
    const hasDefaults = async () => {
      await prints(host, "docker port db", "80/tcp -> 127.0.0.1:5432");
      await prints(host, "docker exec db cat /sys/class/net/eth1/mtu", "1400");
      await waitFor("no problem", async () => (await problems()).length === 0);
    };
    const prune = async () =>
      assert.match(await host.sh("docker stop db; docker network prune -f"), /docker_gwbridge/);
    await host.createNetwork("shop");
    await host.createNetwork("back", { internal: true });
    await startDocker(host);
    await host.must("docker", "enable");
    await serve(host, "db", "--network shop --restart always -p 5432:80");

    await step("doctor reports an existing network, and its commands work", async () => {
      const config = JSON.stringify({ "default-network-opts": { bridge: DEFAULTS } });
      await host.sh(`mkdir -p /etc/docker; echo '${config}' >/etc/docker/daemon.json`);
      await stopDocker(host, "TERM");
      await startDocker(host);
      const [, commands] = await waitFor(
        "the report",
        async () => /lacks the host's default .*127\.0\.0\.1 and .*`(.*)`/.exec(await problems()),
      );
      await host.must("docker", "enable");
      assert.match(await host.sh("docker port db"), /0\.0\.0\.0:5432/);
      await host.sh(commands);
      await hasDefaults();
    });

    await step("a pruned network returns with its subnet, once a container needs it", async () => {
      await host.sh(`set -e\n${CHANGE_SUBNET}`);
      await prune();
      await host.sh("docker run --rm --network back busybox true");
      assert.equal(await host.sh("docker network ls -qf name=docker_gwbridge"), "");
      await host.sh("docker start db");
      await prints(host, SUBNET, "172.31.0.0/24");
      await hasDefaults();
    });

    await step("it also does at a boot, while dockerd answers no request", async () => {
      await prune();
      await host.killAgent("TERM");
      await reboot(lab, host);
      await host.restartAgent();
      await startDocker(host);
      await prints(host, SUBNET, "172.31.0.0/24");
      await hasDefaults();
    });

    await step("the manual's way back to the defaults works", async () => {
      await host.sh(`set -e\n${CHANGE_SUBNET.replace(/--subnet \S+/, "")}`);
      assert.doesNotMatch(await host.sh(SUBNET), /172\.31\./);
      await hasDefaults();
    });

    await step("a new host gets them with its first container", async () => {
      await host.sh("docker rm -f db; docker network rm docker_gwbridge");
      await host.must("docker", "disable");
      await host.must("docker", "enable");
      await serve(host, "db", "--network shop -p 5432:80");
      await hasDefaults();
    });
  }));
