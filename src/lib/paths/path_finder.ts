import { type Bytes, hostOf, type Id } from "../../base/mod.ts";
import type { PeerPath } from "../../model/mod.ts";
import { decodeDatagram, isRemote, type PathMessage, type UdpPlace } from "./datagram.ts";
import { Failback } from "./failback.ts";
import { isTcp, type Leg, sparePortOf, TCP_FLOW, type UdpFlow } from "./flow.ts";
import type { CarrierEntry, PathHost, PathMembers } from "./members.ts";
import { HostPair, type PairContext } from "./host_pair.ts";
import { PathSetup } from "./path_setup.ts";
import { Session } from "./session.ts";
import { type SparePortEffects, SparePorts } from "./spare_ports.ts";
import type { TcpEffects } from "./tcp_need.ts";
import { PathTiming } from "./timing.ts";

/** Maximum number of keys whose floors are handed on, although this process has not used them. */
const MAX_FORMER_KEYS = 4_096;

/** The highest accepted counter by the id of a key. With it, a later process refuses recordings, too. */
export type ReplayFloors = Readonly<Record<string, number>>;

/** The effects of a {@linkcode PathFinder}, and what it takes over from an earlier process. */
export interface PathFinderOptions {
  /** This host's node index. */
  readonly index: number;
  /** What the kernel has, by node index. */
  readonly adopted: ReadonlyMap<number, CarrierEntry>;
  /** What {@linkcode PathFinder.floors} has last been. */
  readonly floors: ReplayFloors;
  /** Sends a datagram. It may be lost. */
  send(datagram: Bytes, flow: UdpFlow): void;
  /** The address from which the routes send to a place; null: they do not lead there. */
  usualAddressTo(place: UdpPlace): string | null;
  /** The spare ports. */
  readonly ports: SparePortEffects;
  /** The connections for hosts whose UDP does not pass. */
  readonly tcp: TcpEffects;
  /** The kernel should have this for the host from now on. */
  onMove(index: number, entry: CarrierEntry): void;
  /** A relay sees this host at a new public address. */
  onNewAddress(address: string): void;
}

/** A path, and for how long its pings have been unanswered. */
export interface FoundPath extends PeerPath {
  /** 0 unless the way is `none`. */
  readonly lostForMs: number;
  /** For how long its pings have been answered while no way has delivered its packets. */
  readonly losesPacketsForMs: number;
  /** The average round trip, including the time in queues; null if the way is `none`. */
  readonly smoothedRoundTripMs: number | null;
  /** Totals of the pings on the way in use. A late answer is no loss, and pings during an outage are not counted. */
  readonly pings: { readonly answered: number; readonly lost: number };
  /** The IP address at which the peer sees this host; null unless the way is direct and by UDP. */
  readonly seenAddress: string | null;
}

/** The node indexes of the hosts whose SAs have counted packets since the reading before. */
export interface TrafficReading {
  /** To them. */
  readonly sent: ReadonlySet<number>;
  /** From them. */
  readonly received: ReadonlySet<number>;
}

/** Finds and keeps the paths of one host. `nowMs` is always the time since its boot. */
export class PathFinder {
  readonly #options: PathFinderOptions;
  readonly #pairs = new Map<number, HostPair>();
  readonly #relays = new Map<number, HostPair>();
  /** They outlive pairs: recordings of a host that was a peer before must stay old. */
  readonly #sessions = new Map<number, Session>();
  /** Those of an earlier process that no session has yet. Their hosts may become peers again. */
  readonly #earlierFloors: Map<string, number>;
  /** The relays that answered at the last tick. */
  readonly #reached = new Set<HostPair>();
  /** The pairs that had a setup at the last tick, or have begun one since. */
  readonly #newPairs = new Set<HostPair>();
  readonly #lostAtMs = new WeakMap<HostPair, number>();
  readonly #context: PairContext & { isRelay: boolean };
  readonly #ports: SparePorts;
  #countedAtMs = -Infinity;
  #hasNews = false;
  #adopted: ReadonlyMap<number, CarrierEntry>;

  /** It knows no host yet. */
  constructor(options: PathFinderOptions) {
    this.#options = options;
    this.#adopted = options.adopted;
    this.#earlierFloors = new Map(Object.entries(options.floors));
    this.#ports = new SparePorts(options.ports);
    this.#context = {
      index: options.index,
      isRelay: false,
      relays: this.#relays,
      tcp: options.tcp,
      failback: new Failback(),
      send: (to, leg, message, nowMs) => this.#send(to, leg, message, nowMs),
      trialPort: (nowMs) => this.#ports.trial(nowMs),
      hasFreshCounts: (nowMs) => nowMs - this.#countedAtMs <= PathTiming.freshCountMs,
      moved: (pair) => {
        this.#hasNews = true;
        options.onMove(pair.host.index, pair.entry);
      },
      setUp: () => void (this.#hasNews = true),
      seenElsewhere: (pair, before, nowMs) => this.#seenElsewhere(pair, before, nowMs),
    };
  }

  /** All that the kernel should have, by node index. */
  get entries(): ReadonlyMap<number, CarrierEntry> {
    return new Map([...this.#pairs].map(([index, pair]) => [index, pair.entry]));
  }

  /** What a later process needs to refuse what this one has accepted. */
  get floors(): ReplayFloors {
    const former = [...this.#earlierFloors].slice(-MAX_FORMER_KEYS);
    const present = [...this.#sessions.values()].map((one) => [one.keyId, one.highest] as const);
    return Object.fromEntries([...former, ...present]);
  }

  /** The new peers with which packets may not pass yet. Each leaves this list at a tick, within two seconds. */
  get pendingPeers(): readonly Id[] {
    return [...this.#newPairs].map(({ host }) => host.nodeId);
  }

  /** Takes the hosts of a new projection. Tick afterwards. @returns whether {@linkcode entries} has lost one */
  setMembers({ isRelay, hosts }: PathMembers, nowMs: number): boolean {
    this.#context.isRelay = isRelay;
    const staying = hosts.filter((one) => this.#pairs.get(one.index)?.host.nodeId === one.nodeId);
    const hasLost = staying.length < this.#pairs.size;
    if (hasLost) {
      const indexes = new Set(staying.map(({ index }) => index));
      for (const index of this.#pairs.keys()) if (!indexes.has(index)) this.#pairs.delete(index);
    }
    const relays = [...this.#relays.values()];
    this.#relays.clear();
    for (const host of hosts) {
      const pair = this.#take(host, nowMs);
      if (host.isRelay) this.#relays.set(host.index, pair);
    }
    for (const relay of relays.filter((one) => this.#relays.get(one.host.index) !== one)) {
      this.#reached.delete(relay);
      for (const pair of this.#pairs.values()) if (pair !== relay) pair.relayDeparted(nowMs);
    }
    this.#adopted = new Map();
    return hasLost;
  }

  /** Packets have passed between this host and that one, or are about to. Tick afterwards. */
  wake(index: number, nowMs: number): void {
    const pair = this.#pairs.get(index);
    if (pair?.host.isPeer) pair.wake(nowMs);
  }

  /** Takes over a spare port at which the carrier takes packets, and which is open. */
  adoptPort(port: number, nowMs: number): void {
    this.#ports.adopt(port, nowMs);
  }

  /** Takes a reading of the counters, also one that has found nothing. Tick afterwards if it has found something. */
  count({ sent, received }: TrafficReading, nowMs: number): void {
    this.#countedAtMs = nowMs;
    for (const index of sent.union(received)) this.wake(index, nowMs);
    for (const index of sent) this.#pairs.get(index)?.deliveries.sent(nowMs);
    for (const index of received) this.#pairs.get(index)?.deliveries.received();
  }

  /** An address or a route of this host has changed. Tick afterwards. */
  underlayChanged(): void {
    for (const pair of this.#pairs.values()) {
      if (pair.host.isRelay || pair.isDirect) pair.refresh();
      else pair.searchAgain();
    }
  }

  /**
   * Takes what has come to the carrier's port, or to a spare one. What is not authentic and new has no effect at all.
   *
   * @param flow its source is the spare port, or else the address at which it has arrived
   * @returns whether to tick soon
   */
  receive(bytes: Uint8Array, flow: UdpFlow, nowMs: number): boolean {
    this.#hasNews = false;
    if (isRemote(flow.place)) this.#receive(bytes, flow.place, flow, nowMs);
    return this.#hasNews;
  }

  /** Takes what has come by TCP from the host with this index. @returns whether to tick soon */
  receiveByTcp(bytes: Uint8Array, index: number, nowMs: number): boolean {
    this.#hasNews = false;
    const isOwn = decodeDatagram(bytes)?.sender === index;
    if (isOwn) this.#receive(bytes, TCP_FLOW.place, TCP_FLOW, nowMs);
    return this.#hasNews;
  }

  /** There is a new TCP connection with the host of this index, or none any more. Tick afterwards. */
  setTcp(index: number, state: { readonly isOpen: boolean }): void {
    this.#pairs.get(index)?.setTcp(state);
  }

  /** Sends what is due. @returns the time until the next tick */
  tick(nowMs: number): number {
    this.#noteRelays(nowMs);
    this.#endSetups(nowMs);
    const pairs = [...this.#pairs.values()];
    const busy = pairs.filter((pair) => pair.isBusy(nowMs));
    const busyPingMs = Math.max(PathTiming.busyPingMs, busy.length * PathTiming.pingCostMs);
    const ofPeers = {
      busyPingMs,
      keepaliveMs: PathTiming.keepaliveMs,
      searchMs: PathTiming.idleSearchMs,
    };
    const isUrgent = busy.some((pair) => pair.isTroubled(nowMs));
    const watched = this.#watchedRelays(pairs);
    const watchMs = Math.min(PathTiming.keepaliveMs, PathTiming.watchMs * watched.size);
    const idleSearchMs = this.#reached.size > 0 ? PathTiming.spareRelayMs : PathTiming.onlyRelayMs;
    const searchMs = busy.length > 0 ? PathTiming.improveMs : idleSearchMs;
    for (const pair of pairs) {
      const keepaliveMs = watched.has(pair) ? watchMs : PathTiming.keepaliveMs;
      const ofRelay = isUrgent
        ? { busyPingMs, keepaliveMs: PathTiming.urgentMs, searchMs: PathTiming.urgentMs }
        : { busyPingMs, keepaliveMs, searchMs };
      pair.step(nowMs, pair.host.isRelay ? ofRelay : ofPeers);
      if (pair.way?.works(nowMs)) this.#lostAtMs.delete(pair);
      else if (!this.#lostAtMs.has(pair)) this.#lostAtMs.set(pair, nowMs);
    }
    this.#ports.sweep((port) => pairs.some(({ entry }) => entry.source === port), nowMs);
    const isActive = busy.length > 0 || pairs.some((pair) => pair.isWaiting(nowMs));
    return isActive ? PathTiming.tickMs : PathTiming.idleTickMs;
  }

  /** The paths to peers and relays, in the order in which they became known. @param indexes only to these hosts */
  paths(nowMs: number, indexes?: readonly number[]): readonly FoundPath[] {
    const pairs = indexes?.map((one) => this.#pairs.get(one)) ?? [...this.#pairs.values()];
    const shown = pairs.filter((pair) => pair !== undefined).filter(({ host }) =>
      host.isPeer || host.isRelay
    );
    return shown.map((pair): FoundPath => {
      const { way, host: { nodeId } } = pair;
      const isIdle = !pair.isBusy(nowMs);
      if (way === null || !way.works(nowMs)) {
        const lostForMs = nowMs - (this.#lostAtMs.get(pair) ?? nowMs);
        return {
          nodeId,
          way: "none",
          relayId: null,
          roundTripMs: null,
          isIdle,
          lostForMs,
          losesPacketsForMs: 0,
          smoothedRoundTripMs: null,
          seenAddress: null,
          pings: { ...pair.pings },
        };
      }
      const relayId: Id | null = this.#relayOf(pair)?.host.nodeId ?? null;
      const roundTripMs = Math.round((way.roundTripMs ?? 0) * 100) / 100;
      const kind = pair.isDirect ? "direct" : "relayed";
      const losesPacketsForMs = isIdle ? 0 : nowMs - (pair.deliveries.losesSinceMs ?? nowMs);
      const found: FoundPath = {
        nodeId,
        way: kind,
        relayId,
        roundTripMs,
        isIdle,
        lostForMs: 0,
        losesPacketsForMs,
        smoothedRoundTripMs: way.smoothedRoundTripMs,
        seenAddress: pair.isDirect && !way.isByTcp && pair.seenAs !== null
          ? hostOf(pair.seenAs)
          : null,
        pings: { ...pair.pings },
      };
      return way.isByTcp ? { ...found, isByTcp: true } : found;
    });
  }

  /** The paths to the relays. */
  relayPaths(nowMs: number): readonly FoundPath[] {
    return this.paths(nowMs, [...this.#relays.keys()]);
  }

  /** On a relay: the hosts whose datagrams have arrived for at least this time, while its own have not reached them. */
  unanswered(forMs: number, nowMs: number): readonly Id[] {
    if (!this.#context.isRelay) return [];
    return [...this.#pairs.values()].filter((pair) => pair.unansweredForMs(nowMs) >= forMs)
      .map(({ host }) => host.nodeId);
  }

  /** The relays that this host reaches only by TCP. Of two relays, the one that leads names the other. */
  relaysByTcp(nowMs: number): readonly Id[] {
    return [...this.#relays.values()].filter((relay) => relay.leads && relay.answersByTcp(nowMs))
      .map(({ host }) => host.nodeId);
  }

  #take(host: PathHost, nowMs: number): HostPair {
    const { index, key } = host;
    const known = this.#pairs.get(index);
    if (known?.host === host) return known;
    if (key !== null && this.#sessions.get(index)?.keyId !== key.id) {
      this.#sessions.set(index, new Session(key, this.#earlierFloors.get(key.id) ?? 0));
      this.#earlierFloors.delete(key.id);
    }
    const pair = known ?? new HostPair(host, this.#context, this.#adopted.get(index));
    const before = known?.host;
    pair.host = host;
    this.#pairs.set(index, pair);
    const isRekeyed = before?.key?.id !== key?.id;
    const isMoved = before?.places.join() !== host.places.join();
    if (isRekeyed || isMoved || before?.isRelay !== host.isRelay) pair.refresh();
    if (host.isPeer && (isRekeyed || before?.isPeer !== true)) pair.wake(nowMs);
    // A path that the kernel has kept from an earlier process needs no setup.
    if (host.isPeer && before?.isPeer !== true && !this.#adopted.has(index)) {
      pair.setup = new PathSetup(nowMs);
      this.#newPairs.add(pair);
    }
    return pair;
  }

  #endSetups(nowMs: number): void {
    for (const pair of this.#newPairs) {
      const isPeer = pair.host.isPeer && this.#pairs.get(pair.host.index) === pair;
      if (!isPeer || pair.setup?.hasTimedOut(nowMs)) pair.setup = null;
      if (pair.setup === null) this.#newPairs.delete(pair);
      else if (this.#reached.size > 0) pair.setup.relayReached(nowMs);
    }
  }

  /** Tells the pairs of relays that have come or gone. */
  #noteRelays(nowMs: number): void {
    for (const relay of this.#relays.values()) {
      const isReached = relay.worksDirectly(nowMs);
      if (isReached === this.#reached.has(relay)) continue;
      if (isReached) this.#reached.add(relay);
      else this.#reached.delete(relay);
      for (const pair of this.#pairs.values()) {
        if (pair === relay) continue;
        if (isReached) pair.searchAgain();
        else pair.relayLost();
      }
    }
  }

  /** The relays on which pairs depend, or else any one. */
  #watchedRelays(pairs: readonly HostPair[]): ReadonlySet<HostPair> {
    const used = new Set<HostPair>();
    for (const pair of pairs) {
      if (used.size === this.#reached.size) break;
      const relay = pair.isDirect && pair.host.isPeer ? pair : this.#relayOf(pair);
      if (relay !== undefined && this.#reached.has(relay)) used.add(relay);
    }
    return used.size > 0 ? used : new Set([...this.#reached].slice(0, 1));
  }

  #relayOf({ hop, isDirect }: HostPair): HostPair | undefined {
    return hop === null || isDirect ? undefined : this.#relays.get(hop);
  }

  #seenElsewhere(by: HostPair, before: UdpPlace, nowMs: number): void {
    this.#hasNews = true;
    const others = [...this.#relays.values()].filter((relay) => relay !== by);
    for (const relay of others) if (relay.seenAs !== by.seenAs) relay.refresh();
    const address = addressOf(by.seenAs);
    if (!by.host.isRelay || address === addressOf(before)) return;
    this.#context.failback.addressChanged(address, nowMs);
    if (!others.some(({ seenAs }) => addressOf(seenAs) === address)) {
      this.#options.onNewAddress(address);
    }
  }

  /** @param arrival if a relay has passed the datagram on, `from` is what that has seen */
  #receive(bytes: Uint8Array, from: UdpPlace, arrival: Leg, nowMs: number): void {
    const relay = typeof arrival === "number" ? arrival : null;
    const datagram = decodeDatagram(bytes);
    if (datagram === null || datagram.receiver !== this.#options.index) return;
    const { sender, counter, message } = datagram;
    // So no relay can pass itself off as a direct path, or as a different relay.
    if (("via" in message ? message.via : null) !== relay) return;
    const pair = this.#pairs.get(sender);
    if (pair === undefined || !this.#sessionOf(pair)?.accept(bytes, counter)) return;
    const leg = typeof arrival === "number" ? arrival : this.#arrivedBy(arrival, nowMs);
    switch (message.kind) {
      case "ping":
        return pair.onPing(leg, from, counter, message.flags, nowMs);
      case "pong":
        return pair.onPong(leg, from, message, nowMs);
      case "forwarded":
        if (pair.host.isRelay) this.#receive(message.inner, message.seen, sender, nowMs);
        return;
      case "forward": {
        if (!this.#context.isRelay || typeof leg === "number") return;
        pair.heardFrom(leg, { follows: !pair.leads }, nowMs);
        const target = this.#pairs.get(message.target);
        const { inner } = message;
        if (target !== undefined) {
          this.#pass(target, { kind: "forwarded", seen: from, inner }, nowMs);
        }
      }
    }
  }

  /** A flow names this host's address only if it has to. Otherwise its packets follow the host when that moves. */
  #arrivedBy(flow: UdpFlow, nowMs: number): UdpFlow {
    if (isTcp(flow)) return flow;
    const port = sparePortOf(flow);
    if (port !== null) this.#ports.heardAt(port, nowMs);
    const isUsual = port === null && flow.source === this.#options.usualAddressTo(flow.place);
    return isUsual ? { ...flow, source: null } : flow;
  }

  #send(to: HostPair, leg: Leg, message: PathMessage, nowMs: number): number | null {
    const { index: sender, send, tcp } = this.#options;
    const receiver = to.host.index;
    const sealed = this.#sessionOf(to)?.seal({ sender, receiver }, message, nowMs) ?? null;
    if (sealed === null) return null;
    if (typeof leg === "number") {
      const relay = this.#relays.get(leg);
      if (relay === undefined) return null;
      this.#pass(relay, { kind: "forward", target: receiver, inner: sealed.bytes }, nowMs);
    } else if (isTcp(leg)) tcp.send(sealed.bytes, receiver);
    else send(sealed.bytes, leg);
    return sealed.counter;
  }

  /** Sends to where the kernel sends that host's frames, so that an answer proves the way of the packets. */
  #pass(to: HostPair, message: PathMessage, nowMs: number): void {
    const { place, source } = to.entry;
    if (place !== null) this.#send(to, { place, source }, message, nowMs);
  }

  #sessionOf({ host }: HostPair): Session | undefined {
    return host.key === null ? undefined : this.#sessions.get(host.index);
  }
}

function addressOf(place: UdpPlace | null): string {
  return hostOf(place ?? "");
}
