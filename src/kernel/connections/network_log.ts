/** Names what the places have counted for one network, and hands it to the sink. */
import { Cidr, type Clock, type Id, IpAddress, isSameJson } from "../../base/mod.ts";
import { IPPROTO, type NftElement } from "../../lib/netlink/mod.ts";
import type {
  ConnectionEnd,
  ConnectionKind,
  ConnectionSum,
  DefaultAction,
  GapReason,
} from "../../model/mod.ts";
import type { BorderRefusals } from "../border/mod.ts";
import type { DesiredLog } from "../round/mod.ts";
import {
  AddressBook,
  type HolderChanges,
  HolderWatch,
  isEndOf,
  type Prefixes,
} from "./address_book.ts";
import { type AddressKind, hasPorts, NO_COUNTS, type Period, type Tally } from "./counters.ts";
import type { LocalWorkloads } from "./local_workloads.ts";
import type { Holder, LoggedNetwork, NetworkSink } from "./sink.ts";
import type { CountingScope } from "./table.ts";
import { baselineOf, type RefusalBaseline, risesOf, WouldRefuse } from "./verdicts.ts";

export type PlaceKind = CountingScope["place"];

/** All that the next agent needs to read the kernel where this one has stopped. */
interface Cursor {
  /** Earlier periods were not counted for this network. */
  readonly firstPeriod: number;
  /** The last period of each place that the sink has; 0 before the first. A place without a table has no entry. */
  readonly periods: Readonly<Partial<Record<PlaceKind, number>>>;
  /** Null: the rules' counts have not been read yet. */
  readonly refusals: RefusalBaseline | null;
  readonly action: DefaultAction;
  readonly prefixes: Prefixes;
  readonly workloads: LocalWorkloads;
}

/** What a {@linkcode NetworkLog} works with. */
export interface NetworkLogOptions {
  readonly clock: Clock;
  /** The names for which a workload has been given outside addresses, by address. */
  readonly outsideNames: (endpointIds: readonly Id[]) => ReadonlyMap<string, string>;
}

/** A change of a network. Periods that would get wrong names must end before `commit`. */
export interface Update {
  readonly endsOwnPeriods: boolean;
  readonly endsSharedPeriods: boolean;
  commit(): void;
}

/** Maximum number of freed addresses whose last holder is remembered. */
const MAX_FORMER = 256;
const PROTOCOLS: Readonly<Record<number, string>> = {
  [IPPROTO.tcp]: "tcp",
  [IPPROTO.udp]: "udp",
  [IPPROTO.icmp]: "icmp",
  [IPPROTO.icmpv6]: "icmp",
};

/** The log of one network on this host. All its methods are synchronous. */
export class NetworkLog {
  readonly network: LoggedNetwork;
  readonly sink: NetworkSink;
  readonly #options: NetworkLogOptions;
  readonly #watch = new HolderWatch();
  readonly #wouldRefuse = new WouldRefuse();
  #cursor: Cursor;
  #book: AddressBook;
  /** The IPv4 address of each local workload, by `PLACE ADDRESS`. */
  #byAddress: ReadonlyMap<string, string> = new Map();
  /** The last holders of free addresses. They name only the last packets of their own connections. */
  readonly #former = new Map<string, Holder>();
  /** The next holders of the addresses that were given up at an unknown time in the period that is ending. Null: it is free now. */
  #successors: HolderChanges = new Map();
  /** When each address got its holder, if this agent has seen that. By the monotonic clock. */
  readonly #heldSinceMs = new Map<string, number>();
  #isFirstUpdate = true;
  /** The outside names of each workload, during one reading. */
  readonly #outsideNames = new Map<string, ReadonlyMap<string, string>>();

  constructor(
    network: LoggedNetwork,
    sink: NetworkSink,
    firstPeriod: number,
    options: NetworkLogOptions,
  ) {
    this.network = network;
    this.sink = sink;
    this.#options = options;
    // The sink returns what this program has stored during this boot.
    this.#cursor = sink.cursor as Cursor | undefined ?? {
      firstPeriod,
      periods: {},
      refusals: null,
      action: "allow",
      prefixes: { subnet: "0.0.0.0/32", routed: [] },
      workloads: {},
    };
    this.#book = this.#index();
  }

  /** The highest id of a period that it knows. */
  get lastPeriod(): number {
    return Math.max(this.#cursor.firstPeriod, ...Object.values(this.#cursor.periods));
  }

  get action(): DefaultAction {
    return this.#cursor.action;
  }

  /** Whether the rules may have counted refusals before the log began. */
  get lacksBaseline(): boolean {
    return this.#cursor.refusals === null;
  }

  /** Whether a place had a table when it was last looked at, perhaps by an earlier agent. */
  hadTable(place: PlaceKind): boolean {
    return this.#cursor.periods[place] !== undefined;
  }

  noteTable(place: PlaceKind, exists: boolean): void {
    if (this.hadTable(place) === exists) return;
    const { [place]: _, ...others } = this.#cursor.periods;
    this.#store([], [], { periods: exists ? { ...others, [place]: 0 } : others });
  }

  /** Whether one of its workloads has an address in a shared place. */
  uses(place: PlaceKind): boolean {
    return this.#byAddress.keys().some((key) => key.startsWith(place));
  }

  /**
   * Takes at once what is new, and leaves what ends to `commit`.
   *
   * @param wasAway whether the agent has just been stopped or stalled, so that the changes may be old
   */
  update(log: DesiredLog, workloads: LocalWorkloads, wasAway: boolean): Update {
    const { holders } = this.sink;
    const { prefixes, action } = log;
    const changes = [...this.#watch.changesTo(log, holders)]
      .filter(([ip, holder]) => !isSameJson(holders.get(ip) ?? null, holder));
    const ends = new Map(changes.filter(([ip, holder]) => {
      const before = holders.get(ip);
      return before !== undefined && isEndOf(before, holder);
    }));
    this.#setHolders(new Map(changes.filter(([ip]) => !ends.has(ip))));
    const before = this.#cursor.workloads;
    // The address of a local workload is not free for others until this agent has reported its end.
    this.#successors = new Map(
      [...ends].filter(([ip, next]) => wasAway && (next !== null || !(ip in before))),
    );
    // A container's address on Docker's bridge becomes known after its first packets.
    const ending = Object.entries(before).filter(([ip, one]) =>
      ends.has(ip) ||
      !isSameJson(
        one,
        one.addresses.length > 0 ? workloads[ip] : { ...workloads[ip], addresses: [] },
      )
    );
    this.#change({
      ...this.#cursor,
      prefixes,
      workloads: { ...workloads, ...Object.fromEntries(ending) },
    });
    this.#isFirstUpdate = false;
    return {
      endsOwnPeriods: ends.size > 0 || ending.length > 0 || action !== this.#cursor.action,
      endsSharedPeriods: ending.length > 0,
      commit: () => {
        this.#successors = new Map();
        this.#setHolders(ends);
        // A default-allow network has no table of rules, and the next one counts from zero.
        const refusals = action === "allow" ? {} : this.#cursor.refusals;
        this.#change({ ...this.#cursor, action, workloads, refusals });
      },
    };
  }

  /** Logs a period of a place, unless the sink has it already. */
  addPeriod(place: PlaceKind, { id, tallies, isFull }: Period): void {
    const { firstPeriod, periods } = this.#cursor;
    if (id < firstPeriod || id <= (periods[place] ?? 0)) return;
    const sums = tallies.flatMap((tally) => this.#sumOf(place, tally) ?? []);
    this.#outsideNames.clear();
    const lacksPorts = sums.some(({ protocol, port }) =>
      port === undefined && (protocol === "tcp" || protocol === "udp")
    );
    const gaps: GapReason[] = [];
    if (lacksPorts) gaps.push("summarized");
    if (isFull) gaps.push("set-full");
    // Reading an empty period again would do no harm, so it need not be stored.
    if (sums.length + gaps.length === 0) return;
    this.#store(sums, gaps, { periods: { ...periods, [place]: id } });
  }

  addGap(reason: GapReason): void {
    this.#store([], [reason], {});
  }

  /** Logs what the network's rules have refused since the last call. @param elements all that they have counted */
  addRefusals(elements: readonly NftElement[]): void {
    const refusals = baselineOf(elements);
    if (isSameJson(refusals, this.#cursor.refusals)) return;
    this.#store(this.#refused(elements), [], { refusals });
  }

  /** The same for some counts that the rules have just deleted. */
  addForgottenRefusals(elements: readonly NftElement[]): void {
    if (this.#cursor.refusals === null) return;
    const gone = baselineOf(elements);
    const kept = Object.entries(this.#cursor.refusals).filter(([key]) => !(key in gone));
    this.#store(this.#refused(elements), [], { refusals: Object.fromEntries(kept) });
  }

  /** Logs what the border has refused of a workload, if that is on this network. */
  addBorderRefusals({ workload, direction, action, kinds }: BorderRefusals): void {
    const ip = workload.endpoints.find(({ networkId }) => networkId === this.network.id)?.ip;
    if (ip === undefined) return;
    const way = direction === "egress" ? "outbound" : "inbound";
    const sums = kinds.flatMap(({ destination, protocol, port, name, count }) => {
      const service = { protocol, port: port ?? undefined };
      if (action === "count") {
        // The traffic of a service has a replica's address and port.
        const key = workload.isService ? destination : borderKey(way, ip, destination, service);
        if (name === undefined) this.#wouldRefuse.flag(key, count, this.#nowMs);
        return [];
      }
      const kind = this.#borderKind(way, ip, destination, service);
      const asked = { to: { kind: "outside", name }, protocol: undefined } as const;
      return {
        ...kind,
        ...(name !== undefined && asked),
        // The networks of a workload that has ended are no longer known.
        ...(workload.endpoints.length > 1 && { otherNetworks: kind.otherNetworks ?? ["*"] }),
        ...NO_COUNTS,
        verdict: "refused" as const,
        connections: count,
      };
    });
    this.#outsideNames.clear();
    if (sums.length > 0) this.#store(sums, [], {});
  }

  /**
   * Names an entry of a place's connection table. Null: a different place or host counts it, or its workload has gone.
   *
   * @param idleMs how long it has had no packet, at least
   */
  nameOpen(place: PlaceKind, kind: AddressKind, idleMs: number): ConnectionKind | null {
    const named = this.#kindOf(place, kind, true);
    if (named === null) return null;
    const { from, to } = named;
    if (place === "sandbox" && !this.#isDeliveredHere(kind.server)) return null;
    if (place === "balancer" && from.kind !== "outside" && from.ip !== to.ip) return null;
    // A workload that lost its host has closed nothing, and conntrack keeps its entries for days.
    const isStale = ({ kind, ip = "" }: ConnectionEnd): boolean => {
      const address = this.#book.ipv4Of(ip);
      if (kind === "workload" && !this.sink.holders.has(address)) return true;
      return idleMs > this.#nowMs - (this.#heldSinceMs.get(address) ?? -Infinity) + 2_000;
    };
    return isStale(from) || isStale(to) ? null : named;
  }

  /** Ends a series of calls of {@linkcode nameOpen}. */
  forgetOutsideNames(): void {
    this.#outsideNames.clear();
  }

  get #nowMs(): number {
    return this.#options.clock.monotonicMs();
  }

  #isDeliveredHere(server: string): boolean {
    const { workloads } = this.#cursor;
    return this.#book.ipv4Of(server) in workloads ||
      Object.values(workloads).some(({ behind }) =>
        behind.some((prefix) => Cidr.parse(prefix).contains(IpAddress.parse(server)))
      );
  }

  #refused(elements: readonly NftElement[]): readonly ConnectionSum[] {
    const { refusals, action } = this.#cursor;
    return (refusals === null ? [] : risesOf(elements, refusals)).flatMap(([kind, connections]) => {
      if (action === "count") {
        this.#wouldRefuse.flag(innerKey(kind), connections, this.#nowMs);
        return [];
      }
      return { ...this.#innerKind(kind, true), ...NO_COUNTS, verdict: "refused", connections };
    });
  }

  #sumOf(place: PlaceKind, tally: Tally): ConnectionSum | null {
    const { client, server, protocol: _, port: __, ...counts } = tally;
    const kind = this.#kindOf(place, tally, counts.connections > 0);
    if (kind === null) return null;
    const { direction, from, to } = kind;
    const key = place === "sandbox"
      ? innerKey(tally)
      : place === "balancer"
      ? client
      : direction === "inbound"
      ? borderKey(direction, to.ip, client, tally)
      : borderKey("outbound", from.ip, server, tally);
    const verdict = this.#wouldRefuse.verdictOf(key, counts.connections, this.#nowMs);
    return { ...kind, verdict, ...counts };
  }

  /** Null: it belongs to no workload of this network. @param isNew whether connections have begun */
  #kindOf(place: PlaceKind, kind: AddressKind, isNew: boolean): ConnectionKind | null {
    if (place === "sandbox") return this.#innerKind(kind, isNew);
    if (place === "balancer") {
      const inner = this.#innerKind(kind, isNew);
      if (inner.from.kind === "workload") return inner;
      const { otherNetworks } = this.#cursor.workloads[this.#book.ipv4Of(kind.server)] ?? {};
      return { ...inner, direction: "inbound", otherNetworks: unlessEmpty(otherNetworks) };
    }
    const [from, to] = [kind.client, kind.server].map((one) =>
      this.#byAddress.get(`${place} ${one}`)
    );
    if (from === undefined) {
      return to === undefined ? null : this.#borderKind("inbound", to, kind.client, kind);
    }
    const outbound = this.#borderKind("outbound", from, kind.server, kind);
    if (to === undefined) return outbound;
    // One workload has called the published port of another.
    const inbound = this.#borderKind("inbound", to, kind.client, kind);
    const others = new Set([outbound, inbound].flatMap((one) => one.otherNetworks ?? []));
    return { ...outbound, to: inbound.to, otherNetworks: unlessEmpty([...others]) };
  }

  #innerKind({ client, server, protocol, port }: AddressKind, isNew: boolean): ConnectionKind {
    return {
      from: this.#partyAt(client, isNew),
      to: this.#partyAt(server, isNew),
      protocol: PROTOCOLS[protocol] ?? `${protocol}`,
      port,
      verdict: "allowed",
      direction: "internal",
    };
  }

  #borderKind(
    direction: "inbound" | "outbound",
    ip: string,
    outsideIp: string,
    { protocol, port }: Pick<AddressKind, "protocol" | "port">,
  ): ConnectionKind {
    const { endpointIds = [], otherNetworks } = this.#cursor.workloads[ip] ?? {};
    const name = direction === "inbound" ? undefined : this.#outsideNames
      .getOrInsertComputed(ip, () => this.#options.outsideNames(endpointIds)).get(outsideIp);
    const inner = this.#partyAt(ip, false);
    const outer: ConnectionEnd = { kind: "outside", ip: outsideIp, name };
    return {
      from: direction === "inbound" ? outer : inner,
      to: direction === "inbound" ? inner : outer,
      protocol: PROTOCOLS[protocol] ?? `${protocol}`,
      port: hasPorts(protocol) ? port : undefined,
      verdict: "allowed",
      direction,
      otherNetworks: unlessEmpty(otherNetworks),
    };
  }

  /** A new connection at a free address may be that of a holder whose news is late, so it gets no name. */
  #partyAt(ip: string, isNew: boolean): ConnectionEnd {
    const address = this.#book.ipv4Of(ip);
    const holder = this.sink.holders.get(address) ??
      (isNew ? undefined : this.#former.get(address));
    const party = this.#book.partyAt(ip, holder);
    if (!this.#successors.has(address)) return party;
    // Even an address that is free now may have had a further holder, of which this agent has never heard.
    const [next, ...nextAliases] = this.#successors.get(address)?.names ?? [];
    if (next === party.name) return party;
    const aliases = unlessEmpty([...party.aliases ?? [], ...nextAliases]);
    return { kind: party.kind, ip, aliases, candidates: [party.name ?? [], next ?? []].flat() };
  }

  #setHolders(changes: ReadonlyMap<string, Holder | null>): void {
    for (const [ip, holder] of changes) {
      const before = this.sink.holders.get(ip);
      this.#former.delete(ip);
      if (holder === null) {
        this.#heldSinceMs.delete(ip);
        if (before !== undefined) this.#former.set(ip, before);
      } else if (!this.#isFirstUpdate && (before === undefined || isEndOf(before, holder))) {
        this.#heldSinceMs.set(ip, this.#nowMs);
      }
    }
    for (const ip of this.#former.keys()) {
      if (this.#former.size <= MAX_FORMER) break;
      this.#former.delete(ip);
    }
    if (changes.size > 0) this.sink.setHolders(changes);
  }

  #change(cursor: Cursor): void {
    if (isSameJson(cursor, this.#cursor)) return;
    this.#store([], [], cursor);
    this.#book = this.#index();
  }

  #store(
    sums: readonly ConnectionSum[],
    gaps: readonly GapReason[],
    change: Partial<Cursor>,
  ): void {
    this.#cursor = { ...this.#cursor, ...change };
    this.sink.add(sums, gaps, this.#cursor);
  }

  #index(): AddressBook {
    const { workloads, prefixes } = this.#cursor;
    this.#byAddress = new Map(
      Object.entries(workloads).flatMap(([ip, { addresses }]) => addresses.map((one) => [one, ip])),
    );
    return new AddressBook(prefixes, (ip) => this.sink.holders.get(ip));
  }
}

function innerKey({ client, server, protocol, port }: AddressKind): string {
  return `${client} ${server} ${protocol} ${port}`;
}

function borderKey(
  direction: string,
  ip: string | undefined,
  outsideIp: string,
  { protocol, port }: Pick<AddressKind, "protocol" | "port">,
): string {
  return `${direction} ${ip} ${outsideIp} ${protocol} ${port}`;
}

function unlessEmpty(names: readonly string[] | undefined): readonly string[] | undefined {
  return names?.length ? names : undefined;
}
