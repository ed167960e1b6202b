/**
 * Hosts in several sites, with real NAT routers and an internet between them that drops ESP.
 *
 * ```ts
 * import { withWorldCluster } from "./world.ts";
 *
 * const layout = { cloud: { nat: "one-to-one" }, home: { nat: "masquerade" } } as const;
 * await withWorldCluster(layout, async (world) => {
 *   await world.manager.createNetwork("red");
 *   const a = await world.host("cloud1").addWorkload("a", ["red"]);
 *   const b = await world.host("home1").addWorkload("b", ["red"]);
 *   await world.takesWay(a, b, "direct");
 * });
 * ```
 *
 * @module
 */
import assert from "node:assert/strict";
import type { ClusterHost, Workload } from "../cluster/cluster.ts";
import { waitFor } from "../cluster/wait.ts";
import { TestLab } from "../hosts.ts";
import { UdpPair } from "../traffic/udp_pair.ts";
import { Internet } from "./internet.ts";
import { Site, type SiteOptions } from "./site.ts";
import { Wire, type WirePacket } from "./wire.ts";

/** The sites of a lab, by name. The first host of the first site founds the cluster. */
export type Layout = Readonly<Record<string, SiteOptions>>;

/** The public name of the first manager. */
export const MANAGER_NAME = "manager.example.com";

/** The namespace in which a host has its far address. */
export const FAR = "agent_far";

/** How packets travel between two sites: `by` names the site of a relay. */
export type Way = "direct" | `by ${string}`;

/** Number of datagrams in each direction by which a way is judged. */
const SAMPLE = 5;
/** Their size, by which they are told from the frames of the agents' checks. */
const SAMPLE_BYTES = 528;
/** Maximum size of all headers around such a datagram. */
const HEADER_BYTES = 200;
/** How long such a datagram may be on its way. */
const UNDER_WAY_MS = 500;

/** An internet and its sites. */
export class World {
  readonly lab: TestLab;
  readonly internet: Internet;
  readonly sites: Site[] = [];

  constructor(lab: TestLab, internet: Internet) {
    this.lab = lab;
    this.internet = internet;
  }

  /** The hosts of all sites. */
  get hosts(): readonly ClusterHost[] {
    return this.sites.flatMap(({ hosts }) => hosts);
  }

  /** The first host of the first site. */
  get manager(): ClusterHost {
    const [first] = this.hosts;
    assert(first !== undefined, "there is a host");
    return first;
  }

  /** Adds a site and its hosts, which are not members. `name`: at most 7 letters. */
  async addSite(name: string, options: SiteOptions): Promise<Site> {
    const site = await Site.start(this, name, this.sites.length + 1, options);
    this.sites.push(site);
    for (let left = options.hosts ?? 1; left > 0; left--) await site.addHost();
    return site;
  }

  site(name: string): Site {
    const site = this.sites.find((site) => site.name === name);
    assert(site !== undefined, `there is a site ${name}`);
    return site;
  }

  /** A host by its name, such as `home1`. */
  host(name: string): ClusterHost {
    const host = this.hosts.find((host) => host.name === name);
    assert(host !== undefined, `there is a host ${name}`);
    return host;
  }

  siteOf(host: ClusterHost): Site {
    const site = this.sites.find(({ hosts }) => hosts.includes(host));
    assert(site !== undefined, `${host.name} is in a site`);
    return site;
  }

  /** Founds a cluster on {@linkcode manager}, with {@linkcode MANAGER_NAME} as its public address. */
  async found(...flags: readonly string[]): Promise<void> {
    const { manager } = this;
    const site = this.siteOf(manager);
    const ipv6 = site.ipv6 === undefined ? [] : [site.ipv6At(2)];
    await this.internet.setName(MANAGER_NAME, site.publicAddressOf(manager), ...ipv6);
    await manager.must("init", "--public", MANAGER_NAME, ...flags);
  }

  /**
   * Joins a host as a user would. In the manager's site it names the manager's own address. Elsewhere it names
   * {@linkcode MANAGER_NAME}, and its site only if that has several hosts or no NAT.
   */
  async join(
    host: ClusterHost,
    { role = "worker", flags = [] }: { role?: "worker" | "manager"; flags?: readonly string[] } =
      {},
  ): Promise<void> {
    const { token } = await this.manager.createToken({ role });
    const site = this.siteOf(host);
    const isNear = site === this.siteOf(this.manager);
    const namesSite = !isNear && (site.hosts.length > 1 || site.nat === "public");
    await host.must(
      ...["join", isNear ? this.manager.address : MANAGER_NAME, "--token", token],
      ...(namesSite ? ["--site", site.name] : []),
      ...flags,
    );
  }

  /** Founds a cluster, and joins all other hosts as workers. */
  async form(): Promise<void> {
    await this.found();
    for (const host of this.hosts.slice(1)) await this.join(host);
    await Promise.all(this.hosts.map((host) => host.ready()));
  }

  /** Starts a capture of the internet. End it with `await using`. */
  watch(): Promise<Wire> {
    return Wire.start(this.internet.place);
  }

  /** The ways that these captured packets took from one host to a host of a different site, sorted. */
  async waysIn(packets: readonly WirePacket[], from: ClusterHost, to: ClusterHost): Promise<Way[]> {
    const [source, target] = [await farAddressOf(from), await farAddressOf(to)];
    const siteAt = (address: string) => this.sites.find((site) => site.owns(address));
    const ours = packets.filter(({ esp }) => esp?.from === source && esp.to === target);
    // A relayed packet is seen twice, with the same ciphertext. Its first leg ends at the relay.
    const legs = Map.groupBy(ours, ({ esp }) => `${esp?.spi} ${esp?.sequence}`);
    const ways = [...legs.values()].map(([first, second]): Way =>
      second === undefined ? "direct" : `by ${siteAt(first?.to ?? "")?.name}`
    );
    return [...new Set(ways)].sort();
  }

  /**
   * Sends some datagrams both ways between the workloads of each pair, and tells their way from the capture. If some
   * are lost, or they take different ways, the text says so. A relay in the site of one end looks like `direct`.
   */
  async waysOf(pairs: readonly (readonly [Workload, Workload])[], wire: Wire): Promise<string[]> {
    const mark = await wire.mark();
    const arrived = pairs.map(([one, other]) => {
      using there = new UdpPair(one, other, { textBytes: SAMPLE_BYTES });
      using back = new UdpPair(other, one, { textBytes: SAMPLE_BYTES });
      return there.send(SAMPLE, UNDER_WAY_MS) + back.send(SAMPLE, UNDER_WAY_MS);
    });
    const packets = (await wire.packets(mark)).filter(({ bytes }) =>
      bytes > SAMPLE_BYTES && bytes < SAMPLE_BYTES + HEADER_BYTES
    );
    return await Promise.all(pairs.map(async ([{ host: one }, { host: other }], index) => {
      if (arrived[index] !== 2 * SAMPLE) return `${arrived[index]} of ${2 * SAMPLE} arrive`;
      const there = (await this.waysIn(packets, one, other)).join(" and ") || "unseen";
      const back = (await this.waysIn(packets, other, one)).join(" and ") || "unseen";
      return there === back ? there : `${there}, and back ${back}`;
    }));
  }

  /** Waits until the datagrams of two workloads take this way in both directions, as a capture shows. */
  async takesWay(one: Workload, other: Workload, way: Way, wire?: Wire): Promise<void> {
    await using own = wire === undefined ? await this.watch() : null;
    const seen = wire ?? own;
    assert(seen !== null);
    await waitFor(`${one.host.name} and ${other.host.name} to talk ${way}`, async () => {
      const [found] = await this.waysOf([[one, other]], seen);
      assert(found === way, found);
      return true;
    });
  }
}

const farAddresses = new WeakMap<ClusterHost, string>();

/** The address that a host's kernel has on the carrier. */
export async function farAddressOf(host: ClusterHost): Promise<string> {
  const address = farAddresses.get(host) ??
    /inet ([\d.]+)/.exec(await host.sh(`ip -n ${FAR} -4 -o address show dev carrier0`))?.[1];
  assert(address !== undefined, `${host.name} has a far address`);
  farAddresses.set(host, address);
  return address;
}

/** Runs a test with sites whose hosts are not members yet, and shows their logs when it fails. */
export async function withWorld(
  layout: Layout,
  test: (world: World) => Promise<void>,
): Promise<void> {
  const lab = await TestLab.start({ hostKind: "bare" });
  let world: World | undefined;
  try {
    const ipv6 = Object.values(layout).some((site) => site.ipv6 !== undefined);
    world = new World(lab, await Internet.start(lab, { ipv6 }));
    for (const [name, options] of Object.entries(layout)) await world.addSite(name, options);
    await test(world);
  } catch (error) {
    for (const host of world?.hosts ?? []) {
      console.error(`--- log of ${host.name}\n${host.log(30)}`);
    }
    throw error;
  } finally {
    await lab.close();
    await world?.internet.ended();
    await Promise.all(world?.hosts.map((host) => host.ended()) ?? []);
  }
}

/** Runs a test with a cluster of all hosts of these sites. */
export function withWorldCluster(
  layout: Layout,
  test: (world: World) => Promise<void>,
): Promise<void> {
  return withWorld(layout, async (world) => {
    await world.form();
    await test(world);
  });
}
