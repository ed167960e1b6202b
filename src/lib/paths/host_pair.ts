import { Backoff } from "../../base/mod.ts";
import { decodeTally, encodeTally, Flag, type PathMessage, type UdpPlace } from "./datagram.ts";
import { Deliveries } from "./deliveries.ts";
import type { Failback } from "./failback.ts";
import { isSameLeg, isTcp, type Leg, sparePortOf, TCP_FLOW, type UdpFlow } from "./flow.ts";
import { Hints } from "./hints.ts";
import type { CarrierEntry, PathHost } from "./members.ts";
import type { PathSetup } from "./path_setup.ts";
import { type TcpEffects, TcpNeed } from "./tcp_need.ts";
import { PathTiming } from "./timing.ts";
import { PingedWay } from "./pinged_way.ts";

/** Number of searches at the highest pace: of a pair without a path, and of one that only wants a better one. */
const QUICK_SEARCHES = { troubled: 8, content: 3 };

/** What a pair needs of its host. */
export interface PairContext {
  readonly index: number;
  readonly isRelay: boolean;
  /** The pairs with relays, by index. */
  readonly relays: ReadonlyMap<number, HostPair>;
  /** @returns the datagram's counter; null: there is no key, or the relay has no place */
  send(to: HostPair, leg: Leg, message: PathMessage, nowMs: number): number | null;
  readonly tcp: Pick<TcpEffects, "connect" | "disconnect">;
  readonly failback: Failback;
  /** The spare port for tries; null: there is none. */
  trialPort(nowMs: number): number | null;
  /** Whether the counters of packets were just read. */
  hasFreshCounts(nowMs: number): boolean;
  /** The pair's {@linkcode CarrierEntry} is different now. */
  moved(pair: HostPair): void;
  /** The pair's {@linkcode HostPair.setup} is complete. */
  setUp(): void;
  /** The other host sees this one at a different place than before. */
  seenElsewhere(pair: HostPair, before: UdpPlace, nowMs: number): void;
}

/** How often a pair sends. That depends on the other pairs of its host. */
export interface PairPace {
  readonly busyPingMs: number;
  /** On a direct path without traffic. */
  readonly keepaliveMs: number;
  /** Maximum time between two searches without traffic. */
  readonly searchMs: number;
}

interface Question {
  readonly leg: Leg;
  readonly atMs: number;
  /** Whether its answer replaces a place that still works. */
  readonly follows: boolean;
  /** Whether it only asks which uplink a new flow takes. */
  readonly isProbe: boolean;
  /** Whether it took the way in use while that worked. Searches and outages say nothing about loss. */
  readonly isCounted: boolean;
}

/**
 * This host's path to one other host. Only {@linkcode HostPair.onPong} moves it, and nothing takes it away: packets may
 * still pass where no agent answers.
 */
export class HostPair {
  host: PathHost;
  /** Where the other host has last seen this one. */
  seenAs: UdpPlace | null = null;
  /** Null unless the other host is a new peer, and packets may not pass yet. */
  setup: PathSetup | null = null;
  readonly deliveries = new Deliveries();
  readonly pings = { answered: 0, lost: 0 };
  readonly #context: PairContext;
  /** That of the direct way. */
  #flow: UdpFlow | null;
  /** The flow that this host has left on a backup uplink. */
  #abandoned: UdpFlow | null = null;
  #hop: number | null;
  #direct = new PingedWay();
  readonly #relayed = new Map<number, PingedWay>();
  readonly #hints = new Hints();
  readonly #tcp = new TcpNeed();
  readonly #questions = new Map<number, Question>();
  #busyUntilMs = -Infinity;
  #pingedAtMs = -Infinity;
  #pingAtMs = Infinity;
  #reactedAtMs = -Infinity;
  #searchedAtMs = -Infinity;
  #searches = 0;
  #troubledAtMs = Infinity;
  /** Since when the direct flow to a relay has not answered. */
  #silentAtMs = Infinity;
  readonly #returns = new Backoff({
    firstMs: PathTiming.firstReturnMs,
    longestMs: PathTiming.longestReturnMs,
  });
  #returnAtMs = -Infinity;
  /** The first and the last of the other host's datagrams that made this one ask in vain. */
  #unanswered: { readonly firstMs: number; readonly lastMs: number } | null = null;
  /** What the last step has found. A change begins the searches anew. */
  #need: "path" | "direct" | "rest" | "tell" | null = null;
  /** Whether the other host has yet to hear that this one has lost a relay. */
  #hasToTell = false;

  /** @param adopted what the kernel has from an earlier process */
  constructor(host: PathHost, context: PairContext, adopted: CarrierEntry | undefined) {
    this.host = host;
    this.#context = context;
    const { place = null, source = null } = adopted ?? {};
    this.#flow = place === null ? null : { place, source };
    this.#hop = adopted?.hop ?? null;
    if (this.isDirect && place === null) this.#hop = null;
  }

  get entry(): CarrierEntry {
    return { place: null, source: null, ...this.#flow, hop: this.#hop };
  }

  /** As in the entry. */
  get hop(): number | null {
    return this.#hop;
  }

  get isDirect(): boolean {
    return this.#hop === this.host.index;
  }

  /** Whether this end says which of several direct paths is kept open. A host leads its relay. */
  get leads(): boolean {
    const { index, isRelay } = this.#context;
    return isRelay === this.host.isRelay ? index < this.host.index : !isRelay;
  }

  /** The way that packets take; null: there is none. */
  get way(): PingedWay | null {
    if (this.#hop === null) return null;
    if (this.isDirect) return this.#direct;
    return this.#context.relays.has(this.#hop) ? this.#by(this.#hop) : null;
  }

  /** Whether a ping on that way is under way, and not yet given up. */
  isWaiting(nowMs: number): boolean {
    return (this.way?.isAsked === true && !this.way.isDead(nowMs)) || this.#pingAtMs < Infinity ||
      (this.#need !== null && this.#searches < QUICK_SEARCHES.troubled);
  }

  isBusy(nowMs: number): boolean {
    return nowMs < this.#busyUntilMs;
  }

  isTroubled(nowMs: number): boolean {
    return this.way?.isLate(nowMs) ?? true;
  }

  worksDirectly(nowMs: number): boolean {
    return this.isDirect && this.#direct.works(nowMs);
  }

  /** Whether the other host answers on the direct flow, and that is TCP. */
  answersByTcp(nowMs: number): boolean {
    return isTcp(this.#flow) && this.#direct.works(nowMs);
  }

  /** For how long the other host's datagrams have arrived by UDP, while this one's have not. */
  unansweredForMs(nowMs: number): number {
    const { firstMs = 0, lastMs = 0 } = this.#unanswered ?? {};
    return nowMs - lastMs < PathTiming.seriesMs ? lastMs - firstMs : 0;
  }

  /** Packets pass, or are about to. */
  wake(nowMs: number): void {
    if (!this.isBusy(nowMs)) {
      this.refresh();
      this.deliveries.woken();
    }
    this.#busyUntilMs = nowMs + PathTiming.busyMs;
  }

  /** Something has changed: the next step pings, and searches at the highest pace if it has to. */
  refresh(): void {
    this.#pingAtMs = -Infinity;
    this.searchAgain();
  }

  searchAgain(): void {
    this.#searches = 0;
  }

  /** The two hosts have a new TCP connection, or none any more. */
  setTcp({ isOpen }: { readonly isOpen: boolean }): void {
    this.#tcp.isOpen = isOpen;
    if (isOpen || isTcp(this.#flow)) this.refresh();
  }

  /** This host no longer reaches a relay, on which either end may rest. */
  relayLost(): void {
    if (!this.host.isPeer || this.isDirect) return;
    this.#hasToTell = true;
    this.refresh();
  }

  /** A host is no longer a relay, or no longer a member. */
  relayDeparted(nowMs: number): void {
    if (!this.#serves) this.#hints.forget(nowMs);
  }

  /** Sends what is due. */
  step(nowMs: number, pace: PairPace): void {
    for (const [counter, { atMs, isCounted }] of this.#questions) {
      if (nowMs - atMs <= PathTiming.lostMs) break;
      if (isCounted) this.pings.lost++;
      this.#questions.delete(counter);
    }
    // A relay only answers the hosts that are not its peers.
    if (!this.host.isPeer && !this.host.isRelay) {
      this.#pingAtMs = Infinity;
      this.#need = null;
      return;
    }
    this.#tidyFlow(nowMs);
    this.#tryReturn(nowMs);
    this.#probeUplink(nowMs);
    this.#troubledAtMs = this.isTroubled(nowMs) ? Math.min(this.#troubledAtMs, nowMs) : Infinity;
    const need = this.#needAt(nowMs);
    if (need !== this.#need) this.searchAgain();
    this.#need = need;
    if (need !== null && nowMs - this.#searchedAtMs >= this.#searchPauseMs(nowMs, pace)) {
      this.#search(nowMs);
    }
    // A relay's kernel forwards without its agent, as long as the NAT on the way stays open.
    const isKept = need !== "path" || this.host.isRelay;
    const isDue = isKept && nowMs - this.#pingedAtMs >= this.#pingPauseMs(nowMs, pace);
    if (isDue || nowMs >= this.#pingAtMs) this.#pingWay(nowMs);
    if (this.host.isRelay) this.#stepTcp(nowMs);
  }

  /** A new, authentic ping has come. `seen` is where it came from, as this host or the relay has seen it. */
  onPing(leg: Leg, seen: UdpPlace, counter: number, flags: number, nowMs: number): void {
    if (this.#isAbandoned(leg, nowMs)) return;
    const via = typeof leg === "number" ? leg : null;
    const isDetour = typeof leg !== "number" && isTcp(leg) && !isTcp(this.#flow);
    if (isDetour && this.#flow !== null && !this.#tcp.mayAnswer(nowMs)) {
      return this.#ask(this.#flow, 0, nowMs);
    }
    const follows = via === null && (flags & Flag.follow) !== 0 && !this.leads;
    const isBehind = follows && this.#wantsDirect(nowMs) && !isSameLeg(leg, this.#flow);
    const tally = this.#context.hasFreshCounts(nowMs) ? this.deliveries.tally : 0;
    const pong = {
      kind: "pong",
      via,
      flags: (isBehind ? Flag.again : 0) | encodeTally(tally),
      echo: counter,
      seen,
    } as const;
    this.#context.send(this, leg, pong, nowMs);
    // On the same leg, so that the ping cannot overtake the pong.
    if (this.setup?.pongSent(nowMs)) this.#ask(leg, 0, nowMs);
    if (typeof leg !== "number") return this.heardFrom(leg, { follows }, nowMs);
    const isNews = this.#hints.named(this.#flowNamedBy(leg, seen));
    if (flags === 0 || !this.#mayReact(isNews, nowMs)) return;
    if (flags & Flag.call) this.#askCandidates(nowMs);
    if (this.isTroubled(nowMs)) this.#ask(leg, 0, nowMs);
    else if (flags & Flag.check) this.#pingWay(nowMs);
  }

  /** A new, authentic datagram has come directly. Anyone may have sent it on from there, so it only makes this host ask. */
  heardFrom(flow: UdpFlow, { follows }: { readonly follows: boolean }, nowMs: number): void {
    const isWell = this.#isFlowWell(nowMs);
    if (isWell && isSameLeg(flow, this.#flow)) {
      if (follows && !this.isBusy(nowMs) && this.#direct.works(nowMs)) this.#pingedAtMs = nowMs;
      return;
    }
    if (!this.#mayUse(flow, nowMs)) return;
    const isNews = this.#hints.heard(flow);
    if (!this.#wantsDirect(nowMs) || !this.#mayReact(isNews, nowMs)) return;
    const { firstMs = nowMs, lastMs = nowMs } = this.#unanswered ?? {};
    const isOfSeries = nowMs - lastMs < PathTiming.seriesMs;
    if (!isTcp(flow)) this.#unanswered = { firstMs: isOfSeries ? firstMs : nowMs, lastMs: nowMs };
    if (isWell && !follows) this.#pingWay(nowMs);
    else this.#ask(flow, 0, nowMs, { follows });
  }

  /** A new, authentic pong has come. `from` is where it came from, as this host or the relay has seen it. */
  onPong(leg: Leg, from: UdpPlace, pong: PathMessage & { kind: "pong" }, nowMs: number): void {
    const question = this.#questions.get(pong.echo);
    if (question === undefined || nowMs - question.atMs > PathTiming.lostMs) return;
    const asked = question.leg;
    // The routes may have changed their choice of this host's address since.
    if (
      typeof asked === "number" ? asked !== leg : typeof leg === "number" || asked.place !== from
    ) return;
    this.#questions.delete(pong.echo);
    if (question.isCounted) this.pings.answered++;
    if (typeof asked !== "number" && !isTcp(asked)) {
      this.#unanswered = null;
      this.#tcp.udpHasAnswered();
    }
    if (question.isProbe) return this.#context.failback.answered(pong.seen, nowMs);
    const roundTripMs = nowMs - question.atMs;
    if (!this.#isFresh(roundTripMs)) return this.#wayOf(asked)?.answered(roundTripMs);
    const [flow, hop] = [this.#flow, this.#hop];
    if (hop !== null) {
      const told = { tally: decodeTally(pong.flags), askedAtMs: question.atMs };
      this.deliveries.told(told, { hop, others: () => this.#otherHops(nowMs) }, nowMs);
    }
    if (typeof asked === "number") this.#answeredBy(asked, from, roundTripMs, nowMs);
    else this.#answeredAt(asked, question, pong, nowMs);
    if (hop !== this.#hop) this.deliveries.moved(nowMs);
    if (flow !== this.#flow || hop !== this.#hop) this.#context.moved(this);
    if (this.#hop !== null && this.setup?.isCompletedBy(question.atMs)) {
      this.setup = null;
      this.#context.setUp();
    }
  }

  /** A pair without a measurement goes by the quickest relay, since a queue on this host's line delays all of them. */
  #isFresh(roundTripMs: number): boolean {
    const excessMs = roundTripMs - PathTiming.questionMs;
    if (excessMs <= (this.way?.timeoutMs ?? 0)) return true;
    const timeouts = [...this.#context.relays.values()].map((relay) => relay.#direct.timeoutMs)
      .filter((timeoutMs) => timeoutMs > 0);
    return timeouts.length > 0 && excessMs <= Math.min(...timeouts);
  }

  /** Null: the leg is only a candidate. */
  #wayOf(leg: Leg): PingedWay | null {
    if (typeof leg === "number") return this.#by(leg);
    return isSameLeg(leg, this.#flow) ? this.#direct : null;
  }

  #answeredAt(
    flow: UdpFlow,
    question: Question,
    { flags, seen }: PathMessage & { kind: "pong" },
    nowMs: number,
  ): void {
    const wantsDirect = this.#wantsDirect(nowMs);
    const isWorse = isTcp(flow) && !this.isDirect && this.#worksByUdp(nowMs);
    const isTaken = wantsDirect && !isWorse && this.#mayTake(this.host.index, nowMs);
    if (!isSameLeg(flow, this.#flow)) {
      const { failback } = this.#context;
      const [wasStale, isStale] = [this.#isFlowStale, failback.isStale(seen)];
      if (isStale && !wasStale && !isTcp(this.#flow) && this.#isFlowWell(nowMs)) return;
      const failsBack = wasStale && !isStale && !isTcp(flow);
      const isBetter = failsBack ||
        (this.#isDoubted(this.#flow, nowMs) && !this.#isDoubted(flow, nowMs)) ||
        (isTcp(this.#flow) && !this.#serves);
      if (this.#isFlowWell(nowMs) && !question.follows && !isBetter) return;
      if (!this.#mayUse(flow, nowMs)) return;
      this.#abandoned = failsBack ? this.#flow : null;
      this.#flow = flow;
      this.#direct = new PingedWay();
      this.#direct.isByTcp = isTcp(flow);
      this.#returns.reset();
      this.#returnAtMs = nowMs + this.#returns.next();
      if (this.leads && wantsDirect) this.#pingAtMs = nowMs;
    }
    this.#direct.answered(nowMs - question.atMs);
    if (isTaken) this.#hop = this.host.index;
    if (flags & Flag.again) this.#pingAtMs = Math.min(this.#pingAtMs, nowMs + PathTiming.searchMs);
    if (isTcp(flow)) return;
    const before = this.seenAs;
    this.seenAs = seen;
    if (before !== null && before !== seen) this.#context.seenElsewhere(this, before, nowMs);
  }

  #answeredBy(relay: number, from: UdpPlace, roundTripMs: number, nowMs: number): void {
    const answering = this.#by(relay);
    answering.answered(roundTripMs);
    answering.isByTcp = isTcp({ place: from }) || isTcp(this.#context.relays.get(relay)?.entry);
    // The relay has just told where the host is. Its own pings to this host are under way.
    const named = this.#flowNamedBy(relay, from);
    if (this.#hints.named(named) && this.#wantsDirect(nowMs)) this.#ask(named, 0, nowMs);
    this.#hasToTell = false;
    if (!this.host.isPeer || !this.#mayTake(relay, nowMs)) return;
    const { way } = this;
    const isLeft = this.#needAt(nowMs) === "rest" || (this.#direct.isByTcp && !answering.isByTcp) ||
      (!this.host.isRelay && this.#isDoubted(this.#flow, nowMs));
    const isTaken = way === null || way.isDead(nowMs) || this.#losesPackets(nowMs) ||
      (this.isDirect ? isLeft : answering.isBetterThan(way));
    if (isTaken) this.#hop = relay;
  }

  /** The relay names this host's end of its own flow to the other host, so only that port gets through their routers. */
  #flowNamedBy(relay: number, place: UdpPlace): UdpFlow {
    return { place, source: sparePortOf(this.#context.relays.get(relay)?.entry) };
  }

  #needAt(nowMs: number): "path" | "direct" | "rest" | "tell" | null {
    if (this.isTroubled(nowMs) || this.#losesPackets(nowMs)) return "path";
    if (this.#isDoubted(this.#flow, nowMs)) return "direct";
    if (this.#wantsFailback(nowMs)) return "direct";
    if (this.#wantsDirect(nowMs)) return this.isDirect && !isTcp(this.#flow) ? null : "direct";
    return this.isDirect ? "rest" : this.#hasToTell ? "tell" : null;
  }

  #wantsDirect(nowMs: number): boolean {
    return this.isBusy(nowMs) || this.host.isRelay || this.#context.isRelay ||
      this.#isCutOff(nowMs);
  }

  #isCutOff(nowMs: number): boolean {
    return this.way?.isDead(nowMs) ?? true;
  }

  #worksByUdp(nowMs: number): boolean {
    const { way } = this;
    return way !== null && way.works(nowMs) && !way.isByTcp && !this.#losesPackets(nowMs);
  }

  #losesPackets(nowMs: number): boolean {
    return this.isBusy(nowMs) && this.deliveries.isShunned(this.#hop, nowMs);
  }

  #mayTake(hop: number, nowMs: number): boolean {
    return !this.deliveries.isShunned(hop, nowMs) || this.#isCutOff(nowMs);
  }

  /** The hops that answer pings, but for the one in use. */
  #otherHops(nowMs: number): readonly number[] {
    return [[this.host.index, this.#direct] as const, ...this.#relayed]
      .filter(([hop, way]) => hop !== this.#hop && way.works(nowMs)).map(([hop]) => hop);
  }

  /** Whether the direct flow is being pinged, and answers. */
  #isFlowWell(nowMs: number): boolean {
    const isShunned = this.deliveries.isShunned(this.host.index, nowMs);
    return this.#flow !== null && (this.isDirect || isShunned) && !this.#direct.isLate(nowMs);
  }

  #isDoubted(flow: UdpFlow | null, nowMs: number): boolean {
    return flow !== null && !isTcp(flow) && this.#hints.doubts(flow.place, this.host.places, nowMs);
  }

  /** A doubted place is still better than no way. */
  #mayUse(flow: UdpFlow, nowMs: number): boolean {
    return !this.#isDoubted(flow, nowMs) || this.#isCutOff(nowMs) ||
      this.#isDoubted(this.#flow, nowMs);
  }

  /** Whether this end is a relay, and the other one is not. Then it follows, and keeps the other's place for all. */
  get #serves(): boolean {
    return this.#context.isRelay && !this.host.isRelay;
  }

  /** Forgets a flow that no packet takes, if it is doubted or keeps a spare port open. */
  #tidyFlow(nowMs: number): void {
    const isDoubted = this.#isDoubted(this.#flow, nowMs);
    if (isDoubted) this.#hints.goOnDoubting(nowMs);
    if (this.isDirect || this.host.isRelay || this.#serves) return;
    if (!isDoubted && (sparePortOf(this.#flow) === null || this.isBusy(nowMs))) return;
    this.#flow = null;
    this.#direct = new PingedWay();
    this.#context.moved(this);
  }

  /** Peers without a relay's help know only the carrier's port, and only that one may be open. So a pair goes back to it. */
  #tryReturn(nowMs: number): void {
    const flow = this.#flow;
    if (flow === null || sparePortOf(flow) === null || nowMs < this.#returnAtMs) return;
    if (!this.leads || !this.worksDirectly(nowMs)) return;
    this.#returnAtMs = nowMs + this.#returns.next();
    this.#ask({ place: flow.place, source: null }, 0, nowMs, { follows: true });
  }

  /** Relays are probed, but never probe: they have to stay where other hosts know them. */
  #probeUplink(nowMs: number): void {
    const { failback, isRelay } = this.#context;
    const flow = this.#flow;
    if (isRelay || !this.host.isRelay || flow === null || isTcp(flow)) return;
    if (this.isTroubled(nowMs) || !failback.takeProbe(this.seenAs, nowMs)) return;
    const source = this.#context.trialPort(nowMs);
    if (source !== null) this.#ask({ place: flow.place, source }, 0, nowMs, { isProbe: true });
  }

  get #isFlowStale(): boolean {
    return !isTcp(this.#flow) && this.#context.failback.isStale(this.seenAs);
  }

  #wantsFailback(nowMs: number): boolean {
    return this.#context.failback.isUnderWay(nowMs) && this.#isFlowStale &&
      this.#wantsDirect(nowMs);
  }

  /** A peer that leads leaves a flow only when its pings there go unanswered. Its packets still arrive meanwhile. */
  #isAbandoned(leg: Leg, nowMs: number): boolean {
    return isSameLeg(leg, this.#abandoned) && !this.leads && this.#isFlowWell(nowMs) &&
      this.#context.failback.isUnderWay(nowMs);
  }

  #stepTcp(nowMs: number): void {
    const isSilent = !this.#direct.works(nowMs) || this.#direct.isLate(nowMs);
    this.#silentAtMs = isSilent ? Math.min(this.#silentAtMs, nowMs) : Infinity;
    const due = this.#tcp.step({
      isUsed: isTcp(this.#flow),
      silentForMs: Math.max(0, nowMs - this.#silentAtMs),
      searchedAtMs: this.#searchedAtMs,
    }, nowMs);
    if (due === "connect") this.#context.tcp.connect(this.host);
    if (due === "disconnect") this.#context.tcp.disconnect(this.host.index);
  }

  #pingPauseMs(nowMs: number, pace: PairPace): number {
    if (this.isBusy(nowMs)) return pace.busyPingMs;
    if (!this.isDirect) return Infinity;
    return pace.keepaliveMs + (this.leads ? 0 : PathTiming.followerMs);
  }

  #searchPauseMs(nowMs: number, pace: PairPace): number {
    const isTroubled = this.#need === "path";
    const quick = isTroubled ? QUICK_SEARCHES.troubled : QUICK_SEARCHES.content;
    const busyMs = isTroubled ? PathTiming.urgentMs : PathTiming.improveMs;
    const idleMs = Math.min(pace.searchMs, isTcp(this.#flow) ? PathTiming.keepaliveMs : Infinity);
    const longestMs = this.isBusy(nowMs) ? Math.max(busyMs, pace.busyPingMs) : idleMs;
    return Math.min(longestMs, PathTiming.searchMs * 2 ** Math.max(0, this.#searches - quick));
  }

  #search(nowMs: number): void {
    this.#searchedAtMs = nowMs;
    this.#searches++;
    const isDirectTried = this.#need === "path" || this.#need === "direct";
    const lacksUdp = isTcp(this.#flow) || nowMs - this.#troubledAtMs >= PathTiming.spareAfterMs;
    const triesSpare = (lacksUdp || this.#wantsFailback(nowMs)) && !this.#serves &&
      (this.host.isRelay || this.isBusy(nowMs));
    if (isDirectTried) {
      this.#askCandidates(nowMs, triesSpare ? this.#context.trialPort(nowMs) : null);
    }
    const flags = (isDirectTried ? Flag.call : 0) |
      (this.#need === "path" || this.#hasToTell ? Flag.check : 0);
    for (const [index, relay] of this.#context.relays) {
      // A relay that has never answered this process may still be the one in use.
      const isTried = index === this.#hop || !relay.#direct.isDead(nowMs);
      if (relay !== this && isTried) this.#ask(index, flags, nowMs);
    }
  }

  #pingWay(nowMs: number): void {
    const leg = this.isDirect ? this.#flow : this.#hop;
    const hasJustPinged = this.#pingedAtMs === nowMs && this.way?.isAsked === true;
    if (leg !== null && !hasJustPinged) this.#ask(leg, 0, nowMs);
    this.#pingAtMs = Infinity;
  }

  #ask(leg: Leg, flags: number, nowMs: number, { follows = false, isProbe = false } = {}): void {
    const via = typeof leg === "number" ? leg : null;
    const isOwn = isSameLeg(leg, this.#flow);
    const isKept = via === null && this.leads && (isOwn || this.isTroubled(nowMs));
    const ping = { kind: "ping", via, flags: flags | (isKept ? Flag.follow : 0) } as const;
    const counter = this.#context.send(this, leg, ping, nowMs);
    const way = this.#wayOf(leg);
    const isCounted = way !== null && way === this.way && way.works(nowMs);
    if (counter !== null) {
      this.#questions.set(counter, { leg, atMs: nowMs, follows, isProbe, isCounted });
    }
    if (counter !== null) way?.asked(nowMs);
    if (way !== null && way === this.way) this.#pingedAtMs = nowMs;
  }

  /** @param sparePort each place is also asked from there */
  #askCandidates(nowMs: number, sparePort: number | null = null): void {
    const usual = [
      ...this.#flow === null ? [] : [this.#flow],
      ...this.host.places.map((place) => ({ place, source: null })),
      ...this.#hints.flows,
    ].filter((flow) => !isTcp(flow) && this.#mayUse(flow, nowMs));
    const spare = sparePort === null
      ? []
      : usual.map(({ place }) => ({ place, source: sparePort }));
    const triesTcp = isTcp(this.#flow) || (this.#tcp.isOpen && this.#silentAtMs < Infinity);
    const all = [...usual, ...spare, ...triesTcp ? [TCP_FLOW] : []];
    for (const [at, flow] of all.entries()) {
      if (all.findIndex((other) => isSameLeg(other, flow)) === at) this.#ask(flow, 0, nowMs);
    }
  }

  /** Two hosts must not answer each other's pings with pings at the pace of the network. */
  #mayReact(isNews: boolean, nowMs: number): boolean {
    if (!isNews && nowMs - this.#reactedAtMs < PathTiming.searchMs / 2) return false;
    this.#reactedAtMs = nowMs;
    return true;
  }

  #by(relay: number): PingedWay {
    const way = this.#relayed.get(relay) ?? new PingedWay();
    this.#relayed.set(relay, way);
    return way;
  }
}
