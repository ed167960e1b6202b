/**
 * The sites of the benchmark. A direct path crosses three routers: one of each site, and the internet. A relayed one crosses six.
 *
 * @module
 */
import type { ClusterHost, Workload } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import type { World } from "../../lab/sites/world.ts";
import type { PathEnd } from "../../lab/traffic/udp_pair.ts";
import { cpuTimerOf } from "../agent_process.ts";
import { Echo } from "./echo.ts";
import { type Nebula, NEBULA_PORT } from "./nebula.ts";

/** `cloud` and `edge` are the relays, and one site of the cluster. The others are a site each. */
export const layout = {
  cloud: { nat: "public" },
  edge: { nat: "public" },
  home: { nat: "masquerade" },
  office: { nat: "masquerade" },
  shop: { nat: "random" },
} as const;

/** Name of the encrypted network of all sites, and of its workloads. */
export const NETWORK = "vault";

/** How long to wait for something that must happen. */
export const PATIENCE_MS = 60_000;

/** The workloads on {@linkcode NETWORK}. `home` reaches `office` directly, and `shop` by a relay. */
export interface Scene {
  readonly world: World;
  readonly relays: readonly [ClusterHost, ClusterHost];
  readonly home: Workload;
  readonly office: Workload;
  readonly shop: Workload;
  /** Of these three. */
  readonly arrivals: readonly Arrival[];
}

export async function setUp(world: World): Promise<Scene> {
  const relays = [world.host("cloud1"), world.host("edge1")] as const;
  const [cloud, edge] = relays;
  await world.internet.passEsp(world.site("cloud"), world.site("edge"));
  await world.found();
  await edge.must("join", cloud.address, "--token", (await cloud.createToken()).token);
  await cloud.must("node", "update", edge.name, "--relay");
  await cloud.createNetwork(NETWORK, { encrypted: true, internal: true });
  const arrivals: Arrival[] = [];
  const add = async (name: string, peer: Workload) => {
    const members = [...relays, ...arrivals.map(({ workload }) => workload.host)];
    const arrival = await joinAndAsk(world, members, world.host(name), peer);
    arrivals.push(arrival);
    return arrival.workload;
  };
  const home = await add("home1", await cloud.addWorkload(NETWORK, [NETWORK]));
  const [office, shop] = [await add("office1", home), await add("shop1", home)];
  await edge.addWorkload(NETWORK, [NETWORK]);
  return { world, relays, home, office, shop, arrivals };
}

/** The steps of a new host. */
export interface Arrival {
  readonly workload: Workload;
  /** The time of `agent join`, which starts the agent. */
  readonly joinMs: number;
  /** From the end of the join until the workload is attached. */
  readonly attachMs: number;
  /** From the end of the join until the workload's first reply. */
  readonly firstReplyMs: number;
  /** The CPU time of the agents during `firstReplyMs`. They share one CPU, so the rest of that time is spent waiting. */
  readonly cpuMs: { readonly newcomer: number; readonly leader: number; readonly others: number };
}

/** Joins a host, attaches a workload, and waits for a reply from the peer. */
export async function joinAndAsk(
  world: World,
  members: readonly ClusterHost[],
  host: ClusterHost,
  peer: Workload,
): Promise<Arrival> {
  await host.sh(`ip netns add ${NETWORK}`);
  const beganMs = performance.now();
  await world.join(host);
  const joinedMs = performance.now();
  const workers = members.filter((one) => one !== world.manager);
  const [newcomer, leader, others] = [[host], [world.manager], workers].map(cpuTimerOf);
  const workload = await host.attachWorkload(NETWORK, [NETWORK]);
  const attachMs = performance.now() - joinedMs;
  await firstReply(workload, peer);
  return {
    workload,
    joinMs: joinedMs - beganMs,
    attachMs,
    firstReplyMs: performance.now() - joinedMs,
    cpuMs: { newcomer: newcomer(), leader: leader(), others: others() },
  };
}

export async function firstReply(from: PathEnd, to: PathEnd): Promise<void> {
  using echo = new Echo(from, to);
  if (!await echo.replies(PATIENCE_MS)) throw new Error(`${from.ip} gets no reply from ${to.ip}`);
}

/** Waits until `office` is direct and `shop` is relayed, as a capture shows. Returns the site of the relay on the way there: `shop` may choose the other one. */
export async function settled({ world, home, office, shop }: Scene): Promise<string> {
  await using wire = await world.watch();
  return await waitFor("a direct and a relayed pair", async () => {
    const ways = await world.waysOf([[home, office], [home, shop]], wire);
    const [, relay] = /^direct,by (\w+)(?:, and back by \w+)?$/.exec(ways.join()) ?? [];
    if (relay === undefined) throw new Error(ways.join("; "));
    return relay;
  });
}

/** Starts Nebula on all hosts of the scene, and waits until both pairs talk, the first one directly. */
export async function startNebula(scene: Scene, nebula: Nebula): Promise<void> {
  const { relays, home, office, shop } = scene;
  await nebula.start([...relays, office.host, shop.host, home.host]);
  for (const { host } of [office, shop]) {
    using echo = new Echo(nebula.endOf(home.host), nebula.endOf(host));
    if (!await echo.replies(PATIENCE_MS)) throw new Error(`Nebula does not reach ${host.name}`);
  }
  // It may begin on a relay, and looks for a better way only after many packets.
  await waitFor("Nebula's direct path", async () => {
    if (await nebulaHop(scene, nebula, office.host) === "office") return true;
    await home.host.sh(`ping -q -f -c 1000 -w 10 ${nebula.endOf(office.host).ip}`);
    return false;
  });
}

/** The site to which `home` sends Nebula's packets for this host, as a capture shows. */
export async function nebulaHop(scene: Scene, nebula: Nebula, to: ClusterHost): Promise<string> {
  const { world, home } = scene;
  await using wire = await world.watch();
  await home.host.sh(`ping -c 1 -W 5 -s 1000 ${nebula.endOf(to).ip}`);
  const sent = (await wire.packets()).find(({ from, toPort, datagram }) =>
    world.site("home").owns(from) && toPort === NEBULA_PORT && datagram.length > 1000
  );
  return world.sites.find((site) => site.owns(sent?.to ?? ""))?.name ?? "nowhere";
}
