import { Cidr, type IpFamily, messageOf } from "../../base/mod.ts";
import {
  addRoute,
  deleteRoute,
  dumpAddresses,
  dumpLinks,
  type NewRoute,
  type NftTable,
  type Notification,
  replaceRoute,
  type Request,
  RTNLGRP_IPV4_IFADDR,
  RTNLGRP_IPV4_ROUTE,
  RTNLGRP_IPV6_IFADDR,
  RTNLGRP_IPV6_ROUTE,
  RTNLGRP_LINK,
} from "../../lib/netlink/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import {
  batch,
  formatStep,
  hasIpv6,
  HOST,
  KeptNamespace,
  type KeptNamespaceOptions,
  type Step,
} from "../access/mod.ts";
import {
  dumpRoutesInSubnets,
  guardedFinder,
  guardRoute,
  guardRoutes,
  HostTable,
  type HostTableOptions,
  isDefaultRoute,
  isGuardRoute,
  leadsSomewhere,
  planSubnetGuard,
  SUBNET_TABLES,
  type SubnetGuard,
  subnetsOfFamily,
  subnetTable,
} from "../filters/mod.ts";
import { planPassing } from "../host_interfaces/mod.ts";
import { isEndpointRoute } from "../networks/mod.ts";
import type { DesiredInterface, DesiredSubnets, KernelPart, Round } from "../round/mod.ts";

/** What a {@linkcode SubnetPart} works with. */
export interface SubnetPartOptions extends HostTableOptions, KeptNamespaceOptions {
  /** Each family has a part of its own. */
  readonly family: IpFamily;
}

/** For each family: the part's title, the key of its problem, and the notifications that it follows. */
const FAMILIES = {
  4: {
    title: "the guard for the networks' subnets",
    problem: "routes of subnets",
    groups: [RTNLGRP_IPV4_ROUTE, RTNLGRP_IPV4_IFADDR, RTNLGRP_LINK],
  },
  6: {
    title: "the guard for the networks' IPv6 prefixes",
    problem: "routes of IPv6 prefixes",
    groups: [RTNLGRP_IPV6_ROUTE, RTNLGRP_IPV6_IFADDR, RTNLGRP_LINK],
  },
} as const;

/** Keeps the routes of `filters/subnet_guard.ts` right. They stay when the agent ends. */
export class SubnetPart implements KernelPart {
  /** The part that keeps the table. It closes what this part has found, so it comes after it. */
  readonly table: HostTable;
  readonly #options: SubnetPartOptions;
  readonly #kept: KeptNamespace;
  #isInSubnets: (prefix: Cidr) => boolean = () => false;
  #usesDefaultRoutes = false;
  #guard: SubnetGuard | null = null;
  #wantedTable: NftTable | null = null;
  /** The prefixes of the routes that close them, as text. */
  #wanted: ReadonlySet<string> = new Set();
  /** See {@linkcode hide}. */
  readonly #hidden = new Set<Cidr>();
  #due: Record<"apply" | "sweep", readonly Step[]> = { apply: [], sweep: [] };

  constructor(options: SubnetPartOptions) {
    this.#options = options;
    const { family } = options;
    const { groups } = FAMILIES[family];
    this.#kept = new KeptNamespace(options, { groups, isNews: (one) => this.#isNews(one) });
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
    return this.#kept.isStale;
  }

  readAgain(): void {
    this.#kept.readAgain();
  }

  /** From the next round until the result is called, Docker's search for overlaps does not see the routes that close this prefix. */
  hide(prefix: Cidr): () => void {
    this.#hidden.add(prefix);
    this.readAgain();
    return () => {
      this.#hidden.delete(prefix);
      this.readAgain();
    };
  }

  async look({ desired, problems }: Round): Promise<void> {
    const { family } = this.#options;
    const subnets = subnetsOfFamily(desired.subnets, family);
    const hostInterfaces = linksOfFamily(desired.hostInterfaces ?? [], family);
    const aim = JSON.stringify([
      subnets,
      [...this.#hidden].map(String),
      hostInterfaces.map(({ name, lans, pods }) => [name, lans, pods]),
    ]);
    if (this.#kept.isRightFor(aim)) return;
    this.#kept.begin(aim);
    this.#due = { apply: [], sweep: [] };
    const failures: string[] = [];
    try {
      await this.#read(subnets, hostInterfaces);
      this.#kept.complete();
    } catch (error) {
      this.#guard = null;
      failures.push(messageOf(error));
    }
    problems.set(FAMILIES[family].problem, FAMILIES[family].title, failures);
  }

  plan(): Promise<readonly string[]> {
    return Promise.resolve(this.#due.apply.flatMap(formatStep));
  }

  apply(round: Round): Promise<void> {
    return this.#run("apply", round);
  }

  planSweep(): readonly string[] {
    return this.#due.sweep.flatMap(formatStep);
  }

  sweep(round: Round): Promise<void> {
    return this.#run("sweep", round);
  }

  faults(): readonly KnownFault[] {
    return (this.#guard?.overlaps ?? []).map((prefix) => ({
      code: "route-overlaps",
      subject: `${prefix}`,
      arguments: {},
    }));
  }

  close(): void {
    this.#kept.close();
  }

  async #read(desired: DesiredSubnets, hostInterfaces: readonly DesiredInterface[]): Promise<void> {
    const { connection, slicer, family, host } = this.#options;
    // A cluster without IPv6 follows none of its notifications, and a kernel without it has nothing to close.
    const isIdle = family === 6 && (desired.prefixes.length === 0 || !hasIpv6(host));
    const subnets = isIdle ? { ...desired, prefixes: [] } : desired;
    if (isIdle) this.close();
    else this.#kept.watch();
    this.#isInSubnets = guardedFinder(subnets);
    this.#usesDefaultRoutes = subnets.withSource !== undefined;
    const asked = dumpRoutesInSubnets(subnets, family);
    const routes = await connection.dumpInParts(asked, () => slicer.pause());
    const hasOwn = !routes.every(isGuardRoute);
    const links = hasOwn ? connection.dump(dumpLinks()) : [];
    const addresses = hasOwn ? connection.dump(dumpAddresses({ family })) : [];
    const pods = hostInterfaces.flatMap((link) => link.pods ?? []);
    const guard = this.#guard = planSubnetGuard(
      subnets,
      routes,
      links,
      pods.map(({ prefix }) => prefix),
    );
    const { closed } = guard;
    // A range of Services gets no route: the host looks for one before kube-proxy translates.
    const services = pods.map(({ serviceRange }) => Cidr.parse(serviceRange));
    const isShown = ({ destination }: NewRoute): boolean =>
      ![...this.#hidden].some((one) => one.overlaps(destination));
    const wanted = guardRoutes(guard, subnets, addresses)
      .map((route) => isShown(route) ? route : { ...route, hasLinkScope: false });
    const ours = new Map(routes.filter(isGuardRoute).map((one) => [`${one.destination}`, one]));
    this.#wanted = new Set(wanted.map(({ destination }) => `${destination}`));
    this.#due = {
      apply: stepsFor(wanted.flatMap((route) => {
        const found = ours.get(`${route.destination}`);
        if (found === undefined) return addRoute(route);
        return family === 6 || (found.scope !== 0) === route.hasLinkScope
          ? []
          : replaceRoute(route);
      })),
      sweep: stepsFor(
        [...ours].filter(([prefix]) => !this.#wanted.has(prefix))
          .map(([, { destination }]) => deleteRoute(guardRoute(destination))),
      ),
    };
    this.#wantedTable = subnetTable([...closed, ...services], planPassing(hostInterfaces, guard));
    this.table.readAgain();
  }

  async #run(phase: "apply" | "sweep", round: Round): Promise<void> {
    const { title, problem } = FAMILIES[this.#options.family];
    const failure = await this.#kept.apply(this.#due[phase], round);
    this.#due[phase] = [];
    if (failure !== null) round.problems.set(problem, title, [failure]);
  }

  #isNews(notification: Notification): boolean {
    // The kernel does not notify of routes that it deletes with their link or their address.
    if (notification.kind !== "route") return (this.#guard?.open.length ?? 0) > 0;
    const { route, change } = notification;
    if (isEndpointRoute(route)) return false;
    if (isDefaultRoute(route)) return this.#usesDefaultRoutes;
    if (!isGuardRoute(route)) return leadsSomewhere(route) && this.#isInSubnets(route.destination);
    return this.#wanted.has(`${route.destination}`) !== (change === "set");
  }
}

/** LANs and pods have only IPv4. */
function linksOfFamily(
  links: readonly DesiredInterface[],
  family: IpFamily,
): readonly DesiredInterface[] {
  if (family === 4) return links;
  return links.filter(({ ipv6 }) => ipv6).map((link) => ({ ...link, lans: [], pods: null }));
}

/** One step for all of them. There may be thousands. */
function stepsFor(requests: readonly Request[]): readonly Step[] {
  return requests.length === 0 ? [] : [batch(HOST, requests)];
}
