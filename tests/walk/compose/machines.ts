/** The machines of the Compose walk: a manager, an ephemeral worker with Docker, and the outside. */
import { reboot, stopDocker } from "../../containers/runtimes.ts";
import { AGENT, ClusterHost } from "../../lab/cluster/cluster.ts";
import { startDockerd } from "../../lab/cluster/programs.ts";
import { pause } from "../../lab/cluster/wait.ts";
import { PROBE_SOURCE as NAME_SERVER } from "../machines.ts";
import { words } from "../walk.ts";
import { DISCOVERY, PROBE, runLine, saveProject } from "./docker.ts";
import { BACK, CACHE, EDGE, farNameOn, LOCAL, type Network, PROXY } from "./model.ts";
import { PROBE_SOURCE } from "./prober.ts";
import type { ComposeWalk } from "./walk.ts";

const ROUTER = "192.0.2.254";
/** The target of egress. */
export const OUTSIDE = "172.19.5.5";
export const NODE_LABEL = "tier=db";
/** How long a power cut waits. By the manual, the last quarter of a second may be missing on the disk. */
const DISK_LAG_MS = 500;

/** Forms the cluster, and starts the containers that every walk begins with. */
export async function setUp(walk: ComposeWalk): Promise<void> {
  const { manager, host, model, variants } = walk;
  const chosen = Object.keys(variants).filter((name) => variants[name]);
  walk.note(`# ${(await host.sh("dockerd --version")).trim()}; ${chosen.join(", ")}`);
  await addOutside(walk);
  for (const machine of [manager, host]) {
    await machine.sh(`set -e; mkdir -p /opt/walk /usr/local/bin; cp "${PROBE_SOURCE}" /opt/walk/
      rm -f /etc/resolv.conf; echo nameserver ${ROUTER} >/etc/resolv.conf
      ln -sf "${AGENT}" /usr/local/bin/agent; ip route replace default via ${ROUTER}`);
  }
  await Promise.all([manager.must("init"), setUpDocker(walk)]);
  const token = await manager.createToken({ uses: 1000, isEphemeral: true, removeAfterMs: 60_000 });
  walk.token = token.token;
  await walk.manage(`node update ${manager.name} --label ${NODE_LABEL}`);
  const edge = { name: EDGE, prefix: "10.64.1" };
  await createNetwork(walk, edge, words("--share-labels walk", variants.hasSpares && "--spare 4"));
  if (variants.hasRemoteProxy) {
    const script = `exec ${PROBE} proxy "the manager" ${DISCOVERY}`;
    manager.start(["ip", "netns", "exec", edge.far.name, "sh", "-c", script], { output: "null" });
  }
  await applyProject(walk, "10.64.2");
  await join(walk);
  await restoreLabel(walk);
  await walk.sh("agent docker enable");
  await walk.sh(`docker compose up -d; ${runLine(walk, model.container(PROXY))}`);
  await walk.sh(runLine(walk, model.container(CACHE)));
  model.markStarted(model.containers);
}

async function addOutside(walk: ComposeWalk): Promise<void> {
  const options = { address: `${ROUTER}/24`, routes: [] };
  const outside = walk.outside = new ClusterHost(await walk.lab.addHost("outside", options));
  await outside.sh(`ip address add ${OUTSIDE}/32 dev lo`);
  for (const args of [[PROBE_SOURCE, "serve", "outside", "80"], [NAME_SERVER, "names", ROUTER]]) {
    outside.start(["/usr/bin/python3", "-S", ...args], { output: "null" });
  }
}

async function setUpDocker(walk: ComposeWalk): Promise<void> {
  const { host, model, variants } = walk;
  // Docker's first choice for a new bridge hides the outside only where the user has chosen a different subnet.
  const base = variants.hasOwnGateway ? "172.19.0.0/16" : "172.20.0.0/16";
  const settings = {
    "bip": "172.17.0.1/16",
    "default-address-pools": [{ base, size: 16 }],
    "live-restore": variants.hasLiveRestore,
  };
  await walk.sh(
    `mkdir -p /etc/docker; echo '${JSON.stringify(settings)}' >/etc/docker/daemon.json`,
  );
  await startDockerd(host);
  await host.sh(`set -e; cd "$(mktemp -d -p /run)"; mkdir usr
    for name in bin lib lib64; do ln -s usr/$name $name; done
    tar -c . | docker import - probe`);
  await walk.sh(`docker network create --subnet ${model.networks.get(LOCAL).prefix}.0/24 ${LOCAL}`);
  if (!variants.hasOwnGateway) return;
  await walk.sh(
    "docker network create --subnet 172.31.0.0/24 " +
      "-o com.docker.network.bridge.enable_icc=false docker_gwbridge",
  );
}

export async function join(walk: ComposeWalk): Promise<void> {
  const { manager, host } = walk;
  walk.note(`${host.name}# agent join ${manager.address} --token TOKEN`);
  await host.must("join", manager.address, "--token", walk.token);
  await host.ready();
  walk.model.lacksLabel = true;
}

export async function restoreLabel(walk: ComposeWalk): Promise<void> {
  await walk.manage(`node update ${walk.host.name} --label ${NODE_LABEL}`);
  walk.model.lacksLabel = false;
}

export async function createNetwork(
  walk: ComposeWalk,
  network: Network,
  options = "",
): Promise<void> {
  await walk.manage(words(
    `network create ${network.name} --subnet ${network.prefix}.0/24 ${options}`.trim(),
    network.deniesEgress && "--egress deny",
    network.needsLabel && `--allow-label ${NODE_LABEL}`,
  ));
  walk.model.networks.set(network.name, network);
  await addFar(walk, network);
}

/** Creates the cluster network of the Compose file. */
export async function applyProject(walk: ComposeWalk, prefix: string): Promise<void> {
  const network = { name: BACK, prefix };
  walk.model.networks.set(BACK, network);
  saveProject(walk);
  await walk.manage("apply compose.yaml");
  await addFar(walk, network);
}

async function addFar(walk: ComposeWalk, network: Network): Promise<void> {
  const namespace = `far${++walk.counts.edits}`;
  network.far = await walk.manager.addWorkload(namespace, [network.name], {
    name: farNameOn(network.name),
  });
}

export async function restartDocker(walk: ComposeWalk): Promise<void> {
  walk.note(`${walk.host.name}# systemctl restart docker`);
  await stopDocker(walk.host, "TERM");
  await startDockerd(walk.host);
  walk.model.isFlushed = false;
  if (!walk.variants.hasLiveRestore) walk.model.applyRestartPolicies();
}

/** Cuts the worker's power, and switches it on again. Starts neither the agent nor Docker. */
export async function cutPower(walk: ComposeWalk): Promise<void> {
  const { lab, host, model } = walk;
  await pause(DISK_LAG_MS);
  walk.note(`${host.name}# reboot --force --force`);
  await reboot(lab, host);
  host.socket.close();
  await host.sh(`ip route replace default via ${ROUTER}`);
  model.applyRestartPolicies();
}

export async function startDocker(walk: ComposeWalk): Promise<void> {
  walk.note(`${walk.host.name}# systemctl start docker`);
  await startDockerd(walk.host);
}

export async function startAgent(walk: ComposeWalk, host = walk.host): Promise<void> {
  walk.note(`${host.name}# agent run &`);
  host.startAgent();
  await walk.until(`the agent on ${host.name} to answer`, () => host.socket.get("/v1/self"));
}

export async function killAgent(
  walk: ComposeWalk,
  signal: "KILL" | "TERM",
  host = walk.host,
): Promise<void> {
  walk.note(`${host.name}# kill -${signal} $(cat /var/lib/agent/lock)`);
  await host.killAgent(signal);
}
