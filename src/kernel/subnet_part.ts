import { type Cancel, Cidr, type IpFamily, messageOf } from "../base/mod.ts";
import {
  addRoute,
  type Connection,
  decodeNotifications,
  deleteRoute,
  dumpLinks,
  type NftTable,
  type Notification,
  type Request,
  RTNLGRP_IPV4_IFADDR,
  RTNLGRP_IPV4_ROUTE,
  RTNLGRP_IPV6_IFADDR,
  RTNLGRP_IPV6_ROUTE,
  RTNLGRP_LINK,
} from "../lib/netlink/mod.ts";
import type { KnownFault } from "../model/mod.ts";
import { HostTable, type HostTableOptions } from "./filters/host_table.ts";
import { prefixFinder } from "./filters/prefixes.ts";
import {
  dumpRoutesInSubnets,
  guardRoute,
  isGuardRoute,
  leadsSomewhere,
  planSubnetGuard,
  SUBNET_TABLES,
  type SubnetGuard,
  subnetsOfFamily,
  subnetTable,
} from "./filters/subnet_guard.ts";
import { planPassing } from "./host_links/plan_ways.ts";
import { isEndpointRoute } from "./networks/endpoint_routes.ts";
import { hasIpv6 } from "./networks/ipv6.ts";
import type { DesiredSubnets, HostLink } from "./round/desired.ts";
import type { KernelPart, Round } from "./round/kernel_part.ts";

/** What a {@linkcode SubnetPart} works with. */
export interface SubnetPartOptions extends HostTableOptions {
  /** An rtnetlink connection in the host's namespace. */
  readonly connection: Connection;
  /** Each family has a part of its own. */
  readonly family: IpFamily;
}

/** Prefixes by their text. */
type Prefixes = Map<string, Cidr>;

/** For each family: the part's title, the key of its problem, and the notifications that it follows. */
const FAMILIES = {
  4: {
    title: "the guard of the networks' subnets",
    problem: "routes of subnets",
    groups: [RTNLGRP_IPV4_ROUTE, RTNLGRP_IPV4_IFADDR, RTNLGRP_LINK],
  },
  6: {
    title: "the guard of the networks' IPv6 prefixes",
    problem: "routes of IPv6 prefixes",
    groups: [RTNLGRP_IPV6_ROUTE, RTNLGRP_IPV6_IFADDR, RTNLGRP_LINK],
  },
} as const;

/** Keeps the routes of `filters/subnet_guard.ts` right. They stay when the agent ends. */
export class SubnetPart implements KernelPart {
  /** The part that keeps the table. It closes what this part has found, so it comes after it. */
  readonly table: HostTable;
  readonly #options: SubnetPartOptions;
  #cancelWatch: Cancel | null = null;
  #isStale = true;
  /** The desired subnets at the last reading, as text; null: it has failed. */
  #readFor: string | null = null;
  #isRepair = false;
  #isInSubnets: (prefix: Cidr) => boolean = () => false;
  #guard: SubnetGuard | null = null;
  #wantedTable: NftTable | null = null;
  #wanted: Prefixes = new Map();
  #installed: Prefixes = new Map();

  constructor(options: SubnetPartOptions) {
    this.#options = options;
    const { family } = options;
    this.table = new HostTable(
      {
        table: SUBNET_TABLES[family],
        title: FAMILIES[family].title,
        build: () => this.#wantedTable,
        guards: () => false,
      },
      options,
    );
  }

  /** What the last reading has found; null: it has failed. */
  get guard(): SubnetGuard | null {
    return this.#guard;
  }

  get hasWork(): boolean {
    return this.#isStale;
  }

  readAgain(): void {
    this.#isStale = true;
  }

  async look({ desired, problems }: Round): Promise<void> {
    const { family } = this.#options;
    const subnets = subnetsOfFamily(desired.subnets, family);
    const hostLinks = linksOfFamily(desired.hostLinks ?? [], family);
    const text = JSON.stringify([
      subnets,
      hostLinks.map(({ name, lans, pods }) => [name, lans, pods]),
    ]);
    this.#isRepair = text === this.#readFor;
    if (this.#isRepair && !this.#isStale) return;
    // Reset before the routes are read, so that no later change is missed.
    this.#isStale = false;
    this.#readFor = null;
    const failures: string[] = [];
    try {
      await this.#read(subnets, hostLinks);
      this.#readFor = text;
    } catch (error) {
      this.#guard = null;
      failures.push(messageOf(error));
    }
    problems.set(FAMILIES[family].problem, FAMILIES[family].title, failures);
  }

  plan(): Promise<readonly string[]> {
    return Promise.resolve(without(this.#wanted, this.#installed).map(close).map(format));
  }

  async apply(round: Round): Promise<void> {
    const missing = without(this.#wanted, this.#installed);
    for (const prefix of await this.#change(round, missing, close)) {
      this.#installed.set(`${prefix}`, prefix);
    }
  }

  planSweep(): readonly string[] {
    return without(this.#installed, this.#wanted).map(open).map(format);
  }

  async sweep(round: Round): Promise<void> {
    const surplus = without(this.#installed, this.#wanted);
    for (const prefix of await this.#change(round, surplus, open)) {
      this.#installed.delete(`${prefix}`);
    }
  }

  faults(): readonly KnownFault[] {
    return (this.#guard?.overlaps ?? []).map((prefix) => ({
      code: "route-overlaps",
      subject: `${prefix}`,
      arguments: {},
    }));
  }

  close(): void {
    this.#cancelWatch?.();
    this.#cancelWatch = null;
  }

  async #read(desired: DesiredSubnets, hostLinks: readonly HostLink[]): Promise<void> {
    const { connection, slicer, family, host, namespace } = this.#options;
    // A cluster without IPv6 follows none of its notifications, and a kernel without it has nothing to close.
    const isIdle = family === 6 && (desired.prefixes.length === 0 || !hasIpv6(host, namespace));
    const subnets = isIdle ? { ...desired, prefixes: [] } : desired;
    if (isIdle) this.close();
    else this.#cancelWatch ??= this.#watch();
    this.#isInSubnets = prefixFinder(subnets.prefixes.map((prefix) => Cidr.parse(prefix)));
    const asked = dumpRoutesInSubnets(subnets, family);
    const routes = await connection.dumpInParts(asked, () => slicer.pause());
    const links = routes.every(isGuardRoute) ? [] : connection.dump(dumpLinks());
    const pods = hostLinks.flatMap((link) => link.pods ?? []);
    const guard = this.#guard = planSubnetGuard(
      subnets,
      routes,
      links,
      pods.map(({ prefix }) => prefix),
    );
    const { closed } = guard;
    // A range of Services gets no route: the host looks for one before kube-proxy translates.
    const services = pods.map(({ serviceRange }) => Cidr.parse(serviceRange));
    this.#wanted = byText(closed);
    this.#installed = byText(routes.filter(isGuardRoute).map(({ destination }) => destination));
    this.#wantedTable = subnetTable([...closed, ...services], planPassing(hostLinks, guard));
    this.table.readAgain();
  }

  /** Sends a request for each prefix. @returns those for which it has succeeded */
  async #change(
    round: Round,
    prefixes: readonly Cidr[],
    requestOf: (prefix: Cidr) => Request,
  ): Promise<readonly Cidr[]> {
    const { connection, slicer, family } = this.#options;
    const { title, problem } = FAMILIES[family];
    const requests = prefixes.map(requestOf);
    const errors = requests.length === 0
      ? []
      : await slicer.offThread(() => connection.batchOffThread(requests))
        .catch((error: unknown) => requests.map(() => ({ message: messageOf(error) })));
    const done = prefixes.filter((_, place) => errors[place] === null);
    round.note("host", done.length, this.#isRepair && done.length > 0 ? [title] : []);
    const failures = [...new Set(errors.flatMap((error) => error?.message ?? []))];
    if (failures.length > 0) {
      round.problems.set(problem, title, failures);
      // The next round reads again, and tries again.
      this.#readFor = null;
    }
    return done;
  }

  #watch(): Cancel {
    const { host, namespace, onNews, family } = this.#options;
    const hear = (): void => {
      this.readAgain();
      onNews();
    };
    return host.watch(namespace, FAMILIES[family].groups, {
      onDatagram: (datagram, namespaceId) => {
        if (namespaceId === null && this.#hasNews(datagram)) hear();
      },
      onOverrun: hear,
    });
  }

  #hasNews(datagram: Uint8Array): boolean {
    try {
      return decodeNotifications(datagram).some((one) => this.#isNews(one));
    } catch {
      // A notification that cannot be decoded may be about anything.
      return true;
    }
  }

  #isNews(notification: Notification): boolean {
    // The kernel does not notify of routes that it deletes with their link or their address.
    if (notification.kind !== "route") return (this.#guard?.open.length ?? 0) > 0;
    const { route, change } = notification;
    if (isEndpointRoute(route)) return false;
    if (!isGuardRoute(route)) return leadsSomewhere(route) && this.#isInSubnets(route.destination);
    return this.#wanted.has(`${route.destination}`) !== (change === "set");
  }
}

/** LANs and pods have only IPv4. */
function linksOfFamily(links: readonly HostLink[], family: IpFamily): readonly HostLink[] {
  if (family === 4) return links;
  return links.filter(({ ipv6 }) => ipv6).map((link) => ({ ...link, lans: [], pods: null }));
}

function close(prefix: Cidr): Request {
  return addRoute(guardRoute(prefix));
}

function open(prefix: Cidr): Request {
  return deleteRoute(guardRoute(prefix));
}

function format(request: Request): string {
  return `host: ${request.describe()}`;
}

function byText(prefixes: readonly Cidr[]): Prefixes {
  return new Map(prefixes.map((prefix) => [`${prefix}`, prefix]));
}

function without(these: Prefixes, those: Prefixes): readonly Cidr[] {
  return [...these].filter(([text]) => !those.has(text)).map(([, prefix]) => prefix);
}
