/**
 * A datagram shows only its sender's last two key links. A host that has missed more renewals of a peer asks for the rest.
 *
 *     A has key 0 of B                               B has key 5
 *     cannot check it                           ◄─   any message, with links 3→4, 4→5
 *     signed: links after key 0?                ─►   checks that A is a peer in its own projection
 *     checks each link                          ◄─   0→1, 1→2, 2→3
 *
 * 1. Only a peer of the projection is asked or answered, so a host learns nothing from one that knows of its removal.
 * 2. A key counts only if signed links lead to it from the projection's. Any other key of the leader ends what was learned.
 * 3. Keys are only added, so a recording changes nothing.
 *
 * A host renews only with a leader, which also gives it its peers' keys. So of any two hosts, one can check the other.
 *
 * Nothing is repeated or stored: the other exchanges repeat their questions, and each answer that cannot be checked causes a
 * request. Pure: time and all effects are ports.
 */
import type { Bytes, Clock, Id } from "../../../base/mod.ts";
import {
  isLaterKey,
  keysOfLink,
  linksAfter,
  MAX_KEY_LINKS,
  type NodeSigner,
} from "../../../lib/ca/mod.ts";
import type { Projection } from "../../../model/mod.ts";
import type { DatagramSource } from "../../ports.ts";
import {
  type DatagramOrigin,
  type LaterKeys,
  SenderCheck,
  type SigningPeer,
  type Unverified,
} from "../signed_datagram.ts";
import {
  decodeLinkDatagram,
  encodeReply,
  encodeRequest,
  LINKS_PER_REPLY,
  type LinksReply,
  type LinksRequest,
} from "./link_message.ts";

/** Ports of a {@linkcode LinkExchange}. */
export interface LinkExchangeOptions {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly signer: NodeSigner;
  /** This host's own links, oldest first. */
  links(): readonly string[];
  /** Undefined: the present projection has no such peer. */
  peerOf(nodeId: Id): SigningPeer | undefined;
  /** The IP address at which a peer is known to be; null: it has not been found. */
  addressOf(peer: SigningPeer): string | null;
  /** The datagram may be lost. */
  send(datagram: Bytes, peer: SigningPeer, target: DatagramSource): void;
}

/** All else that the exchange depends on. */
export interface LinkSituation {
  readonly projection: Projection;
  /** The VTEP address that this machine has. */
  readonly address: string;
}

/** What is known of a peer that has been asked. */
interface Chain {
  /** Its key in the projection, and the proven successors in their order. */
  readonly keys: string[];
  /** The oldest key in its last datagram that could not be checked; null: the last one could. */
  wanted: string | null;
}

/** The exchange of one host. */
export class LinkExchange implements LaterKeys {
  readonly #options: LinkExchangeOptions;
  readonly #chains = new Map<Id, Chain>();
  // Separate budgets, so that asking does not use up that of the reply.
  readonly #asking: SenderCheck;
  readonly #answering: SenderCheck;
  readonly #learning: SenderCheck;

  constructor(options: LinkExchangeOptions) {
    this.#options = options;
    this.#asking = new SenderCheck(options.clock);
    this.#answering = new SenderCheck(options.clock, this);
    this.#learning = new SenderCheck(options.clock);
  }

  keyFor(peer: SigningPeer, unverified: Pick<Unverified<unknown>, "shownKeys">): string {
    const keys = this.#chainOf(peer)?.keys;
    return (keys && unverified.shownKeys()?.find((key) => keys.includes(key))) ?? peer.nodeKey;
  }

  /** Whether the last datagram in this peer's name had a key that this host cannot trace. Anyone may have sent it. */
  isUnrecognized(peer: SigningPeer): boolean {
    const chain = this.#chainOf(peer);
    return chain !== undefined && isIncomplete(chain);
  }

  /** Takes any datagram of the port, also those of the other exchanges. */
  receive(datagram: Uint8Array, source: DatagramSource, situation: LinkSituation): void {
    const decoded = decodeLinkDatagram(datagram);
    if (decoded?.message.to !== situation.projection.node.id) return;
    const peer = this.#options.peerOf(decoded.message.from);
    if (peer === undefined) return;
    const { address } = source;
    const isExpected = address === this.#options.addressOf(peer);
    const origin = { address, isExpected, isAnswer: false };
    const ask = (chain: Chain): void => this.#ask(peer, chain, source, situation);
    if (decoded.kind === "request") this.#answer(peer, decoded, source, origin, situation);
    else if (decoded.kind === "reply") this.#learn(peer, decoded.message, origin, ask);
    else this.#notice(peer, decoded.shownKeys(), origin, ask);
  }

  #chainOf({ nodeId, nodeKey }: SigningPeer): Chain | undefined {
    const chain = this.#chains.get(nodeId);
    return chain?.keys[0] === nodeKey ? chain : undefined;
  }

  #notice(
    peer: SigningPeer,
    shown: readonly string[] | null,
    origin: DatagramOrigin,
    ask: (chain: Chain) => void,
  ): void {
    if (shown === null) return;
    const chain = this.#chainOf(peer) ?? { keys: [peer.nodeKey], wanted: null };
    chain.wanted = shown.some((key) => chain.keys.includes(key)) ? null : shown[0] ?? null;
    if (chain.wanted === null) return;
    if (!this.#chains.has(peer.nodeId)) {
      for (const id of this.#chains.keys()) if (!this.#options.peerOf(id)) this.#chains.delete(id);
    }
    this.#chains.set(peer.nodeId, chain);
    this.#asking.withinBudget(peer, origin, () => {
      ask(chain);
      return false;
    });
  }

  #ask(
    peer: SigningPeer,
    { keys }: Chain,
    target: DatagramSource,
    { projection, address }: LinkSituation,
  ): void {
    const after = keys.at(-1) ?? peer.nodeKey;
    const request = { from: projection.node.id, to: peer.nodeId, address, after };
    this.#options.send(encodeRequest(request, projection, this.#options.signer), peer, target);
  }

  #answer(
    peer: SigningPeer,
    request: Unverified<LinksRequest>,
    source: DatagramSource,
    origin: DatagramOrigin,
    { projection }: LinkSituation,
  ): void {
    const { address, after } = request.message;
    // Within a site, a different source shows a recording.
    if (!peer.isFar && address !== source.address) return;
    if (!this.#answering.isSignedBy(peer, request, projection, origin)) return;
    const links = linksAfter(this.#options.links(), after).slice(0, LINKS_PER_REPLY);
    if (links.length === 0) return;
    const reply = { from: projection.node.id, to: peer.nodeId, links };
    this.#options.send(encodeReply(reply), peer, source);
  }

  #learn(
    peer: SigningPeer,
    { links }: LinksReply,
    origin: DatagramOrigin,
    ask: (chain: Chain) => void,
  ): void {
    const chain = this.#chainOf(peer);
    if (chain === undefined) return;
    const { keys } = chain;
    const hasGrown = this.#learning.withinBudget(peer, origin, () => {
      const before = keys.length;
      for (const link of links) {
        const { from, to } = keysOfLink(link);
        if (keys.includes(to)) continue;
        if (keys.length > MAX_KEY_LINKS || !keys.includes(from)) break;
        if (!isLaterKey([link], from, to)) break;
        keys.push(to);
      }
      return keys.length > before;
    });
    if (hasGrown && isIncomplete(chain)) ask(chain);
  }
}

function isIncomplete({ keys, wanted }: Chain): boolean {
  return wanted !== null && !keys.includes(wanted);
}
