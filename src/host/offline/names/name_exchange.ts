/**
 * A host of release 0.3.0 signs no statements. With such a peer of its site, a host exchanges only the names of spares.
 *
 *     A has given a name                             B
 *     names, version v1                         ─►           not fresh: changes nothing
 *                                               ◄─   v1 is not taken, challenge b1
 *     names, version v1, echo b1                ─►   takes the names
 *     knows that B has no others                ◄─   v1 is taken, challenge b2
 *
 * Names give rights, so a recording must not bring an earlier one back. A message counts only if it echoes the present
 * challenge, and each one that counts ends that challenge. So B takes names only in the order in which A has signed them.
 *
 * A host answers with or without a leader. Pure: time, chance and all effects are ports.
 */
import {
  Backoff,
  type Bytes,
  type Clock,
  type Id,
  isSameJson,
  newId,
  type Random,
} from "../../../base/mod.ts";
import type { NodeSigner } from "../../../lib/ca/mod.ts";
import type { Projection } from "../../../model/mod.ts";
import { DEFAULT_SETTINGS, reachIn } from "../../../protocol/mod.ts";
import { type LaterKeys, SenderCheck, type SigningPeer } from "../signed_datagram.ts";
import { signersOf } from "../statement/peers.ts";
import { decodeNames, encodeNames, type NamesTold, type NamesWanted } from "./name_message.ts";
import { namesOf, type Spare, type SpareNames } from "../../workloads/spares/spare.ts";

/** How long a host waits for an answer. The pause doubles. */
const PAUSES = {
  alone: { firstMs: 250, longestMs: 4_000 },
  led: { firstMs: 250, longestMs: 60_000 },
} as const;
/** How often a host without a leader repeats its names. A peer that has booted with a leader does not ask for them. */
const REPEAT_MS = 5_000;
/** Maximum number of tries to tell a change that the leader passes on, too. */
const COURTESY_TRIES = 5;

/** A host of this site that is on a network with spares. */
export interface NamePeer extends SigningPeer {
  /** Those of these networks that this host is on, too. */
  readonly networkIds: readonly Id[];
}

/** Ports of a {@linkcode NameExchange}. */
export interface NameExchangeOptions {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly random: Random;
  readonly signer: NodeSigner;
  readonly laterKeys?: LaterKeys;
  /** What an earlier process has stored in this boot and this incarnation, by peer. */
  readonly heard: ReadonlyMap<Id, SpareNames>;
  /** Stores them for the next process; false: that has failed. */
  store(heard: ReadonlyMap<Id, SpareNames>): boolean;
  /** The datagram may be lost. It must not leave before the kernel has what was heard. */
  send(datagram: Bytes, to: NamePeer): void;
}

/** All else that the exchange depends on. */
export interface NameSituation {
  readonly projection: Projection;
  readonly spares: readonly Spare[];
  readonly isAlone: boolean;
}

/** What a process remembers of its talk with one peer. */
interface Talk {
  /** What the peer should have. */
  names: SpareNames;
  version: Id;
  /** Whether it has taken this version. */
  isConfirmed: boolean;
  courtesyTries: number;
  /** The peer's challenge. */
  echo: Id | null;
  challenge: Id;
  /** Whether this process has taken a message of the peer. */
  hasHeard: boolean;
  dueAtMs: number;
  pauses: Backoff;
}

/** The exchange of one host, in one incarnation. */
export class NameExchange {
  readonly #options: NameExchangeOptions;
  readonly #senders: SenderCheck;
  readonly #talks = new Map<Id, Talk>();
  #heard: ReadonlyMap<Id, SpareNames>;
  #situation: NameSituation;
  #peers: ReadonlyMap<Id, NamePeer>;

  /** Sends nothing before the first tick. */
  constructor(options: NameExchangeOptions, situation: NameSituation) {
    this.#options = options;
    this.#senders = new SenderCheck(options.clock, options.laterKeys);
    this.#heard = options.heard;
    this.#situation = situation;
    this.#peers = namePeersOf(situation.projection);
  }

  /** What peers have told, by peer. It stays the same object until that changes. */
  get heard(): ReadonlyMap<Id, SpareNames> {
    return this.#heard;
  }

  get hasPeers(): boolean {
    return this.#peers.size > 0;
  }

  /** Takes a new situation. Tick afterwards. */
  set(situation: NameSituation): void {
    const before = this.#situation;
    this.#situation = situation;
    if (situation.projection !== before.projection) this.#peers = namePeersOf(situation.projection);
    for (const [nodeId, talk] of this.#talks) {
      const peer = this.#peers.get(nodeId);
      if (peer === undefined) this.#talks.delete(nodeId);
      else if (!isSameJson(talk.names, this.#namesFor(peer))) {
        Object.assign(talk, this.#newVersion(peer), { courtesyTries: COURTESY_TRIES });
      } else if (situation.isAlone !== before.isAlone) Object.assign(talk, this.#now());
    }
  }

  /** The peers on a network that may know a spare of this host by a name that it no longer has. */
  unconfirmedOn(networkId: Id): readonly NamePeer[] {
    return [...this.#peers.values()].filter(({ nodeId, networkIds }) =>
      networkIds.includes(networkId) && this.#talks.get(nodeId)?.isConfirmed !== true
    );
  }

  /**
   * Takes a datagram. Only a signed message of a peer gets an answer.
   *
   * @param source its IP address, in canonical text
   */
  receive(datagram: Uint8Array, source: string): void {
    const unverified = decodeNames(datagram);
    if (unverified === null) return;
    const { message } = unverified;
    const peer = this.#peers.get(message.from);
    if (peer?.address !== source) return;
    if (!this.#senders.isSignedBy(peer, unverified, this.#situation.projection)) return;
    if ("names" in message) this.#hear(peer, message);
    else this.#answer(peer, message);
  }

  /** Sends what is due. @returns the time until the next tick; `Infinity`: none is needed */
  tick(): number {
    const nowMs = this.#options.clock.monotonicMs();
    let nextAtMs = Infinity;
    for (const peer of this.#peers.values()) {
      const talk = this.#talkWith(peer);
      const [tells, asks] = [this.#mustTell(peer, talk), this.#situation.isAlone && !talk.hasHeard];
      if (!tells && !asks) continue;
      if (talk.dueAtMs <= nowMs) {
        if (tells) this.#tell(peer, talk);
        if (asks) this.#want(peer, talk, { version: null, isTaken: false });
        talk.courtesyTries--;
        talk.dueAtMs = nowMs + (talk.isConfirmed && !asks ? REPEAT_MS : talk.pauses.next());
      }
      nextAtMs = Math.min(nextAtMs, talk.dueAtMs);
    }
    return nextAtMs - nowMs;
  }

  #mustTell({ networkIds }: NamePeer, { names, isConfirmed, courtesyTries }: Talk): boolean {
    const { isAlone, spares } = this.#situation;
    if (isAlone && Object.keys(names).length > 0) return true;
    const isKnown = ({ state, networkId, knownAs }: Spare): boolean =>
      state === "spare" && knownAs.length > 0 && networkIds.includes(networkId);
    return !isConfirmed && (courtesyTries > 0 || spares.some(isKnown));
  }

  #hear(peer: NamePeer, { names, version, echo }: NamesTold): void {
    const talk = this.#talkWith(peer);
    const isTaken = echo === talk.challenge && this.#keep(peer, names);
    if (isTaken) Object.assign(talk, { challenge: newId(this.#options.random), hasHeard: true });
    this.#want(peer, talk, { version, isTaken });
  }

  /** Also drops what former peers have told. */
  #keep({ nodeId }: NamePeer, names: SpareNames): boolean {
    if (isSameJson(this.#heard.get(nodeId) ?? {}, names)) return true;
    const all = [...new Map(this.#heard).set(nodeId, names)];
    const next = new Map(
      all.filter(([id, one]) => this.#peers.has(id) && Object.keys(one).length > 0),
    );
    if (!this.#options.store(next)) return false;
    this.#heard = next;
    return true;
  }

  #answer(peer: NamePeer, { challenge, version, isTaken }: NamesWanted): void {
    const talk = this.#talkWith(peer);
    if (version !== null && version !== talk.version) return;
    const isNews = challenge !== talk.echo;
    talk.echo = challenge;
    if (version !== null && isTaken) talk.isConfirmed = true;
    else if (isNews || version === null) this.#tell(peer, talk);
  }

  #tell(peer: NamePeer, { names, version, echo }: Talk): void {
    this.#send(peer, { names, version, echo });
  }

  #want(
    peer: NamePeer,
    { challenge }: Talk,
    about: Pick<NamesWanted, "version" | "isTaken">,
  ): void {
    this.#send(peer, { challenge, ...about });
  }

  #send(
    peer: NamePeer,
    content: Omit<NamesTold, "from" | "to"> | Omit<NamesWanted, "from" | "to">,
  ): void {
    const { projection } = this.#situation;
    const message = { from: projection.node.id, to: peer.nodeId, ...content };
    this.#options.send(encodeNames(message, projection, this.#options.signer), peer);
  }

  #talkWith(peer: NamePeer): Talk {
    const talk = this.#talks.get(peer.nodeId) ?? {
      ...this.#newVersion(peer),
      courtesyTries: 0,
      echo: null,
      challenge: newId(this.#options.random),
      hasHeard: false,
    };
    this.#talks.set(peer.nodeId, talk);
    return talk;
  }

  #newVersion(
    peer: NamePeer,
  ): Pick<Talk, "names" | "version" | "isConfirmed" | "dueAtMs" | "pauses"> {
    const version = newId(this.#options.random);
    return { names: this.#namesFor(peer), version, isConfirmed: false, ...this.#now() };
  }

  #now(): Pick<Talk, "dueAtMs" | "pauses"> {
    return {
      dueAtMs: -Infinity,
      pauses: new Backoff(PAUSES[this.#situation.isAlone ? "alone" : "led"]),
    };
  }

  #namesFor({ networkIds }: NamePeer): SpareNames {
    return namesOf(
      this.#situation.spares.filter(({ networkId }) => networkIds.includes(networkId)),
    );
  }
}

function namePeersOf(projection: Projection): ReadonlyMap<Id, NamePeer> {
  const peers = new Map<Id, NamePeer>();
  const networks = projection.networks.filter(({ spareHosts }) => spareHosts !== undefined);
  if (networks.length === 0) return peers;
  const [reachOf, signers] = [reachIn(projection), signersOf(projection)];
  for (const { id, spareHosts = [] } of networks) {
    for (const host of spareHosts) {
      const {
        nodeId,
        vtepAddress: address,
        nodeKey,
        controlPort: port = DEFAULT_SETTINGS.controlPort,
      } = host;
      if (nodeId === projection.node.id || reachOf(host)?.side !== "near") continue;
      if (signers.has(nodeId)) continue;
      const networkIds = [...peers.get(nodeId)?.networkIds ?? [], id];
      peers.set(nodeId, { nodeId, address, port, nodeKey, networkIds, isFar: false });
    }
  }
  return peers;
}
