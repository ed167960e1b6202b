/**
 * Hosts tell each other what only they know: where they are, which of their places run, and under which names.
 *
 *     A has no leader                                B
 *     address, challenge a                      ─►           not fresh: changes nothing
 *                                               ◄─   address, challenge b, echo a
 *     sealed places, echo b                     ─►   takes them
 *     takes them                                ◄─   sealed places; has taken A's
 *     has taken B's                             ─►
 *
 * Names give rights, so a recording must not bring an earlier one back. No clock orders statements:
 *
 * 1. A message counts only if it echoes the present challenge. That is drawn anew for each process of the peer, and whenever
 *    the leader has news of the peer. A counter orders the messages of one process.
 * 2. A new address counts when it has answered a challenge of its own, while the old one has left several unanswered.
 * 3. A host that has moved uses its new address only with the peers that have taken it.
 * 4. A statement overrides the projection until both hosts have a leader, and that says the same.
 *
 * Two hosts with a leader send nothing. Pure: time, chance and all effects are ports.
 */
import {
  type Bytes,
  type Clock,
  decodeBase64url,
  encodeBase64url,
  type Id,
  isSameJson,
  newId,
  Pace,
  type Random,
  SecretBytes,
} from "../../../base/mod.ts";
import type { NodeSigner } from "../../../lib/ca/mod.ts";
import {
  type BootKeyPair,
  bootKeyPair,
  isWeakKey,
  PUBLIC_KEY_BYTES,
} from "../../../lib/esp/mod.ts";
import type { Projection, WorkloadVerdict } from "../../../model/mod.ts";
import type { DatagramSource, PlaceUses } from "../../ports.ts";
import type { Spare } from "../../workloads/spares/spare.ts";
import type { OwnMove } from "../merge/addresses.ts";
import { MessageParts } from "../message_parts.ts";
import { type LaterKeys, type PeerTarget, SenderCheck } from "../signed_datagram.ts";
import {
  decodeStatement,
  encodeStatement,
  openPlaces,
  sealPlaces,
  type StatementMessage,
} from "./message.ts";
import { type StatementPeer, statementPeersOf } from "./peers.ts";
import {
  afterSilence,
  asNewer,
  basisOf,
  type HostStatement,
  type HostStatements,
  isKnownToLeader,
  type StatedPlaces,
  statePlaces,
} from "./statement.ts";
import { PeerTalk } from "./talk.ts";

/** How often a host asks again: a peer that has booted with a leader does not know that it is waited for. */
const REPEAT = { nearMs: 4_000, farMs: 15_000, perPeerMs: 250 } as const;
/** Maximum pause between the questions of a host with a leader to a silent peer. */
const LED_PAUSE_MS = 60_000;
/** How long a peer may be silent before a host with a leader goes by that. */
const DOUBT_MS = 10_000;
/** Maximum time for which a peer's places override the projection while both hosts have a leader. */
const CATCH_UP_MS = 30_000;
/** Number of repeats for which a peer that has asked is told of changes. */
const TOLD_REPEATS = 3;
/** How often the old address of a peer is asked before a new one counts, and when an unanswered claim ends. */
const MOVE = { probes: 5, lastProbe: 12, pauseMs: 400 } as const;
/** Maximum rate of questions: in a large cluster, all hosts lose the leader together. */
const QUESTIONS = { costMs: 50, burst: 64 } as const;
/** Maximum rate of broadcasts. */
const BROADCASTS = { costMs: 500, burst: 32 } as const;

/** Ports of a {@linkcode StatementExchange}. */
export interface StatementExchangeOptions {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly random: Random;
  readonly signer: NodeSigner;
  readonly laterKeys?: LaterKeys;
  /** What an earlier process has stored in this boot and this incarnation. */
  readonly statements: HostStatements;
  /** Stores them for the next process; false: that has failed. */
  store(statements: HostStatements): boolean;
  /** The datagram may be lost. It must not leave before the kernel has what was heard. */
  send(datagram: Bytes, peer: StatementPeer, target: PeerTarget): void;
}

/** All else that the exchange depends on. */
export interface StatementSituation {
  /** As the leader has sent it. */
  readonly projection: Projection;
  /** The revision of the cluster's state that it was made from. */
  readonly revision: number;
  /** The VTEP address that this machine has. */
  readonly address: string;
  readonly uses: PlaceUses;
  /** Absent: the host has judged no workload. */
  readonly verdicts?: readonly WorkloadVerdict[];
  readonly spares: readonly Spare[];
  readonly isOffline: boolean;
  /** Whether the projection is the leader's present word. During an election, a host is neither led nor offline. */
  readonly isLed: boolean;
}

/** The exchange of one host, in one incarnation. */
export class StatementExchange {
  readonly #options: StatementExchangeOptions;
  readonly #session: BootKeyPair;
  readonly #senders: SenderCheck;
  readonly #parts: MessageParts<StatementMessage>;
  readonly #questions: Pace;
  readonly #broadcasts: Pace;
  readonly #talks = new Map<Id, PeerTalk>();
  #statements: HostStatements;
  #situation: StatementSituation;
  #peers: ReadonlyMap<Id, StatementPeer> | null = null;
  #move: OwnMove | null = null;
  #counter = 0;

  /** Sends nothing before the first tick. */
  constructor(options: StatementExchangeOptions, situation: StatementSituation) {
    const { clock, random } = this.#options = options;
    this.#session = bootKeyPair(new SecretBytes(random.bytes(PUBLIC_KEY_BYTES)));
    this.#senders = new SenderCheck(clock, options.laterKeys);
    this.#parts = new MessageParts({
      kind: "statement",
      clock,
      encode: encodeStatement,
      decode: decodeStatement,
      isOfPeer: (unverified, address) => {
        const peer = this.#allPeers.get(unverified.message.from);
        if (peer === undefined) return false;
        const isExpected = address === this.sourceOf(peer)?.address;
        const origin = { address, isExpected, isAnswer: false };
        return this.#senders.isSignedBy(peer, unverified, this.#situation.projection, origin);
      },
    });
    this.#questions = new Pace(clock, QUESTIONS.burst * QUESTIONS.costMs);
    this.#broadcasts = new Pace(clock, BROADCASTS.burst * BROADCASTS.costMs);
    this.#statements = options.statements;
    this.#situation = situation;
    this.#dropFormerPeers();
  }

  /** What peers have said. It stays the same object until that changes. */
  get statements(): HostStatements {
    return this.#statements;
  }

  /** This host's new address, while peers have it and the leader does not. It stays the same object until that changes. */
  get move(): OwnMove | null {
    return this.#move;
  }

  /** Whether there is nothing to say. A tick and a new situation then cost nothing. */
  get isIdle(): boolean {
    const { isOffline, spares } = this.#situation;
    return !isOffline && this.#talks.size + this.#statements.size === 0 && !spares.some(isKnown);
  }

  /** Undefined: this node is no peer. */
  peerOf(nodeId: Id): StatementPeer | undefined {
    return this.#allPeers.get(nodeId);
  }

  /** Where a peer is known to be; null: it is in a different site, and has not answered. */
  sourceOf(peer: Pick<StatementPeer, "nodeId" | "address" | "isFar">): DatagramSource | null {
    return peer.isFar
      ? this.#talks.get(peer.nodeId)?.source ?? null
      : { address: this.#addressOf(peer) };
  }

  /** The addresses of the peers of this site that may know an endpoint on a network by a name that it no longer has. */
  unconfirmedOn(networkId: Id): readonly string[] {
    return [...this.#allPeers.values()].filter(({ nodeId, isFar, networkIds }) =>
      !isFar && networkIds.includes(networkId) && this.#talks.get(nodeId)?.isConfirmed !== true
    ).map((peer) => this.#addressOf(peer));
  }

  /** The addresses of the peers of this site that have left questions unanswered for this long. */
  silentPeers(forMs: number = DOUBT_MS): readonly string[] {
    return [...this.#talks].flatMap(([nodeId, talk]) => {
      const peer = this.#allPeers.get(nodeId);
      return peer && !peer.isFar && this.#isSilent(talk, forMs) ? this.#addressOf(peer) : [];
    });
  }

  /** Whether a peer has answered lately and after that moment, while one of the two hosts has no leader. */
  answersOffline(nodeId: Id, sinceMs: number): boolean {
    const [peer, talk] = [this.#allPeers.get(nodeId), this.#talks.get(nodeId)];
    if (!peer || !talk?.last || this.#isSilent(talk, REPEAT.nearMs)) return false;
    const isRecent = this.#nowMs - talk.heardAtMs < TOLD_REPEATS * this.#repeatMs(peer);
    return isRecent && talk.heardAtMs > sinceMs && (this.#situation.isOffline || !talk.last.isLed);
  }

  /** Asks the peers of this site for this long, or until they answer, also with a leader. Tick afterwards. */
  probe(forMs: number): void {
    for (const peer of this.#allPeers.values().filter(({ isFar }) => !isFar)) {
      const talk = this.#talkWith(peer);
      talk.probedUntilMs = this.#nowMs + forMs;
      talk.hurry(this.#nowMs);
      talk.forgetQuestions();
    }
  }

  /** Takes a new situation. Tick afterwards. */
  set(situation: StatementSituation): void {
    const before = this.#situation;
    const differs = (...keys: (keyof StatementSituation)[]): boolean =>
      keys.some((key) => situation[key] !== before[key]);
    this.#situation = situation;
    if (differs("address")) this.#talks.clear();
    if (differs("address") || !this.#hasMoved || situation.projection.workAlone === "off") {
      this.#move = null;
    }
    if (differs("projection")) {
      this.#peers = null;
      this.#dropFormerPeers();
    }
    if (!differs("projection", "uses", "verdicts", "isOffline", "isLed")) return;
    for (const [nodeId, talk] of this.#talks) {
      const peer = this.#allPeers.get(nodeId);
      if (peer === undefined) this.#talks.delete(nodeId);
      else talk.follow(basisOf(peer), this.#placesFor(peer), this.#nowMs);
      if (differs("isOffline", "isLed")) talk.hurry(this.#nowMs);
      // A workload that starts without a leader waits until the peers have its names.
      if (differs("isOffline", "isLed") || !situation.isLed) talk.forgetQuestions();
    }
  }

  /** Takes a datagram. Only a signed message of a peer gets an answer, and only a fresh one changes anything. Tick afterwards. */
  receive(datagram: Uint8Array, source: DatagramSource): void {
    const unverified = this.#parts.decode(datagram, source.address);
    const peer = unverified && this.#allPeers.get(unverified.message.from);
    if (!unverified || !peer) return;
    const { message } = unverified;
    // Within a site, a different source shows a NAT or a recording.
    if (!peer.isFar && message.address !== source.address) return;
    const known = this.#talks.get(peer.nodeId);
    const origin = {
      address: source.address,
      isExpected: source.address === this.sourceOf(peer)?.address,
      isAnswer: message.echo === known?.challenge || message.echo === known?.move?.challenge,
    };
    if (!this.#senders.isSignedBy(peer, unverified, this.#situation.projection, origin)) return;
    const talk = this.#talkWith(peer);
    if (message.address !== this.#addressOf(peer)) this.#hearOfMove(peer, talk, message, source);
    else if (talk.isFresh(message)) this.#take(peer, talk, message, source);
    else if (message.asks && message.echo !== talk.challenge) {
      this.#send(peer, talk, [source], { echo: message.nonce, asks: talk.takeQuestion() });
    }
  }

  /** Sends what is due. @returns the time until the next tick; `Infinity`: none is needed */
  tick(): number {
    if (this.isIdle) return Infinity;
    const nowMs = this.#nowMs;
    const asked: (readonly [StatementPeer, PeerTalk])[] = [];
    let nextAtMs = Infinity;
    for (const peer of this.#allPeers.values()) {
      const talk = this.#talks.get(peer.nodeId);
      if (talk !== undefined && this.#situation.isLed && this.#isSilent(talk)) this.#doubt(peer);
      const endsAtMs = (talk?.heardAtMs ?? -Infinity) + TOLD_REPEATS * this.#repeatMs(peer);
      const isWaitedFor = nowMs < endsAtMs && talk?.last && !talk.isConfirmed;
      if (isWaitedFor || this.#mustAsk(peer, talk)) asked.push([peer, this.#talkWith(peer)]);
      else if (nowMs < endsAtMs) nextAtMs = Math.min(nextAtMs, endsAtMs);
      else if (!this.#mayKnowSpares(peer)) this.#talks.delete(peer.nodeId);
    }
    // The hosts of this site come first, however many others are out of reach.
    asked.sort(([a, one], [b, other]) =>
      Number(a.isFar) - Number(b.isFar) || one.dueAtMs - other.dueAtMs
    );
    for (const [peer, talk] of asked) {
      const isDue = talk.dueAtMs <= nowMs && this.#questions.waitMs("") === 0;
      if (isDue && talk.takeQuestion()) this.#ask(peer, talk);
      nextAtMs = Math.min(nextAtMs, Math.max(talk.dueAtMs, nowMs + talk.waitMs));
    }
    return Math.max(nextAtMs - nowMs, 2 * QUESTIONS.costMs);
  }

  get #nowMs(): number {
    return this.#options.clock.monotonicMs();
  }

  get #allPeers(): ReadonlyMap<Id, StatementPeer> {
    return this.#peers ??= statementPeersOf(this.#situation.projection);
  }

  get #hasMoved(): boolean {
    return this.#situation.address !== this.#situation.projection.node.vtepAddress;
  }

  #addressOf({ nodeId, address }: Pick<StatementPeer, "nodeId" | "address">): string {
    return this.#statements.get(nodeId)?.address ?? address;
  }

  #placesFor({ ownEndpoints }: StatementPeer): StatedPlaces {
    const { uses, verdicts = [] } = this.#situation;
    return statePlaces(ownEndpoints.flat(), uses, verdicts);
  }

  #repeatMs({ isFar }: StatementPeer): number {
    return Math.max(isFar ? REPEAT.farMs : REPEAT.nearMs, REPEAT.perPeerMs * this.#allPeers.size);
  }

  #isSilent({ silentSinceMs }: PeerTalk, forMs: number = DOUBT_MS): boolean {
    return silentSinceMs !== null && this.#nowMs - silentSinceMs >= forMs;
  }

  #mayKnowSpares({ isFar, networkIds }: StatementPeer): boolean {
    return !isFar &&
      this.#situation.spares.some((one) => isKnown(one) && networkIds.includes(one.networkId));
  }

  #mustAsk(peer: StatementPeer, talk: PeerTalk | undefined): boolean {
    return this.#situation.isOffline || this.#move !== null || this.#statements.has(peer.nodeId) ||
      Boolean(talk?.move) || this.#nowMs < (talk?.probedUntilMs ?? -Infinity) ||
      (talk?.isConfirmed !== true && this.#mayKnowSpares(peer));
  }

  #talkWith(peer: StatementPeer): PeerTalk {
    const talk = this.#talks.get(peer.nodeId) ??
      new PeerTalk(this.#options, basisOf(peer), this.#placesFor(peer));
    this.#talks.set(peer.nodeId, talk);
    return talk;
  }

  #ask(peer: StatementPeer, talk: PeerTalk): void {
    this.#questions.charge("", QUESTIONS.costMs);
    const known = this.sourceOf(peer);
    const isSilent = talk.silentSinceMs !== null;
    const search: PeerTarget[] = [];
    if (known === null || (isSilent && (peer.isFar || known.address !== peer.address))) {
      search.push("projected");
    }
    if (isSilent && this.#broadcasts.waitMs("") === 0) {
      this.#broadcasts.charge("", BROADCASTS.costMs);
      search.push("broadcast");
    }
    if (known !== null) this.#send(peer, talk, [known], { sealed: this.#seal(talk) });
    if (search.length > 0) this.#send(peer, talk, search, {});
    talk.asked(this.#nowMs, this.#situation.isLed ? LED_PAUSE_MS : this.#repeatMs(peer));
    const { move } = talk;
    if (move === null) return;
    this.#send(peer, talk, [move.source], { nonce: move.challenge });
    talk.dueAtMs = this.#nowMs + MOVE.pauseMs;
    if (++move.probes >= MOVE.lastProbe) talk.move = null;
  }

  #hearOfMove(
    peer: StatementPeer,
    talk: PeerTalk,
    message: StatementMessage,
    source: DatagramSource,
  ): void {
    const { address, echo, nonce, asks } = message;
    if (talk.move === null) {
      // Not at once: a copy that was refused would be probed without a pause.
      talk.dueAtMs = Math.min(talk.dueAtMs, this.#nowMs + MOVE.pauseMs);
      talk.move = { address, source, challenge: newId(this.#options.random), probes: 0 };
    }
    const { move } = talk;
    if (move.address !== address) return;
    if (echo === move.challenge && move.probes >= MOVE.probes) {
      this.#take(peer, talk, message, source);
    } else if (asks) {
      this.#send(peer, talk, [source], { nonce: move.challenge, echo: nonce, asks: false });
    }
  }

  /** Takes a fresh message, unless it cannot be stored. */
  #take(
    peer: StatementPeer,
    talk: PeerTalk,
    message: StatementMessage,
    source: DatagramSource,
  ): void {
    const { sealed, session, version, nonce, taken } = message;
    if (session !== talk.last?.session && isWeakKey(decodeBase64url(session))) return;
    const opened = sealed === null ? null : openPlaces(sealed, this.#session, session);
    const heard = opened === null ? talk.heard : { places: opened, version };
    const hasPlaces = heard?.version === version;
    talk.ledSinceMs = message.isLed && this.#situation.isLed
      ? talk.ledSinceMs ?? this.#nowMs
      : null;
    let places = hasPlaces ? heard.places : this.#statements.get(peer.nodeId)?.places ?? null;
    if (hasPlaces && message.revision > this.#situation.revision) {
      places = asNewer(heard.places, peer);
    }
    const isStored = this.#put(peer, {
      address: message.address === peer.address && talk.ledSinceMs !== null
        ? null
        : message.address,
      places: places === null || this.#hasLeaderCaughtUp(peer, talk, places) ? null : places,
      basis: talk.basis,
    });
    if (!isStored) return;
    // An answer asks only after news, or two hosts would never pause while one cannot take what the other says.
    const isNews = nonce !== talk.last?.nonce || taken !== talk.last.taken ||
      version !== talk.last.version;
    talk.heard = heard;
    talk.answered(message, source, this.#nowMs);
    const isFound = message.peerAddress === this.#situation.address;
    if (!peer.isFar) this.#noteAddresses(peer, message);
    const isSettled = hasPlaces && talk.isConfirmed && isFound;
    if (isSettled) Object.assign(talk, { tries: 0, dueAtMs: this.#nowMs + this.#repeatMs(peer) });
    const asks = isNews && isFound && !isSettled && talk.takeQuestion();
    if (message.asks || asks) this.#send(peer, talk, [source], { asks, sealed: this.#seal(talk) });
  }

  #hasLeaderCaughtUp(peer: StatementPeer, { ledSinceMs }: PeerTalk, places: StatedPlaces): boolean {
    return ledSinceMs !== null && (this.#nowMs - ledSinceMs >= CATCH_UP_MS ||
      isKnownToLeader(places, peer, this.#situation.projection.absent ?? []));
  }

  /** A peer of this site has answered at its address, so no other is there. It may also have taken this host's new one. */
  #noteAddresses({ nodeId }: StatementPeer, message: StatementMessage): void {
    for (const [id, statement] of this.#statements) {
      if (id === nodeId || statement.address !== message.address || this.#allPeers.get(id)?.isFar) {
        continue;
      }
      this.#put({ nodeId: id }, { ...statement, address: null });
    }
    const { address, isOffline } = this.#situation;
    if (!this.#hasMoved || message.peerAddress !== address || this.#move?.takenBy.has(nodeId)) {
      return;
    }
    // A move that begins with a leader is the leader's to decide.
    if (!isOffline && this.#move === null) return;
    this.#move = { address, takenBy: new Set(this.#move?.takenBy).add(nodeId) };
  }

  #doubt(peer: StatementPeer): void {
    const before = this.#statements.get(peer.nodeId);
    if (before === undefined) return;
    const after = afterSilence(before, peer);
    const isLeaders = this.#allPeers.values().some(({ address }) => address === after.address);
    this.#put(peer, isLeaders ? { ...after, address: null } : after);
  }

  /** False: it could not be stored. */
  #put({ nodeId }: Pick<StatementPeer, "nodeId">, statement: HostStatement): boolean {
    const isEmpty = statement.address === null && statement.places === null;
    if (isSameJson(this.#statements.get(nodeId) ?? null, isEmpty ? null : statement)) return true;
    const next = new Map(this.#statements).set(nodeId, statement);
    if (isEmpty) next.delete(nodeId);
    if (!this.#options.store(next) && !isEmpty) return false;
    this.#statements = next;
    return true;
  }

  #dropFormerPeers(): void {
    const left = [...this.#statements].filter(([nodeId]) => this.#allPeers.has(nodeId));
    if (left.length < this.#statements.size) this.#options.store(this.#statements = new Map(left));
  }

  #seal(talk: PeerTalk): string | null {
    const { last, isConfirmed, own: { places, version }, sealed } = talk;
    if (last === null || isConfirmed) return null;
    const { session } = last;
    if (sealed?.version === version && sealed.session === session) return sealed.text;
    const text = sealPlaces(places, this.#session, session, this.#options.random);
    talk.sealed = { version, session, text };
    return text;
  }

  /** @param fields those that differ from a question without places */
  #send(
    peer: StatementPeer,
    talk: PeerTalk,
    targets: readonly PeerTarget[],
    fields: Partial<StatementMessage>,
  ): void {
    const { projection, address, isLed, revision } = this.#situation;
    const message: StatementMessage = {
      from: projection.node.id,
      to: peer.nodeId,
      address,
      peerAddress: this.#addressOf(peer),
      session: encodeBase64url(this.#session.publicKey),
      counter: ++this.#counter,
      nonce: talk.challenge,
      echo: talk.last?.nonce ?? null,
      asks: true,
      isLed,
      revision,
      version: talk.own.version,
      taken: talk.heard?.version ?? null,
      sealed: null,
      ...fields,
    };
    for (const datagram of this.#parts.encode(message, projection, this.#options.signer)()) {
      for (const target of targets) this.#options.send(datagram, peer, target);
    }
  }
}

/** Whether a peer may know a spare by a name. */
function isKnown({ state, knownAs }: Spare): boolean {
  return state === "spare" && knownAs.length > 0;
}
