// needs: root vxlan nft
import assert from "node:assert/strict";
import type { Cluster, ClusterHost } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import type { TestLab } from "../lab/hosts.ts";
import { attachmentsOf, nothingLeft } from "./leftovers.ts";
import { addPodmanNetwork, preparePodman, serving } from "./podman.ts";
import {
  IMAGE_ROOT,
  PODMAN_BACKEND,
  reboot,
  startContainerd,
  withRuntimeCluster,
} from "./runtimes.ts";

/** The manager `one` has the containers `web` on `shop` and `vault` on `bank`. Claims use the worker `two`. */
interface Scene {
  readonly cluster: Cluster;
  readonly lab: TestLab;
  readonly one: ClusterHost;
  readonly two: ClusterHost;
}

const GET = "timeout 5 wget -qO-";
/** A server on the manager's host, outside of all networks. */
const OUTSIDE = "192.0.2.1:8000";
const HOST_NAME_SETTING = "/etc/containers/containers.conf.d/agent.conf";

const run = (host: ClusterHost, options: string, script: string) =>
  host.sh(`podman run --rm ${options} busybox sh -ec '${script}; true'`);
const pageAt = (from: ClusterHost, address: string) =>
  waitFor(address, () => from.sh(`curl -fsS -m 1 ${address}`), 10_000);

const CLAIMS: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  async "a container reaches names and aliases on other hosts, and the outside"({ two }) {
    const said = await run(two, "--network shop", `${GET} web; ${GET} my_www; ${GET} ${OUTSIDE}`);
    assert.equal(said, "web\nweb\noutside\n");
  },
  async "host.containers.internal leads to the opened ports of an attached host"({ one }) {
    await one.sh("busybox httpd -p 5432 -h /run/www");
    const attached = await one.must("host", "attach", "bank", "--open", "5432", "--json");
    const script = `${GET} host.containers.internal:5432 || echo no`;
    // Podman's own entry in /etc/hosts is the host's underlay address.
    assert.equal(await run(one, "--network bank", script), "no\n");
    assert.equal(await run(one, "--network bank --no-hosts", script), "outside\n");
    const entry = `--add-host host.containers.internal:${JSON.parse(attached).ip}`;
    assert.equal(await run(one, `--network bank ${entry}`, script), "outside\n");
    await one.sh(`mkdir -p /etc/containers/containers.conf.d
      printf '[containers]\\nhost_containers_internal_ip = "none"\\n' >${HOST_NAME_SETTING}`);
    assert.equal(await run(one, "--network bank", script), "outside\n");
    await one.sh(`rm ${HOST_NAME_SETTING}`);
    await one.must("host", "detach", "bank");
  },
  async "an internal network has no way out, and no way to a different network"({ two }) {
    const script = `${GET} vault; for to in ${OUTSIDE} 10.64.0.2; do ${GET} $to || echo no; done`;
    assert.equal(await run(two, "--network bank", script), "vault\nno\nno\n");
  },
  async "--ip and --mac-address hold, also with a name that is no DNS label"({ two }) {
    const options = "--network shop --name A.b --ip 10.64.0.77 --mac-address 02:11:22:33:44:55";
    assert.match(
      await run(two, options, `ip address show eth0; ${GET} web`),
      /02:11:22:33:44:55.*10\.64\.0\.77\/24.*web/s,
    );
  },
  async "a container on two networks reaches both, and has each port once"({ one, two }) {
    await two.sh(
      `podman run -d --name both --network shop --network bank -p 8080:80 ${serving("both")}`,
    );
    assert.equal(await two.sh(`podman exec both sh -c '${GET} web; ${GET} vault'`), "web\nvault\n");
    assert.equal(await pageAt(one, "192.0.2.2:8080"), "both\n");
    assert.equal(await pageAt(two, "127.0.0.1:8080"), "both\n");
    assert.equal((await attachmentsOf(two)).flatMap(({ ports }) => ports).length, 1);
  },
  async "a running container is connected and disconnected"({ one, two }) {
    await two.sh(`podman run -d --name app --network shop -p 8080:80 ${serving("app")}`);
    await two.sh("podman network connect --alias teller bank app");
    assert.equal(
      await waitFor("the alias", () => one.sh(`podman exec vault ${GET} teller`)),
      "app\n",
    );
    await two.sh("podman network disconnect bank app");
    assert.doesNotMatch(
      await two.sh(`podman exec app sh -c 'ip address; ${GET} web'`),
      /10\.64\.1\./,
    );
    assert.equal(await pageAt(one, "192.0.2.2:8080"), "app\n");
  },
  async "a container is on Podman's own bridge too, in either order"({ one, two }) {
    for (const [first, second, port] of [["podman", "shop", 8081], ["shop", "podman", 8082]]) {
      await two.sh(
        `podman run -d --name on-${first} --network ${first} -p ${port}:80 ${serving("app")} &&
        podman network connect ${second} on-${first}`,
      );
      const said = await two.sh(
        `podman exec on-${first} sh -c '${GET} 10.64.0.2; ${GET} ${OUTSIDE}'`,
      );
      assert.equal(said, "web\noutside\n");
      assert.equal(await pageAt(one, `192.0.2.2:${port}`), "app\n");
      assert.deepEqual(await two.plan(), []);
    }
  },
  async "names of the network go before the host's search domain, also with dots"({ two }) {
    await two.sh(
      "rm -f /etc/resolv.conf; printf 'nameserver 192.0.2.1\\nsearch corp.test\\n' >/etc/resolv.conf",
    );
    const said = await run(
      two,
      "--network shop",
      `cat /etc/resolv.conf; ${GET} web; ${GET} www.example.test`,
    );
    assert.match(said, /^search agent\.internal corp\.test\b.*web\nweb\n$/ms);
    // C libraries read three of these lines.
    assert.deepEqual([...new Set(said.match(/^nameserver .*/gm)?.slice(0, 3))], [
      "nameserver 10.64.0.1",
    ]);
  },
  async "a refusal says why"({ one, two }) {
    await assert.rejects(
      addPodmanNetwork(two, "nowhere"),
      /no network "nowhere" that this host may join/,
    );
    await assert.rejects(run(two, "--network shop --name web", "true"), /web.*name-taken/);
    await assert.rejects(run(two, "--network shop --ip 10.64.0.2", "true"), /address-taken/);
    await one.createNetwork("gone");
    await addPodmanNetwork(two, "gone");
    await one.socket.delete("/v1/networks/gone");
    await assert.rejects(run(two, "--network gone", "true"), /There is no network .?"gone/);
  },
  async "containers outlive a killed agent, and killed containers leave nothing"({ cluster, two }) {
    await two.sh(
      `for name in stays goes; do podman run -d --name $name --network shop busybox sleep 600; done`,
    );
    await two.killAgent();
    assert.equal(await two.sh(`podman exec stays ${GET} 10.64.0.2`), "web\n");
    await Promise.all([
      two.sh("podman rm -f -t 0 goes"),
      assert.rejects(run(two, "--network bank", "true"), /The agent is not running.*agent run/),
    ]);
    await two.restartAgent();
    assert.equal(await two.sh(`podman exec stays ${GET} web`), "web\n");
    await two.sh("kill -KILL $(podman inspect -f '{{.State.Pid}}' stays)");
    await nothingLeft(cluster, two);
  },
  async "ctr puts a container on a network"({ two }) {
    await startContainerd(two);
    // ctr takes the first file of the directory.
    for (const name of ["bank", "gone"]) await two.must("cni", "network", name, "--remove");
    await two.must("cni", "network", "shop");
    await two.sh("echo nameserver 10.64.0.1 >/etc/resolv.shop");
    const names = "--mount type=bind,src=/etc/resolv.shop,dst=/etc/resolv.conf,options=rbind:ro";
    // The page goes into a file, because on a busy host ctr can lose the last output of a container.
    const job = `--rootfs ${IMAGE_ROOT} job /bin/wget -qO /tmp/page web`;
    await two.sh(`ctr run --rm --cpu-shares 0 --cni ${names} ${job}`);
    assert.equal(await two.sh(`cat ${IMAGE_ROOT}/tmp/page`), "web\n");
  },
  async "after a reboot a container starts, although the agent and the manager come later"(
    { lab, one, two },
  ) {
    await two.sh(
      `podman run -d --name always --restart always --network shop -p 8080:80 ${serving("up")} &&
      podman run -d --name once --network shop busybox sleep 600`,
    );
    await one.killAgent();
    await reboot(lab, two);
    // The command of podman-restart.service.
    const started = two.lab.output([
      "podman",
      "start",
      "--all",
      "--filter",
      "restart-policy=always",
    ]);
    await waitFor(
      "the plugin",
      () => two.lab.exec("pgrep", "-f", "main.js cni-plugin|agent cni-plugin"),
    );
    two.startAgent();
    await waitFor("the agent", () => attachmentsOf(two));
    await one.restartAgent();
    const { status, stderr } = await started;
    assert.equal(status, 0, stderr);
    assert.equal(await pageAt(one, "192.0.2.2:8080"), "up\n");
    assert.equal(await one.sh(`podman exec web ${GET} always`), "up\n");
    assert.deepEqual((await attachmentsOf(two)).map(({ name }) => name), ["always"]);
  },
};

/** Only netavark's bridges have names. */
const NETAVARK_CLAIMS: typeof CLAIMS = {
  async "each name server of a container has the names of its overlay and of its bridge"({ two }) {
    await two.sh(`podman network create --subnet 10.89.7.0/24 inner &&
      podman run -d --name db --network inner --network-alias my_www --ip 10.89.7.9 busybox sleep 600 &&
      podman run -d --name app --network inner --network shop busybox sleep 600`);
    const dig =
      "nsenter -n -t $(podman inspect -f '{{.State.Pid}}' app) dig +short +tries=1 +time=2";
    await waitFor(
      "the notice",
      async () =>
        /app sees the name my_www on two networks.*on shop.*on inner/.test(
          (await two.agent("doctor")).stdout,
        ),
    );
    for (const options of ["@10.89.7.1", "@10.64.0.1", "@10.89.7.1 +tcp", "@10.64.0.1 +tcp"]) {
      const said = await two.sh(`${dig} ${options} db web my_www.dns.podman`);
      assert.equal(said, "10.89.7.9\n10.64.0.2\n10.64.0.2\n", options);
    }
  },
};

Deno.test(
  "Podman and containerd use the networks",
  { sanitizeOps: true, sanitizeResources: true },
  (t) =>
    withRuntimeCluster(2, async (cluster, lab) => {
      const [one, two] = [cluster.host(1), cluster.host(2)];
      await one.createNetwork("shop");
      await one.createNetwork("bank", { internal: true });
      await Promise.all([preparePodman(one, "shop", "bank"), preparePodman(two, "shop")]);
      await addPodmanNetwork(two, "bank", 0);
      await one.sh(`set -e
      podman run -d --name web --network shop --network-alias my_www --network-alias www.example.test ${
        serving("web")
      }
      podman run -d --name vault --network bank ${serving("vault")}
      mkdir /run/www; echo outside >/run/www/index.html; busybox httpd -p ${OUTSIDE} -h /run/www`);
      const claims = { ...(PODMAN_BACKEND === "netavark" && NETAVARK_CLAIMS), ...CLAIMS };
      for (const [name, claim] of Object.entries(claims)) {
        await t.step(name, async () => {
          try {
            await claim({ cluster, lab, one, two });
          } finally {
            await two.sh("podman rm --all -f -t 0");
          }
          await nothingLeft(cluster, two);
        });
      }
    }),
);
