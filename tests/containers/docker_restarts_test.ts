// needs: root vxlan by-name
import assert from "node:assert/strict";
import {
  type Cluster,
  type ClusterHost,
  STATE_DIR,
  type Workload,
} from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import type { TestLab } from "../lab/hosts.ts";
import { addressOf, endpointsOf, onlyLeft, prints, serve, wget } from "./docker_scene.ts";
import { reboot, startDocker, stopDocker, withRuntimeCluster } from "./runtimes.ts";

const WEB = "10.64.0.80";
const RUNNING = "docker ps --format '{{.Names}}' | sort | xargs";

/** Docker on a worker, with the container `web`; the workload `peer` is on the manager. */
interface Scene {
  readonly lab: TestLab;
  readonly cluster: Cluster;
  readonly host: ClusterHost;
  readonly peer: Workload;
}

const STEPS: Record<string, (scene: Scene) => Promise<void>> = {
  async "a container keeps its endpoint and its traffic while the agent is killed and started"(
    { cluster, host, peer },
  ) {
    const before = (await endpointsOf(cluster, "shop")).map(({ id }) => id);
    const dig =
      "nsenter -n -t $(docker inspect -f '{{.State.Pid}}' web) dig -b 127.0.0.1#5300 @127.0.0.11 +short";
    await host.killAgent();
    assert(await peer.reaches(WEB));
    const ask = () => host.sh(`${dig} +time=1 +tries=1 web`);
    // A C library gives up at once if it cannot even send.
    await host.sh(
      "nsenter -n -t $(docker inspect -f '{{.State.Pid}}' web) bash -c 'echo >/dev/udp/127.0.0.11/53'",
    );
    await assert.rejects(
      ask(),
      /no servers could be reached/,
      "at first, nothing answers in the agent's place",
    );
    assert.equal(await waitFor("dockerd to answer alone", ask), `${WEB}\n`);
    await host.sh("docker run --rm busybox true");
    await host.restartAgent();
    assert.equal(
      await host.sh(`${dig} peer`),
      `${peer.ip}\n`,
      "the same port reaches the agent again",
    );
    assert.deepEqual((await endpointsOf(cluster, "shop")).map(({ id }) => id), before);
  },

  async "`docker run` does not notice an agent that restarts"({ host }) {
    await host.killAgent();
    const page = host.sh(`docker run --rm --network shop busybox ${wget("web")}`);
    await waitFor(
      "dockerd to miss the agent",
      () => host.sh("grep 'Unable to connect to plugin' /var/log/dockerd.log"),
    );
    await host.restartAgent();
    assert.equal(await page, "web\n");
  },

  async "without the agent no container starts, and replacements take the names until they end"(
    { cluster: { manager }, host },
  ) {
    await serve(host, "brief", "--network shop");
    await host.must("netns", "add", "db", "shop", "--name", "db");
    await host.killAgent();
    const replace = (name: string) => manager.must("netns", "add", name, "shop", "--name", name);
    await assert.rejects(replace("db"), /name-taken/);
    await Promise.all([
      waitFor("the name to be free", () => replace("db").then(() => true)).then(() =>
        replace("web")
      ),
      assert.rejects(
        host.sh("docker run --rm --network shop busybox true"),
        /agent.sock: connect: connection refused/,
      ),
      host.sh("docker rm -f brief"),
    ]);
    await host.restartAgent();
    await waitFor("the status to say it", async () => {
      const status = await host.must("status");
      return /has lost its name db in shop/.test(status) &&
        /web cannot use one of its names/.test(status);
    });
    await host.must("netns", "rm", "db");
    for (const name of ["db", "web"]) await manager.must("netns", "rm", name);
  },

  async "a killed container is started again by its restart policy"({ host }) {
    await host.sh("kill -9 $(docker inspect -f '{{.State.Pid}}' web)");
    await prints(host, "docker inspect -f '{{.RestartCount}} {{.State.Status}}' web", "1 running");
  },

  async "without --ip, a container has its address again after a crash, and after a restart of dockerd"(
    { host },
  ) {
    await host.sh("docker update --restart no web");
    await serve(host, "free", "--network shop --restart always");
    const before = await addressOf(host, "free");
    await host.sh("docker restart web; kill -9 $(docker inspect -f '{{.State.Pid}}' free)");
    await prints(host, "docker inspect -f '{{.RestartCount}} {{.State.Status}}' free", "1 running");
    assert.equal(await addressOf(host, "free"), before);
    await prints(
      host,
      `grep -o '\\w*","isShared":false,"startsAtBoot":true' ${STATE_DIR}/docker-record | cut -d'"' -f1`,
      "free",
    );
    await stopDocker(host, "TERM");
    await startDocker(host);
    assert.equal(await addressOf(host, "free"), before);
    await host.sh("docker rm -f free && docker update --restart always web && docker start web");
  },

  async "dockerd, the agent and a container are killed, and dockerd is back first"({ host, peer }) {
    await serve(host, "brief", "--network shop");
    const pid = await host.sh("docker inspect -f '{{.State.Pid}}' brief");
    await stopDocker(host, "KILL");
    await host.killAgent();
    await host.sh(`: >/var/log/dockerd.log; kill -9 ${pid}`);
    assert(await peer.reaches(WEB));
    const started = startDocker(host);
    await waitFor(
      "dockerd to miss the agent",
      () => host.sh("grep 'Unable to .* plugin' /var/log/dockerd.log"),
    );
    await Promise.all([host.restartAgent(), started]);
  },

  async "dockerd that is stopped gives its addresses back, and status says that it does not run"(
    { cluster, host },
  ) {
    await stopDocker(host, "TERM");
    await onlyLeft(cluster, "peer");
    await waitFor(
      "the status to say it",
      async () => /dockerd is not running/.test(await host.must("status")),
    );
    await startDocker(host);
  },

  async "a container comes up when an endpoint that dockerd has lost gives its address back"(
    { host },
  ) {
    await stopDocker(host, "TERM");
    const call = async (method: string, body: object) => {
      const answer = await host.lab.exec(
        "curl",
        "-s",
        "--unix-socket",
        "/run/docker/plugins/agent.sock",
        `http://agent/${method}`,
        "-d",
        JSON.stringify(body),
      );
      assert.equal(JSON.parse(answer).Err, undefined, `${method}: ${answer}`);
    };
    await call("IpamDriver.RequestAddress", { PoolID: "shop", Address: WEB });
    await startDocker(host, "--live-restore");
    assert.match(await host.sh("docker inspect -f '{{.State.Error}}' web"), /address is not free/);
    // Without these two calls, the agent would wait a minute for them.
    await call("NetworkDriver.CreateEndpoint", {
      NetworkID: (await host.sh("docker network inspect -f '{{.Id}}' shop")).trim(),
      EndpointID: "lost",
      Interface: { Address: WEB, MacAddress: "" },
    });
    await call("NetworkDriver.Join", { EndpointID: "lost", SandboxKey: "/run/docker/netns/lost" });
  },

  async "with live-restore a container keeps its endpoint while dockerd restarts"(
    { cluster, host, peer },
  ) {
    const before = (await endpointsOf(cluster, "shop")).map(({ id }) => id);
    await stopDocker(host, "TERM");
    assert(await peer.reaches(WEB));
    await startDocker(host, "--live-restore");
    await host.must("docker", "enable");
    assert.deepEqual((await endpointsOf(cluster, "shop")).map(({ id }) => id), before);
  },

  async "after a reboot a container with a restart policy comes up before the manager does"(
    { lab, cluster, host },
  ) {
    await serve(host, "stopped", "--network shop --restart unless-stopped");
    await host.sh("docker stop stopped && docker start brief");
    await cluster.manager.killAgent();
    await reboot(lab, host);
    host.startAgent();
    await startDocker(host);
    await prints(host, RUNNING, "web");
    await cluster.manager.restartAgent();
  },

  async "with work-alone=off, it comes up when the manager does"({ lab, cluster, host }) {
    await cluster.manager.must("settings", "set", "work-alone=off");
    await waitFor("the file to go", () => host.sh(`[ ! -e ${STATE_DIR}/projection.json ]`));
    await cluster.manager.killAgent();
    await reboot(lab, host);
    host.startAgent();
    await startDocker(host);
    assert.match(
      await host.sh("docker inspect -f '{{.State.Error}}' web"),
      /needs its cluster's leader/,
    );
    await cluster.manager.restartAgent();
  },

  async "a container with a restart policy comes up, although dockerd has given up on the agent"(
    { host },
  ) {
    await stopDocker(host, "TERM");
    await host.killAgent("TERM");
    await startDocker(host);
    assert.equal(await host.sh(RUNNING), "\n");
    await host.restartAgent();
  },
};

/** What holds after each step: `web` alone runs, has its network and its names, and nothing is left over. */
async function allIsWell({ cluster, host, peer }: Scene): Promise<void> {
  await prints(host, RUNNING, "web");
  await onlyLeft(cluster, "peer", "web");
  await prints(peer, `curl -sm 2 http://${WEB}/`, "web");
  await host.sh("docker exec web ping -c 1 peer");
}

Deno.test("Docker through restarts", (t) =>
  withRuntimeCluster(2, async (cluster, lab) => {
    const host = cluster.host(2);
    await cluster.manager.createNetwork("shop");
    const peer = await cluster.manager.addWorkload("peer", ["shop"], { name: "peer" });
    await startDocker(host);
    await host.must("docker", "enable");
    await serve(host, "web", `--network shop --ip ${WEB} --restart always`);
    const scene = { lab, cluster, host, peer };
    await allIsWell(scene);
    for (const [name, step] of Object.entries(STEPS)) {
      assert(
        await t.step(name, () => step(scene).then(() => allIsWell(scene))),
        "later steps build on this one",
      );
    }
  }));
