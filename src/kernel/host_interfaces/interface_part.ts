import { messageOf } from "../../base/mod.ts";
import {
  addRoute,
  deleteLink,
  dumpLinks,
  dumpRoutes,
  findLinkAt,
  type Link,
  type Notification,
  RT_SCOPE_LINK,
  RTNLGRP_IPV4_IFADDR,
  RTNLGRP_IPV4_ROUTE,
  RTNLGRP_LINK,
} from "../../lib/netlink/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import {
  applySteps,
  batch,
  deletion,
  formatStep,
  HOST,
  isHostInterface,
  KeptNamespace,
  type KeptNamespaceOptions,
  planPresentSettings,
  type Step,
} from "../access/mod.ts";
import {
  ARP_TABLE,
  HostTable,
  type HostTableOptions,
  planArpTable,
  type SubnetGuard,
} from "../filters/mod.ts";
import { BRIDGE_NETFILTER, type HostNamespace } from "../host_namespace/mod.ts";
import {
  formatRouteChanges,
  isEndpointRoute,
  planRouteChanges,
  routeRequests,
} from "../networks/mod.ts";
import type {
  Desired,
  DesiredEndpoint,
  DesiredInterface,
  HostLan,
  KernelPart,
  Round,
} from "../round/mod.ts";
import {
  fixedSourcesOf,
  readOwnAddresses,
  staleSourceFinder,
  withMissingSources,
} from "./fixed_sources.ts";
import { endFlows } from "./mapped_flows.ts";
import { planIpv6Share } from "./plan_ipv6_share.ts";
import { staleFlowFinder } from "./plan_mapping.ts";
import { planLinkSettings } from "./plan_settings.ts";
import { planShare } from "./plan_share.ts";
import { planLanWays, planLinkRoutes, planSubnetRoute } from "./plan_ways.ts";
import { findMisroutedSource } from "./source_routing.ts";

/** What a {@linkcode HostInterfacePart} works with. */
export interface HostInterfaceOptions extends HostTableOptions, KeptNamespaceOptions {
  readonly hostNamespace: HostNamespace;
  /** What the host closes, as found in this round; null: that has failed. */
  readonly subnets: { readonly guard: SubnetGuard | null };
  /** The same of IPv6. */
  readonly subnets6: { readonly guard: SubnetGuard | null };
}

const TITLE = "the guard for the host's interfaces";

/** Key of the problem that concerns no single interface. */
const PROBLEM = "host interfaces";

/** The host's own interfaces on networks. It completes them when they are guarded and attached: with settings and routes. */
export class HostInterfacePart implements KernelPart {
  /** The part before the host's table. It deletes the interfaces that the new table would not guard. */
  readonly beforeTable: KernelPart = {
    plan: () => Promise.resolve(this.#surplus.flatMap(formatStep)),
    apply: (round) => this.#deleteSurplus(round),
  };
  /** The part after that table. If the kernel has refused it, the other interfaces go, too. */
  readonly afterTable: KernelPart = { apply: (round) => this.#deleteUnguarded(round) };
  /** The part that keeps the table of `filters/plan_arp.ts`. */
  readonly arpTable: HostTable;
  readonly #options: HostInterfaceOptions;
  readonly #kept: KeptNamespace;
  /** Whether this round has read the host. */
  #isDue = false;
  #surplus: readonly Step[] = [];
  #failure: string | null = null;
  /** The desired interfaces as of the last reading, which has marked the sources that the host lacks. */
  #links: readonly DesiredInterface[] = [];
  /** Names of the interfaces that lead to routed LANs. */
  #lanLinks: ReadonlySet<string> = new Set();
  #faults: readonly KnownFault[] = [];
  /** The mapping and the fixed sources to which the host's flows were last compared, as text. */
  #mapping = "";

  constructor(options: HostInterfaceOptions) {
    this.#options = options;
    const groups = [RTNLGRP_LINK, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV4_ROUTE];
    this.#kept = new KeptNamespace(options, {
      groups,
      isNews: (one) => isNews(one, this.#lanLinks),
    });
    this.arpTable = new HostTable({
      table: ARP_TABLE,
      title: "the ARP filter for the host's interfaces",
      build: ({ hostInterfaces: all }) =>
        all === undefined || options.support.lacks("arp") ? null : planArpTable(all),
      guards: () => false,
    }, options);
  }

  get hasWork(): boolean {
    return this.#kept.isStale;
  }

  /** Why the endpoint must not be attached; null when it may. No operator can allow a host's interface without its guard. */
  refusal({ target, ip6 }: DesiredEndpoint): string | null {
    if (target.kind !== "host") return null;
    const { support, hostNamespace } = this.#options;
    if (support.lacks("members") || support.lacks("senders")) {
      return "the host's kernel cannot guard a host interface. Boot a kernel with full nf_tables " +
        "support (Linux 5.10 or newer)";
    }
    const ofIpv4 = hostNamespace.failureOf(4);
    const ofIpv6 = target.hasPods || ip6 !== undefined ? hostNamespace.failureOf(6) : null;
    return this.#failure ?? (ofIpv4 && `the kernel rejected ${TITLE}: ${ofIpv4}`) ??
      (ofIpv6 && `the kernel rejected ${TITLE} for IPv6: ${ofIpv6}`);
  }

  readAgain(): void {
    this.#kept.readAgain();
  }

  poll(): readonly string[] {
    this.#kept.poll();
    return [];
  }

  /** After a failure, the former share stays. */
  look({ desired, problems }: Round): Promise<void> {
    const { hostInterfaces: all = [], gateway: { vxlanPorts } } = desired;
    const { subnets: { guard }, subnets6 } = this.#options;
    const aim = all.length === 0 ? "" : JSON.stringify([
      all,
      vxlanPorts,
      `${guard?.open} ${subnets6.guard?.open}`,
      guard?.own.map(({ prefix, interfaceName }) => `${prefix} ${interfaceName}`),
    ]);
    this.#isDue = !this.#kept.isRightFor(aim);
    this.#surplus = [];
    if (!this.#isDue) return Promise.resolve();
    this.#kept.begin(aim);
    try {
      if (all.length === 0) this.#kept.close();
      else this.#kept.watch();
      const surplus = this.#readLinks().filter((link) =>
        !all.some(({ name }) => name === link.name)
      );
      this.#links = fixedSourcesOf(all).length === 0
        ? all
        : withMissingSources(all, readOwnAddresses(this.#options.connection));
      this.#offer(desired);
      this.#surplus = surplus.map(deleteInterface);
      this.#failure = null;
    } catch (error) {
      this.#failure = messageOf(error);
    }
    problems.set(PROBLEM, TITLE, this.#failure === null ? [] : [this.#failure]);
    return Promise.resolve();
  }

  plan({ desired: { hostInterfaces = [] } }: Round): Promise<readonly string[]> {
    return Promise.resolve(hostInterfaces.flatMap((one) => this.#plan(one)).flatMap(formatStep));
  }

  async apply(round: Round): Promise<void> {
    if (!this.#isDue || this.#failure !== null) return;
    const { hostInterfaces: all = [] } = round.desired;
    let isComplete = true;
    for (const one of all) {
      const { endpointId, networkId, name } = one;
      const failure = await Promise.try(() => this.#kept.apply(this.#plan(one), round)).catch(
        messageOf,
      );
      const [failures, subject] = [failure === null ? [] : [failure], { networkId, endpointId }];
      round.problems.set(
        `host interface ${endpointId}`,
        `the interface ${name}`,
        failures,
        subject,
      );
      isComplete &&= failure === null;
    }
    const failure = await this.#endStaleFlows(all).then(() => null, messageOf);
    round.problems.set(
      "mapped flows",
      "the flows of translated routes",
      failure === null ? [] : [failure],
    );
    if (isComplete && failure === null) {
      this.#kept.complete(all.flatMap(planLinkSettings).map(([name]) => name));
    }
    this.#faults = this.#findFaults(this.#links);
  }

  faults(): readonly KnownFault[] {
    return this.#faults;
  }

  close(): void {
    this.#kept.close();
  }

  #offer({ gateway: { vxlanPorts } }: Desired): void {
    const { hostNamespace, support, subnets: { guard }, subnets6 } = this.#options;
    const links = support.lacks("members") ? [] : this.#links;
    if (links.length > 0 && guard === null) throw new Error("the host's routes cannot be read");
    const share = guard && links.length > 0 ? planShare({ links, guard, vxlanPorts }) : null;
    hostNamespace.offer("interfaces", 4, share);
    hostNamespace.offer(
      "interfaces",
      6,
      planIpv6Share(links, vxlanPorts, subnets6.guard?.open ?? []),
    );
  }

  async #deleteSurplus(round: Round): Promise<void> {
    if (await this.#delete(this.#surplus, round)) return;
    for (const family of [4, 6] as const) {
      this.#options.hostNamespace.offer("interfaces", family, undefined);
    }
  }

  async #deleteUnguarded(round: Round): Promise<void> {
    const refused = round.desired.endpoints.filter((one) => this.refusal(one) !== null);
    if (this.#failure !== null || refused.length === 0) return;
    const links = this.#readLinks().filter(({ name }) =>
      refused.some((one) => one.interfaceName === name)
    );
    await this.#delete(links.map(deleteInterface), round);
    // They are made again when the table is back, and need their routes then.
    this.#kept.forget();
    this.#isDue = false;
  }

  /** @returns whether all are gone */
  async #delete(steps: readonly Step[], round: Round): Promise<boolean> {
    const failure = await applySteps(steps, this.#kept, () => round.note(HOST, 1, []));
    if (failure === null) return true;
    this.#failure = failure;
    this.#kept.forget();
    round.problems.set(PROBLEM, TITLE, [failure]);
    return false;
  }

  #readLinks(): readonly Link[] {
    return this.#options.connection.dump(dumpLinks()).filter(isHostInterface);
  }

  /** Nothing for an interface that is missing: its endpoint says why. */
  #plan(link: DesiredInterface): readonly Step[] {
    const { connection, subnets: { guard } } = this.#options;
    const index = this.#readLinks().find(({ up, name }) => up && name === link.name)?.index;
    if (index === undefined || guard === null) return [];
    const routes = connection.dump(dumpRoutes({ family: 4, index }));
    const routes6 = link.ipv6 ? connection.dump(dumpRoutes({ family: 6, index })) : [];
    const changes = planRouteChanges(
      planLinkRoutes(link, guard),
      [...routes, ...routes6].filter(isEndpointRoute),
      index,
    );
    const toSubnets = [
      planSubnetRoute(link, routes, index),
      link.ipv6 && planSubnetRoute(link.ipv6, routes6, index),
    ].flatMap((route) => route ?? []);
    const wanted = planLinkSettings(link);
    const settings = this.#kept.readSettings(wanted.map(([name]) => name));
    return [
      ...planPresentSettings(HOST, { settings }, wanted),
      ...toSubnets.map((route) => ({
        ...batch(HOST, [addRoute(route)]),
        lines: [`route add ${route.destination} dev ${link.name}`],
      })),
      ...(changes === null ? [] : [{
        ...batch(HOST, routeRequests(changes, index)),
        lines: [`${formatRouteChanges(changes)} dev ${link.name}`],
      }]),
    ];
  }

  /** It takes a dump of all flows, so it runs only at the start and when the mapping or a fixed source has changed. */
  async #endStaleFlows(all: readonly DesiredInterface[]): Promise<void> {
    const { host, slicer, subnets: { guard } } = this.#options;
    const own = guard?.own ?? [];
    const sources = fixedSourcesOf(all);
    const mapping = [
      ...all.flatMap((link) => planLanWays(link, own))
        .flatMap(({ prefix, mapped }) => mapped === undefined ? [] : `${mapped} ${prefix}`),
      ...sources.map(({ prefix, address }) => `${prefix} from ${address}`),
    ].join();
    if (mapping !== "" && mapping !== this.#mapping) {
      const finders = [staleFlowFinder(all, own), staleSourceFinder(sources)];
      await endFlows(host, slicer, (flow) => finders.some((isStale) => isStale(flow)));
    }
    this.#mapping = mapping;
  }

  #findFaults(all: readonly DesiredInterface[]): readonly KnownFault[] {
    const { connection, subnets: { guard } } = this.#options;
    const routes = guard?.own ?? [];
    this.#lanLinks = new Set(
      all.flatMap((link) => planLanWays(link, routes)).map((way) => way.interfaceName),
    );
    // An interface keeps its routes when its cable is pulled. A bridge of containers has no carrier while it is empty.
    const plugged = [...this.#lanLinks].filter((name) => findLinkAt(connection, name)?.lowerUp);
    const own = routes.filter((one) => one.isOfRuntime || plugged.includes(one.interfaceName));
    const unreached = all.flatMap((link) =>
      link.lans.filter((lan) => planLanWays({ ...link, lans: [lan] }, own).length === 0)
    );
    const sources = fixedSourcesOf(all).filter(({ prefix }) =>
      !unreached.some((lan) => lan.prefix === `${prefix}`)
    );
    const links = sources.length === 0 ? [] : connection.dump(dumpLinks());
    const isUnbridged = all.some(({ pods }) => pods !== null) &&
      this.#kept.readSettings([BRIDGE_NETFILTER]).size === 0;
    return [
      ...unreached.map(faultOfUnreached),
      ...sources.flatMap((source) => findMisroutedSource(connection, links, source) ?? []),
      ...(isUnbridged
        ? [{ code: "no-bridge-netfilter", subject: null, arguments: {} } as const]
        : []),
    ];
  }
}

function faultOfUnreached({ prefix, mapped, source, lacksSource }: HostLan): KnownFault {
  if (source !== undefined) {
    const code = lacksSource ? "source-missing" : "source-unrouted";
    return { code, subject: prefix, arguments: { source } };
  }
  return mapped === undefined
    ? { code: "lan-unreachable", subject: prefix, arguments: {} }
    : { code: "mapped-lan-unreachable", subject: mapped, arguments: { to: prefix } };
}

function deleteInterface({ name, index }: Link): Step {
  return { ...deletion(HOST, deleteLink(index)), lines: [`link delete ${name}`] };
}

/** Each pod brings a link, and a router's routes change all the time. Neither is news. */
function isNews(notification: Notification, lanLinks: ReadonlySet<string>): boolean {
  if (notification.kind === "link") {
    return isHostInterface(notification.link) || lanLinks.has(notification.link.name);
  }
  if (notification.kind !== "route") return notification.kind === "address";
  const { route, change } = notification;
  return isEndpointRoute(route) || change === "removed" && route.scope === RT_SCOPE_LINK;
}
