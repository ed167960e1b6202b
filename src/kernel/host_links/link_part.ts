import { type Clock, messageOf } from "../../base/mod.ts";
import {
  addRoute,
  dumpLinks,
  dumpRoutes,
  type Link,
  NetlinkError,
  throwIfRefused,
} from "../../lib/netlink/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import { faultIf } from "../../protocol/mod.ts";
import type { SubnetGuard } from "../filters/subnet_guard.ts";
import {
  FIREWALLD,
  Firewalls,
  formatFirewalldChange,
  forwardingOf,
  HOST_LINK_TABLE,
  type Setting,
} from "../gateway/mod.ts";
import { isHostLink, KeptTables } from "../access/mod.ts";
import {
  formatRouteChanges,
  isEndpointRoute,
  planRouteChanges,
  routeRequests,
} from "../networks/endpoint_routes.ts";
import type { KernelPart, Round } from "../round/kernel_part.ts";
import type { HostLink } from "../round/desired.ts";
import { guardedNames } from "./desired.ts";
import type { FoundHost } from "./found.ts";
import type { HostGuardPart, HostLinkOptions } from "./guard_part.ts";
import { firewalldRemedy, planWishes } from "./plan_firewalls.ts";
import { BRIDGE_NETFILTER, planLinkSettings } from "./plan_settings.ts";
import { COUNTERS } from "./plan_table.ts";
import { planLanWays, planLinkRoutes, planSubnetRoute } from "./plan_ways.ts";

/** One change that is due. */
interface Change {
  readonly line: string;
  readonly apply: () => void | Promise<void>;
}

/** The tables of firewalld, of iptables with ufw and Docker, and of `/etc/nftables.conf`. Others wait for a full check. */
const FIREWALL_TABLES = [
  FIREWALLD,
  ...(["ip", "ip6", "inet"] as const).map((family) => ({ family, name: "filter" })),
];

/** Key of the problem that concerns no single link. */
const PROBLEM = "host links' firewalls";

/** Completes the host's links when they are guarded and attached: settings, routes, and other programs' firewalls. */
export class HostLinkPart implements KernelPart {
  readonly #options: HostLinkOptions;
  readonly #guard: HostGuardPart;
  readonly #firewalls: Firewalls;
  /** Looked at once a second and not at each change: kube-proxy changes them all the time. */
  readonly #foreign: KeptTables;
  #links: readonly HostLink[] = [];
  #faults: readonly KnownFault[] = [];
  /** The alarm that the last round has reported. */
  #alarm: string | null = null;
  /** Interfaces that may still be in other programs' firewalls. */
  #former: readonly string[] = [];

  constructor(guard: HostGuardPart, options: HostLinkOptions & { readonly clock: Clock }) {
    this.#options = options;
    this.#guard = guard;
    this.#foreign = new KeptTables(options.host, options.namespace, FIREWALL_TABLES, () => {});
    this.#firewalls = new Firewalls(options.clock, options.host, {
      table: HOST_LINK_TABLE,
      counters: Object.values(COUNTERS),
      describe: (culprits, { isFirewalld }) => {
        const names = guardedNames(this.#links).join(" and ");
        const remedy = isFirewalld
          ? `run: ${firewalldRemedy(this.#links)}`
          : `let ${culprits} accept what comes from ${names} and what goes there`;
        return `this host's firewall drops connections at its interfaces on networks: ${remedy}`;
      },
    });
  }

  /** No notification tells of a firewall that drops connections. */
  poll(): readonly string[] {
    if (this.#former.length > guardedNames(this.#links).length) this.#guard.readAgain();
    if (!this.#guard.isStanding) return [];
    try {
      const hasDropped = this.#firewalls.count(this.#foreign.connection);
      if (hasDropped || this.#foreign.isStale || this.#firewalls.alarm !== this.#alarm) {
        this.#guard.readAgain();
      }
    } catch (error) {
      // The table was just deleted, and a notification is about to say so.
      if (!(error instanceof NetlinkError)) throw error;
    }
    return [];
  }

  plan({ desired: { hostLinks = [] } }: Round): Promise<readonly string[]> {
    const { found } = this.#guard;
    const changes = found === null ? [] : [
      ...hostLinks.flatMap((link) => this.#planLink(link, found.links, found)),
      ...this.#planFirewalls(hostLinks, found),
    ];
    return Promise.resolve(changes.map(({ line }) => `host: ${line}`));
  }

  async apply(round: Round): Promise<void> {
    const { found } = this.#guard;
    const links = this.#links = round.desired.hostLinks ?? [];
    if (links.length === 0) [this.#faults, this.#alarm] = [[], null];
    if (found === null) return;
    const done: boolean[] = [];
    for (const link of links) {
      const { endpointId, networkId, name } = link;
      // It may have been made since the host was read.
      const present = () => this.#options.connection.dump(dumpLinks());
      const failures = await this.#do(round, () => this.#planLink(link, present(), found));
      const subject = { networkId, endpointId };
      round.problems.set(`host link ${endpointId}`, `the interface ${name}`, failures, subject);
      done.push(failures.length === 0);
    }
    const failures = await this.#do(round, () => this.#planFirewalls(links, found));
    round.problems.set(PROBLEM, "the host's firewall for its interfaces on networks", failures);
    if (failures.length === 0) {
      // What firewalld is still asked about has to be looked at again.
      const names = guardedNames(links);
      this.#former = this.#former.filter((name) =>
        names.includes(name) || this.#firewalls.firewalldFor(name).isBusy
      );
      if (links.length + this.#former.length === 0) this.#guard.noteCleared();
    }
    if (failures.length === 0 && done.every(Boolean)) this.#guard.noteCompleted();
    this.#faults = this.#findFaults(links, this.#options.subnets.guard);
    this.#alarm = links.length === 0 ? null : this.#firewalls.alarm;
    if (links.length === 0) this.#foreign.close();
  }

  faults(): readonly KnownFault[] {
    return [...this.#faults, ...faultIf("firewall-drops", this.#alarm)];
  }

  close(): void {
    this.#foreign.close();
  }

  /** @returns why a change has failed, and none after it was made */
  async #do(round: Round, plan: () => readonly Change[]): Promise<readonly string[]> {
    let line = "";
    try {
      for (const change of plan()) {
        line = `${change.line} failed: `;
        await this.#options.slicer.offThread(async () => await change.apply());
        round.note("host", 1, this.#guard.isRepair ? [change.line] : []);
      }
      return [];
    } catch (error) {
      return [line + messageOf(error)];
    }
  }

  /** Nothing for a link that is missing: its endpoint says why. */
  #planLink(link: HostLink, present: readonly Link[], { opened }: FoundHost): readonly Change[] {
    const { connection, subnets: { guard } } = this.#options;
    const index = present.find((one) => isHostLink(one) && one.up && one.name === link.name)?.index;
    if (index === undefined || guard === null) return [];
    const routes = connection.dump(dumpRoutes({ family: 4, index }));
    const changes = planRouteChanges(
      planLinkRoutes(link, guard),
      routes.filter(isEndpointRoute),
      index,
    );
    const toSubnets = [
      planSubnetRoute(link, routes, index),
      link.ipv6 &&
      planSubnetRoute(link.ipv6, connection.dump(dumpRoutes({ family: 6, index })), index),
    ].flatMap((route) => route ?? []);
    return [
      ...this.#planSettings([
        ...planLinkSettings(link),
        ...opened.map((name): Setting => [forwardingOf(name), "1"]),
      ]),
      ...toSubnets.map((route) => ({
        line: `route add ${route.destination} dev ${link.name}`,
        apply: () => throwIfRefused(connection.batch([addRoute(route)])),
      })),
      ...(changes === null ? [] : [{
        line: `${formatRouteChanges(changes)} dev ${link.name}`,
        apply: () => throwIfRefused(connection.batch(routeRequests(changes, index))),
      }]),
    ];
  }

  /** Settings that the kernel does not have are left out. */
  #planSettings(settings: readonly Setting[]): readonly Change[] {
    const { host, namespace } = this.#options;
    const found = host.readSysctls(namespace, settings.map(([name]) => name));
    return settings.filter(([name, value]) => (found.get(name) ?? value) !== value)
      .map(([name, value]) => ({
        line: `sysctl ${name}=${value}`,
        apply: () => host.writeSysctl(namespace, name, value),
      }));
  }

  #planFirewalls(all: readonly HostLink[], { guarded, waysOut }: FoundHost): readonly Change[] {
    // Without our table, nothing may be opened.
    const links = this.#guard.isStanding ? all : [];
    const names = guardedNames(links);
    const former = this.#former = [...new Set([...this.#former, ...guarded, ...names])];
    if (former.length === 0) return [];
    const rules = this.#foreign.connection;
    this.#foreign.markRead();
    return [
      ...this.#firewalls.look(rules, planWishes(links, former, waysOut)).map((change) => ({
        line: change.requests.map((request) => request.describe()).join(", "),
        apply: () => this.#firewalls.change(rules, change),
      })),
      ...former.flatMap((name) => {
        const firewalld = this.#firewalls.firewalldFor(name);
        const change = firewalld.look(rules, names.includes(name) ? "open" : "close");
        if (change === null) return [];
        return [{
          line: formatFirewalldChange(change, name),
          apply: () => firewalld.start(change),
        }];
      }),
    ];
  }

  #findFaults(links: readonly HostLink[], guard: SubnetGuard | null): readonly KnownFault[] {
    const { host, namespace } = this.#options;
    const unreached = guard === null
      ? []
      : links.flatMap((link) =>
        link.lans.filter((lan) => planLanWays({ ...link, lans: [lan] }, guard.own).length === 0)
      );
    const isUnbridged = links.some(({ pods }) => pods !== null) &&
      host.readSysctls(namespace, [BRIDGE_NETFILTER]).size === 0;
    return [
      ...unreached.map(({ prefix }): KnownFault => (
        { code: "lan-unreachable", subject: prefix, arguments: {} }
      )),
      ...(isUnbridged
        ? [{ code: "no-bridge-netfilter", subject: null, arguments: {} } as const]
        : []),
    ];
  }
}
