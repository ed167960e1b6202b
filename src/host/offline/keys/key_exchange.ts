/**
 * Hosts tell each other what they would have told the leader: their boot keys, and the epochs that they receive.
 *
 *     A has booted                                   B
 *     key A, challenge a1                       ─►           not fresh: changes nothing
 *     takes key B, installs SAs                 ◄─   key B, challenge b1, echo a1
 *     key A, challenge a2, echo b1              ─►   takes key A, installs SAs
 *     sends                                     ◄─   receives epoch 7 under A and B
 *     receives epoch 7 under A and B            ─►   sends
 *
 * The journal keeps a key from being installed twice, whatever a peer says. But a pair that goes back to an earlier key stays
 * closed until the next epoch, and that needs a leader. So keys are taken only in the order in which their host made them:
 *
 * 1. A message counts only if it echoes the present challenge. So it was signed after that was drawn.
 * 2. The challenge is drawn anew whenever this host learns of a different key of the peer, from the peer or from the leader.
 *    It is also drawn anew when a borrower names different loan secrets.
 * 3. A key from the leader does not replace what the peer has said: it may be one that the peer had in between. The peer is asked.
 *
 * Further rules:
 *
 * - Only a holder in the projection may send. A datagram shows its certificate's key, or a successor of that key.
 * - A peer's message overrides the projection, until that has both boot keys and the peer's report. If the leader names a third
 *   key, the host asks the peer. After 10 s without an answer it accepts the leader's key, if the peer has reported with it.
 * - With a leader, a host first waits 3 s for the peer's report, and does not ask a peer that has had its current key.
 * - A peer's answer says whether it has seen SAs under these two keys. If so, a host that knows of none was restored from a
 *   snapshot, and installs none. The peer remembers that in `/run`, because a new leader has no reports of an unreachable host.
 *
 * If A has missed epochs, B lends it the newest one along with its first word of SAs: see `loans.ts`.
 *
 * A host asks until it can send, and answers with or without a leader. Pure: time, chance and all effects are ports.
 */
import {
  Backoff,
  type Bytes,
  type Clock,
  decodeBase64url,
  type Id,
  isSameJson,
  newId,
  Pace,
  type Random,
} from "../../../base/mod.ts";
import type { NodeSigner } from "../../../lib/ca/mod.ts";
import { type BootKeyPair, isWeakKey } from "../../../lib/esp/mod.ts";
import type { EncryptionStatus, Projection } from "../../../model/mod.ts";
import { BOOT_KEY_PACE, receivedFrom } from "../../../protocol/mod.ts";
import { loanNamesOf } from "./loan_secrets.ts";
import {
  awaitsRequest,
  type LoanParties,
  loansTo,
  newestEpochs,
  withLoans,
  withNamedSecrets,
} from "./loans.ts";
import {
  decodeMessage,
  encodeMessage,
  type EpochsByNetwork,
  type KeyMessage,
  type SecretByNetwork,
} from "./message.ts";
import {
  encryptionIn,
  type ExchangePeer,
  exchangePeersOf,
  holderIn,
  type SharedNetwork,
} from "./peers.ts";
import { MessageParts } from "../message_parts.ts";
import { type LaterKeys, SenderCheck } from "../signed_datagram.ts";
import {
  borrowedOn,
  isInDoubt,
  isReported,
  knownEpochs,
  type OwnKeys,
  type Statement,
  type Statements,
  withMessage,
} from "./statements.ts";

/** How long a host waits for an answer. The pause doubles. It stays short without a leader: the peer may have retired the epoch in use. */
const PAUSES = {
  quick: { firstMs: 250, longestMs: 4_000 },
  slow: { firstMs: 250, longestMs: 60_000 },
} as const;
/** How long a host with a leader waits for a peer's report before it asks the peer. The leader gathers reports for each peer. */
const LEADER_FIRST = { ms: 3_000, perPeerMs: 10 } as const;
/** How long a peer may leave a doubt open before the leader's key is taken. Its firewall may be closed since its boot. */
const DOUBT_MS = 10_000;
/** Maximum number of questions in one tick, and the time until the next ones. */
const QUESTIONS = { perTick: 32, pauseMs: 100 } as const;

/** The SAs that the kernel has, and the projection that it has them from. */
export interface InstalledSas {
  readonly projection?: Projection;
  readonly encryption: ReadonlyMap<Id, EncryptionStatus>;
}

/** Ports of a {@linkcode KeyExchange}. */
export interface KeyExchangeOptions {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly random: Random;
  readonly signer: NodeSigner;
  readonly laterKeys?: LaterKeys;
  /** What an earlier process has stored in this boot and this incarnation. */
  readonly statements: Statements;
  /** Stores them for the next process; false: that has failed. The kernel gets no key that the next process would lack. */
  store(statements: Statements): boolean;
  /** By peer, the two keys under which it has once had SAs, as an earlier process has stored them. */
  readonly pairings: ReadonlyMap<Id, string>;
  storePairings(pairings: ReadonlyMap<Id, string>): void;
  /** The boot key with this public half; null: the host no longer has it. */
  pairOf(ownKey: string): BootKeyPair | null;
  /** The IP address at which a peer is known to be; null: it has not been found. */
  addressOf(peer: ExchangePeer): string | null;
  installed(): InstalledSas;
  /** The datagram may be lost. */
  send(datagram: Bytes, to: ExchangePeer): void;
  /** A loan under X25519 alone is on the wire, in either direction. Called once for each offer. */
  onClassicalLoan?(peer: ExchangePeer, loans: SecretByNetwork): void;
}

/** All else that the exchange depends on. */
export interface Situation {
  readonly projection: Projection;
  /** Public half of this host's present boot key. */
  readonly ownKey: string;
  readonly isAlone: boolean;
  /** Whether this host uses an address that the leader has not committed. */
  readonly isMoving: boolean;
}

/** Why this host sends nothing to a peer on a network. */
export interface ClosedPair {
  readonly peer: ExchangePeer;
  readonly network: string;
  readonly reason: "silent" | "no-sas" | "no-common-epoch" | "set-back";
}

/** What a process remembers of its talk with one peer. */
interface Talk {
  challenge: Id;
  /** The peer's keys and the names of its loan secrets, as they were known when the challenge was drawn. */
  drawnFor: string;
  /** The peer's challenge in its last fresh message. */
  echo: Id | null;
  /** Null while there is nothing to ask. */
  asking: { atMs: number; readonly pauses: Backoff; readonly address: string | null } | null;
  doubtSinceMs: number | null;
  /** A question is repeated without a new signature. */
  sent: { readonly message: KeyMessage; readonly datagrams: () => readonly Bytes[] } | null;
  /** The peer knows of SAs of this host that this host does not remember. */
  isSetBack: boolean;
  /** The last offers that were passed to `onClassicalLoan`, by direction. */
  readonly classical: { sent?: string; received?: string };
}

/** The exchange of one host, in one incarnation. */
export class KeyExchange {
  readonly #options: KeyExchangeOptions;
  readonly #talks = new Map<Id, Talk>();
  /** Peers that have had this host's present key. With a leader they are not asked, so a host that is off costs nothing. */
  readonly #informed = new Set<Id>();
  readonly #senders: SenderCheck;
  readonly #parts: MessageParts<KeyMessage>;
  readonly #newKeys: Pace;
  /** A new leader has no reports of a silent peer, and that peer may come back from a snapshot. */
  readonly #pairings: Map<Id, string>;
  #statements: Statements;
  #situation: Situation;
  #peers: ReadonlyMap<Id, ExchangePeer> | null = null;

  /** Sends nothing before the first tick. */
  constructor(options: KeyExchangeOptions, situation: Situation) {
    this.#options = options;
    this.#statements = options.statements;
    this.#pairings = new Map(options.pairings);
    this.#situation = situation;
    this.#senders = new SenderCheck(options.clock, options.laterKeys);
    this.#parts = new MessageParts({
      kind: "keys",
      clock: options.clock,
      encode: encodeMessage,
      decode: decodeMessage,
      isOfPeer: (unverified, address) => {
        const peer = this.peers.get(unverified.message.from);
        if (peer === undefined) return false;
        const origin = {
          address,
          isExpected: address === options.addressOf(peer),
          isAnswer: false,
        };
        return (origin.isExpected || peer.isFar) &&
          this.#senders.isSignedBy(peer, unverified, this.#situation.projection, origin);
      },
    });
    this.#newKeys = new Pace(options.clock, (BOOT_KEY_PACE.burst - 1) * BOOT_KEY_PACE.costMs);
    this.#dropOutdated();
  }

  /** What peers have said, and the projection does not say yet. It stays the same object until that changes. */
  get statements(): Statements {
    return this.#statements;
  }

  /** The hosts that take part, by node. */
  get peers(): ReadonlyMap<Id, ExchangePeer> {
    return this.#peers ??= exchangePeersOf(this.#situation.projection);
  }

  /** Takes a new situation. Tick afterwards. */
  set(situation: Situation): void {
    const before = this.#situation;
    this.#situation = situation;
    if (situation.projection !== before.projection) this.#peers = null;
    if (situation.ownKey !== before.ownKey) {
      this.#informed.clear();
      this.#talks.clear();
    }
    if (situation.isAlone !== before.isAlone) {
      for (const talk of this.#talks.values()) talk.asking = null;
    }
    this.#dropOutdated();
  }

  /**
   * Takes a datagram. Only a signed message of a peer gets an answer, and only a fresh one changes anything.
   *
   * @param source its IP address, in canonical text
   */
  receive(datagram: Uint8Array, source: string): void {
    const { projection, ownKey } = this.#situation;
    const unverified = this.#parts.decode(datagram, source);
    if (unverified === null) return;
    const { message } = unverified;
    const peer = this.peers.get(message.from);
    if (peer === undefined || message.bootKey === ownKey) return;
    const isExpected = source === this.#options.addressOf(peer);
    if (!isExpected && !peer.isFar) return;
    const isAnswer = message.echo === this.#talks.get(peer.nodeId)?.challenge;
    const origin = { address: source, isExpected, isAnswer };
    if (!this.#senders.isSignedBy(peer, unverified, projection, origin)) return;
    const { challenge, echo } = this.#talkWith(peer);
    if (message.echo !== challenge) {
      if (message.asks) {
        this.#send(peer, message.nonce, { asks: this.#lacks(peer), stale: message });
      }
      return;
    }
    const isNewKey = message.bootKey !== this.#keyOf(peer);
    if (isNewKey && !this.#mayTakeKey(peer, message)) return;
    if (!this.#take(peer, message)) return;
    this.#noteClassical(peer, "received", message);
    // An answer asks only after news, or two hosts without a common epoch would never pause.
    const asks = (isNewKey || message.nonce !== echo) && this.#lacks(peer);
    if (message.asks || asks) this.#send(peer, message.nonce, { asks });
  }

  /**
   * Sends what is due. Call it also when the kernel has changed.
   *
   * @returns the time until the next tick; `Infinity`: none is needed
   */
  tick(): number {
    const nowMs = this.#options.clock.monotonicMs();
    this.#notePairings();
    this.#endDoubts(nowMs);
    for (const id of this.#talks.keys()) if (!this.peers.has(id)) this.#talks.delete(id);
    let questions = 0;
    let nextAtMs = Infinity;
    for (const peer of this.peers.values()) {
      const address = this.#options.addressOf(peer);
      const asks = this.#wantsToAsk(peer) && address !== null;
      if (!asks && !this.#talks.has(peer.nodeId)) continue;
      const talk = this.#talkWith(peer);
      if (talk.asking?.address !== address) talk.asking = null;
      talk.asking = asks ? talk.asking ?? this.#beginAsking(peer, nowMs) : null;
      const { asking } = talk;
      if (asking !== null && asking.atMs <= nowMs && questions++ < QUESTIONS.perTick) {
        asking.atMs = nowMs + asking.pauses.next();
        this.#send(peer, talk.echo, { asks });
      } else if (this.#hasNewSas(peer, talk)) this.#send(peer, talk.echo, { asks: false });
      const doubtEndsMs = (talk.doubtSinceMs ?? Infinity) + DOUBT_MS;
      nextAtMs = Math.min(nextAtMs, asking?.atMs ?? Infinity);
      if (doubtEndsMs > nowMs) nextAtMs = Math.min(nextAtMs, doubtEndsMs);
    }
    return Math.max(nextAtMs - nowMs, QUESTIONS.pauseMs);
  }

  /** The pairs that are closed because one of the two hosts has a key that no leader has passed on. */
  closedPairs(): readonly ClosedPair[] {
    const own = this.#own;
    return [...this.peers.values()].flatMap((peer) => {
      const statement = this.#statements.get(peer.nodeId);
      const isSetBack = this.#talks.get(peer.nodeId)?.isSetBack === true;
      if (statement === undefined && own.projected === own.present && !isSetBack) return [];
      const reasonOn = (network: SharedNetwork): ClosedPair["reason"] => {
        if (isSetBack) return "set-back";
        if (statement?.ownKey !== own.present) return "silent";
        return this.#knownEpochs(peer, network).length > 0 ? "no-common-epoch" : "no-sas";
      };
      return peer.shared.filter((network) => isSetBack || !this.#canSend(peer, network))
        .map((network) => ({ peer, network: network.name, reason: reasonOn(network) }));
    });
  }

  get #own(): OwnKeys {
    return { present: this.#situation.ownKey, projected: this.#situation.projection.node.bootKey };
  }

  #keyOf({ nodeId, projectedKey }: ExchangePeer): string | null {
    return this.#statements.get(nodeId)?.bootKey ?? projectedKey;
  }

  #knownEpochs(peer: ExchangePeer, network: SharedNetwork): readonly number[] {
    return knownEpochs(peer, network, this.#statements.get(peer.nodeId), this.#own);
  }

  #hasSas(peer: ExchangePeer): boolean {
    return peer.shared.some((network) => this.#knownEpochs(peer, network).length > 0);
  }

  #pairingWith(peer: ExchangePeer): string {
    return `${this.#situation.ownKey} ${this.#keyOf(peer)}`;
  }

  /** Whether this host has ever heard that the peer has SAs under its own present key and the one of the statement. */
  #isPaired(peer: ExchangePeer, statement: Statement | undefined): boolean {
    const own = this.#own;
    const keys = `${own.present} ${statement?.bootKey ?? peer.projectedKey}`;
    return this.#pairings.get(peer.nodeId) === keys ||
      peer.shared.some((network) => knownEpochs(peer, network, statement, own).length > 0);
  }

  #loanParties(peer: ExchangePeer): LoanParties | null {
    const { projection, ownKey } = this.#situation;
    const own = this.#options.pairOf(ownKey);
    return own && { projection, own, peer };
  }

  #notePairings(): void {
    const added = [...this.peers.values()].filter((peer) =>
      this.#pairings.get(peer.nodeId) !== this.#pairingWith(peer) && this.#hasSas(peer)
    );
    if (added.length === 0) return;
    for (const id of this.#pairings.keys()) if (!this.peers.has(id)) this.#pairings.delete(id);
    for (const peer of added) this.#pairings.set(peer.nodeId, this.#pairingWith(peer));
    this.#options.storePairings(this.#pairings);
  }

  #canSend(peer: ExchangePeer, network: SharedNetwork): boolean {
    const loan = borrowedOn(network, this.#statements.get(peer.nodeId), this.#situation.ownKey);
    return this.#knownEpochs(peer, network)
      .some((epoch) => network.epochs.includes(epoch) || epoch === loan?.epoch);
  }

  #isInDoubt({ nodeId, projectedKey }: ExchangePeer): boolean {
    const statement = this.#statements.get(nodeId);
    return statement !== undefined && isInDoubt(statement, projectedKey);
  }

  /** Whether this host needs a word of the peer. */
  #lacks(peer: ExchangePeer): boolean {
    return this.#isInDoubt(peer) || !peer.shared.every((network) => this.#canSend(peer, network));
  }

  #wantsToAsk(peer: ExchangePeer): boolean {
    if (!this.#lacks(peer)) {
      this.#informed.add(peer.nodeId);
      // The leader was lost in the middle of a rotation, and the peer may go on to retire the epoch in use.
      return this.#situation.isAlone && peer.shared.some((one) => {
        const loan = borrowedOn(one, this.#statements.get(peer.nodeId), this.#situation.ownKey);
        return !this.#knownEpochs(peer, one).includes(loan?.epoch ?? one.epochs[0] ?? 0);
      });
    }
    return this.#isUrgent(peer) || !this.#informed.has(peer.nodeId);
  }

  #isUrgent({ nodeId }: ExchangePeer): boolean {
    return this.#situation.isAlone || this.#statements.has(nodeId);
  }

  #beginAsking(peer: ExchangePeer, nowMs: number): Talk["asking"] {
    const { ms, perPeerMs } = LEADER_FIRST;
    return {
      address: this.#options.addressOf(peer),
      atMs: this.#isUrgent(peer) ? nowMs : nowMs + ms + perPeerMs * this.peers.size,
      pauses: new Backoff(this.#situation.isAlone ? PAUSES.quick : PAUSES.slow),
    };
  }

  #talkWith(peer: ExchangePeer): Talk {
    const { seedId = null, chainId = null } = this.#statements.get(peer.nodeId) ?? {};
    const drawnFor = `${peer.projectedKey} ${this.#keyOf(peer)} ${seedId} ${chainId}`;
    const known = this.#talks.get(peer.nodeId);
    if (known?.drawnFor === drawnFor) return known;
    const talk: Talk = {
      challenge: newId(this.#options.random),
      drawnFor,
      echo: known?.echo ?? null,
      asking: null,
      doubtSinceMs: null,
      sent: known?.sent ?? null,
      isSetBack: false,
      classical: known?.classical ?? {},
    };
    this.#talks.set(peer.nodeId, talk);
    return talk;
  }

  #mayTakeKey(peer: ExchangePeer, { bootKey, peerKey, isPaired }: KeyMessage): boolean {
    // Then this machine was set back to a snapshot, and its journal lacks SAs that it has used. But a report to the leader
    // speaks of the projection's key, also while that is in doubt.
    if (isPaired && peerKey === this.#situation.ownKey && bootKey !== peer.projectedKey) {
      this.#talkWith(peer).isSetBack = true;
      return false;
    }
    if (this.#newKeys.waitMs(peer.nodeId) > 0 || isWeakKey(decodeBase64url(bootKey))) return false;
    this.#newKeys.charge(peer.nodeId, BOOT_KEY_PACE.costMs);
    return true;
  }

  /** Takes a fresh message; false: it could not be stored. */
  #take(peer: ExchangePeer, message: KeyMessage): boolean {
    const before = this.#statements.get(peer.nodeId);
    const { ownKey } = this.#situation;
    const said = withMessage(before, message, peer, ownKey);
    const sameKeys = withMessage(before, { ...message, receives: {} }, peer, ownKey);
    const parties = this.#isPaired(peer, sameKeys) ? null : this.#loanParties(peer);
    const loaned = parties === null ? said : withLoans(said, message, parties);
    const statement = withNamedSecrets(loaned, message);
    const next = new Map(this.#statements).set(peer.nodeId, statement);
    if (this.#isOutdated(peer, statement)) next.delete(peer.nodeId);
    if (!isSameJson(before ?? null, next.get(peer.nodeId) ?? null)) {
      if (!this.#options.store(next)) return false;
      this.#statements = next;
    }
    Object.assign(this.#talkWith(peer), { echo: message.nonce, doubtSinceMs: null });
    return true;
  }

  /** Whether the projection says all that the statement does. */
  #isOutdated(peer: ExchangePeer, statement: Statement): boolean {
    const { bootKey, receives } = statement;
    if (peer.shared.some((one) => borrowedOn(one, statement, this.#situation.ownKey))) return false;
    // The commit of the address will void the peer's report, and the pair would pause until the next one.
    if (this.#situation.isMoving) return false;
    return peer.projectedKey === bootKey && isReported(peer, this.#own) &&
      peer.shared.every(({ id, epochs, reported }) => {
        const newest = epochs.find((epoch) => receives[id]?.includes(epoch)) ?? 0;
        return reported.some((epoch) => epoch >= newest);
      });
  }

  #dropOutdated(): void {
    this.#drop((peer, statement) => this.#isOutdated(peer, statement));
  }

  #endDoubts(nowMs: number): void {
    this.#drop((peer) => {
      if (!this.#isInDoubt(peer)) return false;
      const sinceMs = this.#talkWith(peer).doubtSinceMs ??= nowMs;
      return nowMs - sinceMs >= DOUBT_MS && isReported(peer, this.#own);
    });
  }

  /**
   * Also drops the statements of hosts that are no longer peers. But a host that has left a network retains its SAs. If it
   * came back with the leader's key of the peer, it would delete them, and the journal lets none back.
   */
  #drop(isOver: (peer: ExchangePeer, statement: Statement) => boolean): void {
    const { retained } = this.#situation.projection;
    const left = [...this.#statements].filter(([nodeId, statement]) => {
      const peer = this.peers.get(nodeId);
      if (peer !== undefined) return !isOver(peer, statement);
      return retained.some(({ peers }) => peers.some((one) => one.nodeId === nodeId));
    });
    if (left.length === this.#statements.size) return;
    this.#statements = new Map(left);
    this.#options.store(this.#statements);
  }

  /** A peer that waits for these need not ask again. */
  #hasNewSas(peer: ExchangePeer, { sent, echo }: Talk): boolean {
    const statement = this.#statements.get(peer.nodeId);
    if (sent === null || echo === null || statement === undefined) return false;
    if (awaitsRequest(statement)) return false;
    return !isSameJson(sent.message.receives, this.#receivesFrom(peer));
  }

  /** The epochs of which the kernel has inbound SAs under the two present keys. */
  #receivesFrom(peer: ExchangePeer): EpochsByNetwork {
    const { projection, encryption: statuses } = this.#options.installed();
    const peerKey = this.#keyOf(peer);
    if (projection?.node.bootKey !== this.#situation.ownKey || peerKey === null) return {};
    return Object.fromEntries(peer.shared.flatMap(({ id }) => {
      const [keys, status] = [encryptionIn(projection, id), statuses.get(id)];
      const holder = keys && holderIn(keys, peer.nodeId);
      if (status === undefined || holder?.bootKey !== peerKey || holder.state === "left") return [];
      const epochs = status.installed.filter((one) => keys?.epochs.some((e) => e.epoch === one));
      const live = receivedFrom({ ...status, epochs }, holder);
      // The status names no borrowed epoch. Its SAs are made in the same round as the others.
      const loan = keys?.borrowed?.find(({ nodeId }) => nodeId === peer.nodeId);
      return [[id, loan === undefined || live.length === 0 ? live : [...live, loan.epoch]]];
    }));
  }

  /** `stale` is the message that this one answers, if that was not fresh. */
  #send(
    peer: ExchangePeer,
    echo: Id | null,
    { asks, stale }: { readonly asks: boolean; readonly stale?: KeyMessage },
  ): void {
    const { projection, ownKey } = this.#situation;
    const talk = this.#talkWith(peer);
    const statement = this.#statements.get(peer.nodeId);
    const isWaiting = awaitsRequest(statement, stale);
    const receives = isWaiting ? {} : this.#receivesFrom(peer);
    const isPaired = this.#isPaired(peer, statement);
    const parties = statement?.behind && statement.ownKey === ownKey && this.#loanParties(peer);
    const message: KeyMessage = {
      from: projection.node.id,
      to: peer.nodeId,
      bootKey: ownKey,
      peerKey: this.#keyOf(peer),
      receives,
      ...(!isPaired && { newest: newestEpochs(peer, receives), ...loanNamesOf(projection) }),
      ...(parties && !isWaiting && loansTo(statement, parties)),
      isPaired,
      nonce: talk.challenge,
      echo,
      asks,
    };
    if (talk.sent === null || !isSameJson(talk.sent.message, message)) {
      talk.sent = {
        message,
        datagrams: this.#parts.encode(message, projection, this.#options.signer),
      };
    }
    for (const datagram of talk.sent.datagrams()) this.#options.send(datagram, peer);
    this.#noteClassical(peer, "sent", message);
  }

  #noteClassical(peer: ExchangePeer, way: keyof Talk["classical"], { lends }: KeyMessage): void {
    if (lends === undefined) return;
    const [{ classical }, offer] = [this.#talkWith(peer), JSON.stringify(lends)];
    if (classical[way] !== offer) this.#options.onClassicalLoan?.(peer, lends);
    classical[way] = offer;
  }
}
