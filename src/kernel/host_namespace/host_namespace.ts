/**
 * In each family, the steps have this order:
 *
 * 1. Interfaces that no feature needs stop forwarding.
 * 2. The table changes, and the tables of earlier releases go.
 * 3. Interfaces begin to forward.
 * 4. Other firewalls are opened, and closed for links that are gone.
 */
import { type Clock, type IpFamily, isSameJson, messageOf, shortageOf } from "../../base/mod.ts";
import {
  dumpLinks,
  findNftDifference,
  NetlinkError,
  type NftSetId,
  type NftTable,
  type NftTableId,
  type Notification,
  RT_SCOPE_LINK,
  RTNLGRP_IPV4_IFADDR,
  RTNLGRP_IPV4_ROUTE,
  RTNLGRP_IPV6_IFADDR,
  RTNLGRP_LINK,
} from "../../lib/netlink/mod.ts";
import {
  GATEWAY_LINK,
  HOST,
  isContainerPort,
  KeptNamespace,
  type KeptNamespaceOptions,
  KeptTables,
  type ObservedNamespace,
  observeLinks,
  readElements,
  refusal,
  type Step,
  type StepLog,
  WatchedTables,
} from "../access/mod.ts";
import { BRIDGE_NETFILTER, NO_BRIDGES, planBridges } from "./bridges.ts";
import { FIREWALLD } from "./firewalld.ts";
import { Firewalls, linksOf, type Opener } from "./firewalls.ts";
import { NatAnchors, planAnchor } from "./nat_anchor.ts";
import {
  forwardingOf,
  type ForwardingPlan,
  IP_FORWARD,
  planIpv4Forwarding,
} from "./plan_forwarding.ts";
import { FORWARDING_NAMES, linkSettingNames, planIpv6Forwarding } from "./plan_ipv6_forwarding.ts";
import {
  FORMER_TABLES,
  GUARDED,
  HOST_TABLES,
  LIST_TABLE,
  OPENED,
  planListTable,
  planTable,
} from "./plan_table.ts";
import { FEATURES, type HostFeature, type HostShare, listShares, type Shares } from "./share.ts";
import { type ObservedHost, observeWaysOut, usableLinks } from "./ways_out.ts";

/** The due changes in one family. */
export interface HostPlan {
  /** The first two steps of the order. */
  readonly rules: readonly Step[];
  /** The other two. */
  readonly openings: readonly Step[];
  /** Whether flows may have begun while rules were missing. */
  readonly wereRulesMissing: boolean;
}

/** What is known of one family. */
interface FamilyState {
  shares: Shares;
  /** What was last written or found right. */
  table: NftTable | null;
  /** Its opened interfaces. They outlast `nft flush ruleset` here. */
  opened: readonly string[] | null;
  /** Links that may still be in other programs' firewalls. */
  links: readonly string[];
  /** Why the table could not be made. */
  failure: string | null;
  /** Whether the gateway's rules were missing since its last plan. */
  hasLostRules: boolean;
  polled: readonly string[];
  /** The links that had an address at the last reading, as text. */
  addressed: string;
}

const FAMILIES = [4, 6] as const;

/** The tables of firewalld, of iptables with ufw and Docker, and of `/etc/nftables.conf`. Others wait for a full check. */
const FIREWALL_TABLES = [
  FIREWALLD,
  ...(["ip", "ip6", "inet"] as const).map((family) => ({ family, name: "filter" })),
];

const NO_PLAN: HostPlan = { rules: [], openings: [], wereRulesMissing: false };

/** Keeps the host's table, its forwarding and the openings in other firewalls as the shares want them. */
export class HostNamespace {
  readonly #kept: KeptNamespace;
  readonly #tables: KeptTables;
  /** Looked at once a second and not at each change: kube-proxy changes them all the time. */
  readonly #foreign: WatchedTables;
  #hasForeignNews = true;
  readonly #firewalls: Firewalls;
  readonly #anchors: NatAnchors;
  readonly #states = { 4: initialState(), 6: initialState() };
  /** Counts the changes of shares. */
  #version = 0;
  /** The alarms at the last poll. */
  #alarms: readonly string[] = [];
  /** As they were when the host last had containers. */
  #bridges = NO_BRIDGES;

  /** Writes nothing before each feature has made its offer. */
  constructor(options: KeptNamespaceOptions & { readonly clock: Clock }) {
    const { host, namespace, clock, onNews } = options;
    const groups = [RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV6_IFADDR, RTNLGRP_IPV4_ROUTE, RTNLGRP_LINK];
    const own = FAMILIES.flatMap((family) => [HOST_TABLES[family], ...FORMER_TABLES[family]]);
    this.#kept = new KeptNamespace(options, { groups, isNews });
    this.#tables = new KeptTables(own, {
      host,
      namespace,
      foreign: [FIREWALLD],
      onNews: () => {
        this.#kept.readAgain();
        onNews();
      },
    });
    this.#foreign = new WatchedTables(host, namespace, FIREWALL_TABLES, () => {
      this.#hasForeignNews = true;
    });
    this.#firewalls = new Firewalls(clock, host);
    this.#anchors = new NatAnchors(host, namespace);
  }

  /** Whether something may have been changed. */
  get hasWork(): boolean {
    return this.#kept.isStale;
  }

  /** For each feature whose connections a different program has dropped within the last minute: which, and what to do. */
  get alarms(): readonly string[] {
    const openers = FAMILIES.flatMap((family) => this.#openers(family));
    return FEATURES.flatMap((feature) =>
      openers.filter((one) => one.feature === feature && one.share !== null)
        .flatMap((one) => this.#firewalls.alarmOf(one) ?? []).slice(0, 1)
    );
  }

  /** The bridges on which containers reach each other, because the kernel shows the table no frames. */
  get unfilteredBridges(): readonly string[] {
    return this.#states[4].shares.containers ? this.#bridges.unfiltered : [];
  }

  /** Sets a share. Null: the feature needs nothing. Undefined: that is not known, so the table has to stay as it is. */
  offer(feature: HostFeature, family: IpFamily, share: HostShare | null | undefined): void {
    const state = this.#states[family];
    if (isSameJson(state.shares[feature], share)) return;
    state.shares = { ...state.shares, [feature]: share };
    this.#version++;
  }

  /** Why the kernel does not have the table; null when it has. */
  failureOf(family: IpFamily): string | null {
    return this.#states[family].failure;
  }

  /** Whether the gateway's rules were missing since the last plan of {@linkcode planGateway} was done. */
  get hasLostGatewayRules(): boolean {
    return FAMILIES.some((family) => this.#states[family].hasLostRules);
  }

  /** The host's links that had an address at the last reading, as text. What follows from a change of them is no repair. */
  get addressed(): string {
    return FAMILIES.map((family) => this.#states[family].addressed).join(";");
  }

  /** Whether the kernel's table has this set. @throws when the host lacks memory or descriptors */
  hasSet(family: IpFamily, set: NftSetId): boolean {
    try {
      return this.#read(HOST_TABLES[family], set) !== null;
    } catch (error) {
      if (shortageOf(error) !== null) throw error;
      // A kernel without netfilter has no table.
      return false;
    }
  }

  /** Has everything read again. */
  readAgain(): void {
    this.#kept.readAgain();
    this.#tables.readAgain();
  }

  /** Looks at what the kernel does not notify of: settings, and dropped connections. */
  poll(): void {
    this.#kept.poll();
    const openers = FAMILIES.flatMap((family) => this.#openers(family));
    let isNews = openers.some(({ share, links }) => links.length > linksOf(share).length) ||
      !!this.#states[4].shares.interfaces && this.#hasForeignNews;
    try {
      for (const one of openers) {
        isNews = this.#firewalls.count(this.#tables.connection, one) || isNews;
      }
    } catch (error) {
      // The table was just deleted, and a notification is about to say so.
      if (!(error instanceof NetlinkError)) throw error;
    }
    const { alarms } = this;
    if (isNews || !isSameJson(alarms, this.#alarms)) this.#kept.readAgain();
    this.#alarms = alarms;
  }

  /** What {@linkcode keep} would do. */
  preview(): readonly Step[] {
    return FAMILIES.map((family) => this.#planOrRefuse(family))
      .flatMap(({ rules, openings }) => [...rules, ...openings]);
  }

  /** Makes the kernel as the shares want it. Does nothing when all is right. @returns why something has failed */
  async keep(log: StepLog): Promise<readonly string[]> {
    const aim = `${this.#version}`;
    if (this.#kept.isRightFor(aim)) return [];
    this.#kept.begin(aim);
    const shares = FAMILIES.flatMap((family) => listShares(this.#states[family].shares));
    const { containers } = this.#states[4].shares;
    if (containers || shares.some(({ forwarding }) => forwarding)) this.#kept.watch();
    else this.#kept.close();
    const failures = new Set<string | null>();
    for (const family of FAMILIES) {
      const state = this.#states[family];
      const { rules, openings, wereRulesMissing } = this.#planOrRefuse(family);
      state.hasLostRules ||= wereRulesMissing && !!state.shares.gateway;
      state.failure = await this.#kept.apply(rules, log);
      const next = state.failure === null ? openings : this.#planRetreat(family);
      failures.add(state.failure).add(await this.#kept.apply(next, log));
    }
    if (!this.#states[4].shares.interfaces) this.#foreign.close();
    const polled = FAMILIES.flatMap((family) => this.#states[family].polled);
    this.#kept.complete([
      ...polled,
      ...this.unfilteredBridges.length > 0 ? [BRIDGE_NETFILTER] : [],
    ]);
    return [...failures].filter((failure) => failure !== null);
  }

  /**
   * The steps after which the gateway has this share. The gateway does them among its own: the host must lead nothing to it
   * before it is ready.
   *
   * @param links the host's links and addresses, just read
   */
  planGateway(family: IpFamily, share: HostShare | null, links: ObservedNamespace): HostPlan {
    const state = this.#states[family];
    const plan = this.#plan(family, { ...state.shares, gateway: share }, links);
    const adopt = remember(() => {
      if (!state.shares.gateway !== !share) this.#kept.readAgain();
      state.shares = { ...state.shares, gateway: share };
      state.hasLostRules = false;
    });
    const wereRulesMissing = plan.wereRulesMissing || state.hasLostRules;
    return { ...plan, rules: [...plan.rules, adopt], wereRulesMissing };
  }

  /** Stops watching. The kernel goes on. */
  close(): void {
    for (const one of [this.#kept, this.#tables, this.#foreign, this.#anchors]) one.close();
  }

  #planOrRefuse(family: IpFamily): HostPlan {
    const { shares } = this.#states[family];
    try {
      const bridges = family === 4 && shares.containers ? this.#planBridges(shares.containers) : [];
      const plan = this.#plan(family, shares, null);
      return { ...plan, openings: [...plan.openings, ...bridges] };
    } catch (error) {
      // A kernel without nf_tables has no table, and this host needs none.
      if (listShares(shares).length === 0) return NO_PLAN;
      return { ...NO_PLAN, rules: [refusal(HOST, messageOf(error))] };
    }
  }

  /** @param ofGateway the links that the gateway has read; null: this is no plan of the gateway */
  #plan(family: IpFamily, shares: Shares, ofGateway: ObservedNamespace | null): HostPlan {
    const state = this.#states[family];
    const unknown = FEATURES.find((feature) => shares[feature] === undefined);
    if (unknown) throw new Error(`the rules for the host's ${unknown} are not known`);
    const all = listShares(shares);
    const sets = [HOST_TABLES[family], ...family === 4 ? [LIST_TABLE] : []]
      .map((table) => this.#read(table, OPENED)).filter((names) => names !== null);
    const known = sets.length === 0 ? state.opened : [...new Set(sets.flat())];
    const listed = family === 4 ? this.#read(LIST_TABLE, GUARDED) ?? [] : [];
    state.links = [...new Set([...state.links, ...listed])];
    const links = [
      ...new Set([...state.links, ...all.flatMap(linksOf), ...ofGateway ? [GATEWAY_LINK] : []]),
    ];
    if (links.length === 0 && !known?.length && !shares.devices) {
      state.polled = [];
      return this.#planTables(family, shares, null, state.table);
    }
    const host = this.#observe(family, ofGateway);
    const forwarding = (family === 4 ? planIpv4Forwarding : planIpv6Forwarding)(host, known, all);
    const tables = this.#planTables(family, shares, forwarding, ofGateway ? null : state.table);
    const wanted = all.flatMap(linksOf);
    const openings = [
      remember(() => state.links = links),
      ...forwarding.start,
      ...this.#planFirewalls(this.#openers(family, shares, links), host),
      // What firewalld is still asked about has to be looked at again.
      remember(() => {
        state.links = links.filter((link) => wanted.includes(link) || this.#firewalls.isBusy(link));
        state.polled = wanted.length === 0 ? [] : forwarding.polled;
      }),
    ];
    return { ...tables, openings };
  }

  /** @param expected what the kernel should have now; null: the table of these shares */
  #planTables(
    family: IpFamily,
    shares: Shares,
    forwarding: ForwardingPlan | null,
    expected: NftTable | null,
  ): HostPlan {
    const tables = this.#tables;
    const table = planTable(
      family,
      shares,
      forwarding?.opened ?? [],
      this.#bridges.lans,
      forwarding?.exempt,
    );
    const list = family === 4 ? planListTable(shares) : null;
    const wanted = [table, list].filter((one) => one !== null);
    const among = [HOST_TABLES[family], ...FORMER_TABLES[family]];
    const lines = tables.planAtOnce(wanted, among).map((request) => request.describe());
    const run = async (): Promise<void> => void await tables.set(wanted, among);
    const done = remember(() => {
      const state = this.#states[family];
      state.table = table;
      state.opened = forwarding?.opened ?? state.opened;
    });
    return {
      rules: [
        ...forwarding?.stop ?? [],
        ...lines.length === 0 ? [] : [{ where: HOST, lines, run }],
        done,
        ...this.#anchors.plan(family, planAnchor(table, shares)),
      ],
      openings: [],
      wereRulesMissing: table !== null && lines.length > 0 &&
        findNftDifference(tables.connection, expected ?? table) !== null,
    };
  }

  #planFirewalls(openers: readonly Opener[], host: ObservedHost): readonly Step[] {
    const isWatched = !!this.#states[4].shares.interfaces;
    const { connection } = isWatched ? this.#foreign : this.#tables;
    if (openers.some(({ feature }) => feature === "interfaces")) this.#hasForeignNews = false;
    return openers.flatMap((opener) => this.#firewalls.plan(connection, opener, host));
  }

  /** Without the table, nothing stays open for the host's interfaces: the bridge of pods is not ours to delete. */
  #planRetreat(family: IpFamily): readonly Step[] {
    const openers = this.#openers(family, {}).filter(({ feature }) => feature === "interfaces");
    try {
      return openers.length === 0 ? [] : this.#planFirewalls(openers, this.#observe(family, null));
    } catch (error) {
      return [refusal(HOST, messageOf(error))];
    }
  }

  #openers(
    family: IpFamily,
    shares: Shares = this.#states[family].shares,
    all: readonly string[] = this.#states[family].links,
  ): readonly Opener[] {
    const byFeature = Map.groupBy(
      all,
      (link): HostFeature => link === GATEWAY_LINK ? "gateway" : "interfaces",
    );
    if (shares.devices) byFeature.set("devices", []);
    return [...byFeature].map(([feature, links]) => (
      { family, feature, links, share: shares[feature] ?? null }
    ));
  }

  #observe(family: IpFamily, links: ObservedNamespace | null): ObservedHost {
    const { connection } = this.#kept.open();
    const host = observeWaysOut(connection, family, links ?? observeLinks(connection, family));
    const addressed = [...usableLinks(host).map(({ name }) => name), ...host.waysOut].join();
    if (addressed !== this.#states[family].addressed) this.#kept.excuse();
    this.#states[family].addressed = addressed;
    const names = [...host.links.values()].map(({ name }) => name);
    const common = this.#kept.readSettings(family === 4 ? [IP_FORWARD] : FORWARDING_NAMES);
    const ofLinks = this.#kept.readSettings(
      family === 4
        ? names.map(forwardingOf)
        : names.flatMap((one) => linkSettingNames(common, one)),
    );
    return { ...host, settings: new Map([...common, ...ofLinks]) };
  }

  #planBridges({ filteredBridges = [] }: HostShare): readonly Step[] {
    const links = this.#kept.open().connection.dump(dumpLinks());
    const found = planBridges(links, filteredBridges, this.#kept.readSettings([BRIDGE_NETFILTER]));
    if (found.steps.length > 0 || !isSameJson(found.lans, this.#bridges.lans)) this.#kept.excuse();
    this.#bridges = found;
    return found.steps;
  }

  /** The names in a set of interfaces; null when there is no such set. */
  #read(table: NftTableId, set: NftSetId): readonly string[] | null {
    return readElements(this.#tables.connection, table, set)?.map(([name]) => `${name}`) ?? null;
  }
}

function initialState(): FamilyState {
  const nothing = { table: null, opened: null, failure: null };
  // Only a device host makes an offer for devices.
  const shares = { devices: null };
  return { ...nothing, shares, links: [], hasLostRules: false, polled: [], addressed: "" };
}

/** A step that changes nothing in the kernel. It notes that the steps before it were done. */
function remember(note: () => unknown): Step {
  return { where: HOST, lines: [], isOnThread: true, run: () => void note() };
}

/** Each pod brings a link, and a router's routes change all the time. Neither is news. */
function isNews(notification: Notification): boolean {
  if (notification.kind === "address") return notification.address.scope === 0;
  if (notification.kind === "bridge-port") return !isContainerPort(notification.link);
  if (notification.kind !== "route") return false;
  const { route, change } = notification;
  return route.destination.prefixLength === 0 ||
    change === "removed" && route.scope === RT_SCOPE_LINK;
}
