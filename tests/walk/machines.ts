/**
 * The machines of a walk: their cables and programs, their power, and their agents.
 *
 * @module
 */
import { fileURLToPath } from "node:url";
import type { HostStatus } from "../../src/model/mod.ts";
import { reboot } from "../containers/runtimes.ts";
import { AGENT, ClusterHost, STATE_DIR } from "../lab/cluster/cluster.ts";
import { addPrograms, startDockerd } from "../lab/cluster/programs.ts";
import { pause, waitFor } from "../lab/cluster/wait.ts";
import { assertNone, checkLog } from "./checks.ts";
import { LAN, type Party, ROUTER, type Stopped, underlay6 } from "./model.ts";
import { PROBE } from "./probes.ts";
import { watchRefusals, WITNESS_TABLE } from "./refusals.ts";
import type { Walk } from "./walk.ts";
import { serve } from "./workloads.ts";

export const PROBE_SOURCE = fileURLToPath(new URL("probe.py", import.meta.url));
/** The address of {@linkcode LAN.via} on the LAN. */
const LAN_ROUTER = "192.168.7.2";
/** How long a power cut waits. By the manual, the last quarter of a second may be missing on the disk. */
const DISK_LAG_MS = 1000;

/** What each host had before it was a member. */
const untouched = new WeakMap<ClusterHost, ReadonlySet<string>>();

export const hasDocker = ({ equipment }: Walk): boolean => equipment.runtimes.includes("docker");
export const statusOf = (host: ClusterHost): Promise<HostStatus> => host.socket.get("/v1/self");

/** Prepares the hosts, and adds the machines `router` and `lan`. Returns those two. */
export async function setUpMachines(walk: Walk): Promise<ClusterHost[]> {
  const { lab, model } = walk;
  await lab.underlay.exec(..."ip link add lan up type bridge forward_delay 0".split(" "));
  const router = new ClusterHost(
    await lab.addHost("router", { address: `${ROUTER}/24`, routes: [] }),
  );
  const routes = [`10.64.0.0/11 via ${LAN_ROUTER}`];
  const lan = new ClusterHost(
    await lab.addHost("lan", { address: `${LAN.address}/24`, bridge: "lan", routes }),
  );
  await Promise.all([router, lan].map((machine) => addPrograms(machine)));
  for (const host of [...model.hosts, router, lan]) {
    // Its /etc is an overlay, which would show the files of the machine's own namespaces.
    await host.sh(`set -e; cp "${PROBE_SOURCE}" /etc/
      rm -f /etc/resolv.conf; echo nameserver ${ROUTER} >/etc/resolv.conf
      rm -rf /etc/netns; mkdir /etc/netns
      mkdir -p /usr/local/bin; ln -sf "${AGENT}" /usr/local/bin/agent`);
    model.parties.push({ id: host.name, host, pid: await serve(walk, host, host.name) });
  }
  await router.sh(`ip address add ${underlay6(ROUTER)}/64 dev eth0 nodad`);
  router.start([...PROBE.split(" "), "names", ROUTER], { output: "null" });
  for (const host of model.hosts) {
    await plugIn(walk, host);
    untouched.set(host, await traces(host));
  }
  return [router, lan];
}

/** Starts the probes' server on one more machine without an agent. */
export async function addOutsider(walk: Walk, host: ClusterHost): Promise<Party> {
  await addPrograms(host);
  // The new /etc hides the machine's own resolv.conf.
  await host.sh(`cp "${PROBE_SOURCE}" /etc/ && ln -sf /run/lab-resolv.conf /etc/resolv.conf`);
  return { id: host.name, host, pid: await serve(walk, host, host.name) };
}

/** Lets a host join a spoke. */
export async function joinSpoke(walk: Walk, host: ClusterHost, site: string): Promise<void> {
  const { token } = JSON.parse(await walk.manage(`token create --site ${site} --spoke --json`));
  await walk.agent(host, `join ${walk.model.managers[0].address} --token ${token}`);
  walk.model.spokes.set(host, site);
}

/** Starts Docker on a member, with the image `probe`, which needs the host's /usr. */
export async function setUpDocker(walk: Walk, host: ClusterHost): Promise<void> {
  await startDockerd(host);
  await host.sh(`set -e; cd "$(mktemp -d -p /run)"; mkdir usr etc; cp /etc/probe.py etc/
    for name in bin lib lib64; do ln -s usr/$name $name; done
    tar -c . | docker import - probe`);
  await walk.agent(host, "docker enable");
}

async function plugIn(walk: Walk, host: ClusterHost): Promise<void> {
  await watchRefusals(host);
  await configureLink(walk, host);
  if (host.name !== LAN.via) return;
  const peer = `name eth1 address 02:00:00:00:07:02 netns ${host.lab.netns}`;
  await walk.lab.underlay.exec(
    "sh",
    "-c",
    `ip link delete cable; ip link add cable master lan up type veth peer ${peer}`,
  );
  await host.sh(`ip address add ${LAN_ROUTER}/24 dev eth1 && ip link set eth1 up`);
}

/** Does what a DHCP client does when the link comes up, or the lease changes. */
export async function configureLink({ model }: Walk, host: ClusterHost): Promise<void> {
  const address = `${model.addressOf(host)}/24`;
  await host.sh(`set -e
    ip address show dev eth0 | grep -qF ${address} || ip -4 address flush dev eth0
    ip address replace ${address} dev eth0
    ip address replace ${underlay6(host.address)}/64 dev eth0 nodad
    ip route replace default via ${ROUTER}`);
}

export async function killAgent(
  walk: Walk,
  host: ClusterHost,
  signal: "KILL" | "TERM",
): Promise<void> {
  walk.note(`${host.name}# kill -${signal} $(cat /var/lib/agent/lock)`);
  await host.killAgent(signal);
}

export async function runAgent(walk: Walk, host: ClusterHost): Promise<void> {
  walk.note(`${host.name}# agent run &`);
  host.startAgent();
  await waitFor(`the agent on ${host.name} to answer`, () => statusOf(host));
}

/** Cuts a host's power. Returns the workloads that ran. */
export async function powerOff(
  walk: Walk,
  host: ClusterHost,
  delayMs = DISK_LAG_MS,
): Promise<Stopped[]> {
  const { lab, model, keys } = walk;
  await pause(delayMs);
  walk.note(`${host.name}# poweroff --force --force`);
  const cycle = () => reboot(lab, host).then(() => host.lab);
  await (keys?.outlast(host.lab, cycle) ?? cycle());
  host.socket.close();
  await host.sh("ip link set eth0 down");
  return model.workloads([host]).map((workload) => model.forget(workload));
}

/** Boots a host: its links, its agent and then Docker. */
export async function powerOn(walk: Walk, host: ClusterHost): Promise<void> {
  await boot(walk, host);
  await runAgent(walk, host);
  if (hasDocker(walk)) await startDockerd(host);
}

/** Replaces a host by a machine with the same name and address, and no state. Its workloads are lost. */
export async function replaceMachine(walk: Walk, host: ClusterHost): Promise<void> {
  checkLog(host);
  await powerOff(walk, host, 0);
  // The hosts of a lab share the unpacked runtime.
  await walk.sh(host, `cd ${STATE_DIR} && ls | grep -v ^runtime | xargs rm -r`);
  await boot(walk, host);
}

async function boot(walk: Walk, host: ClusterHost): Promise<void> {
  walk.note(`# ${host.name} boots with ${walk.model.addressOf(host)}`);
  await host.sh("ip link set eth0 up");
  await plugIn(walk, host);
  for (const party of walk.model.parties.filter(({ id }) => id === host.name)) {
    party.pid = await serve(walk, host, host.name);
  }
}

/** The manager that leads, or any during an election. */
export async function leaderOf({ model: { managers } }: Walk): Promise<ClusterHost> {
  const statuses = await Promise.all(managers.map(statusOf));
  return managers.find((_, index) => statuses[index].manager?.role === "leader") ?? managers[0];
}

/** Takes a host without Docker out of the cluster, and asserts that nothing stays behind. */
export async function leave(walk: Walk, host: ClusterHost, flags = ""): Promise<void> {
  checkLog(host);
  await walk.agent(host, `leave ${flags}`);
  for (const workload of walk.model.workloads([host])) {
    await host.sh(`kill -KILL ${workload.pid}`);
    walk.model.forget(workload);
  }
  await walk.sh(host, "for name in $(ls /etc/netns); do agent netns rm $name; done");
  const changed = (await traces(host)).symmetricDifference(untouched.get(host) ?? new Set());
  assertNone(`${host.name} is not as it was before its join`, [...changed]);
}

/** All that an agent may leave on a host, in lines that a boot does not change. */
async function traces(host: ClusterHost): Promise<Set<string>> {
  const text = await host.lab.exec(
    "bash",
    "-c",
    `ip -br link | sed 's/[@ ].*//'
    ip route show table all; ip rule; ip -6 rule; ip neigh show nud permanent
    nft -s list ruleset | sed '/^table ${WITNESS_TABLE} /,/^}/d'
    tc qdisc; ip xfrm state; ip xfrm policy
    find /run/netns /etc/netns /run/agent -mindepth 1; grep nsfs /proc/mounts
    grep . /proc/sys/net/ipv[46]/conf/*/{*forwarding,rp_filter,route_localnet,accept_ra,arp_ignore}`,
  );
  // The kernel adds the routes of a link's own IPv6 up to a second after its carrier.
  return new Set(
    text.replaceAll(" linkdown", "").split("\n").filter((line) => !/fe80:|ff00:/.test(line)),
  );
}
