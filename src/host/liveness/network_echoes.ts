import { formatMac, type Id, type MacText, parseMac } from "../../base/mod.ts";
import type { EchoFrame, EchoPort, EchoSide } from "../../kernel/mod.ts";
import type { ProjectedEndpoint, ProjectedNetwork, Projection } from "../../model/mod.ts";
import { failoverGroupsOf, ingressGroupsOf, reachIn } from "../../protocol/mod.ts";

/** Maximum number of requests in a row that a living peer leaves unanswered. A path to a far one may be changing. */
const MAX_MISSES: Readonly<Record<EchoSide, number>> = { near: 6, far: 8 };
/** Number of further ones after which its connections are reset. */
const LOST_MISSES = 6;
/** How long after the last packet to one of a group its hosts are watched. */
const IN_USE_MS = 300_000;
/** How often a dead peer is asked while its groups are idle. They may be idle because it is dead. */
const IDLE_RETRY_MS = 10_000;
/** Maximum number of requests in one beat, and of looks at the bridge. Beyond it, peers take turns. */
const MAX_PER_BEAT = 128;
const MAC_BYTES = 6;

/** The sockets of a network. */
export type EchoSockets = Pick<EchoPort, "keep" | "send" | "idleMs" | "close">;

/** What is known of a watched peer. `unknown`: it has never answered, as an older release does not. */
export type PeerVerdict = "alive" | "dead" | "unknown";

interface WatchedPeer {
  misses: number;
  hasAnswered: boolean;
  /** Chooses the endpoint to which it replies. A peer without an agent does not know this host's newer ones. */
  turn: number;
  askedAtMs: number;
}

/** Exchanges echoes with the peers of one network. Pure but for its sockets. */
export class NetworkEchoes {
  readonly #sockets: EchoSockets;
  #own: readonly MacText[] = [];
  /** Each other host of the network. */
  #hosts = new Map<Id, { readonly mac: MacText; readonly side: EchoSide }>();
  #hostOfMac = new Map<MacText, Id>();
  #groups: readonly (readonly ProjectedEndpoint[])[] = [];
  #peers = new Map<Id, WatchedPeer>();
  /** Until when each endpoint of a group counts as used. The one that was looked at last comes last. */
  #usedUntilMs = new Map<MacText, number>();
  #partners: ReadonlySet<Id> = new Set();
  #behindIngress: ReadonlySet<Id> = new Set();
  #hasStandbys = false;

  constructor(sockets: EchoSockets) {
    this.#sockets = sockets;
  }

  /** The other hosts of the network. */
  get hosts(): readonly Id[] {
    return [...this.#hosts.keys()];
  }

  /** Leaves out a peer that has neither answered nor been silent for long. */
  get verdicts(): ReadonlyMap<Id, PeerVerdict> {
    const verdicts = new Map<Id, PeerVerdict>();
    for (const [id, peer] of this.#peers) {
      if (this.#isSilent(id, peer)) verdicts.set(id, peer.hasAnswered ? "dead" : "unknown");
      else if (peer.hasAnswered) verdicts.set(id, "alive");
    }
    return verdicts;
  }

  /** Whether a dead peer has been silent for too long to wait for it. */
  isLost(nodeId: Id): boolean {
    const peer = this.#peers.get(nodeId);
    return peer !== undefined &&
      this.#isSilent(nodeId, { ...peer, misses: peer.misses - LOST_MISSES });
  }

  /** @param recall what an earlier agent knew of a peer */
  update(
    projection: Projection,
    network: ProjectedNetwork,
    recall: (nodeId: Id) => PeerVerdict | undefined,
  ): void {
    const [here, reachOf] = [projection.node.id, reachIn(projection)];
    const isRemote = ({ nodeId }: ProjectedEndpoint): boolean => nodeId !== here;
    const remotes = network.endpoints.filter(isRemote);
    this.#own = network.endpoints.filter((one) => !isRemote(one)).map(({ mac }) => mac);
    // The endpoint that was asked so far comes last, and so stays. The kernel may not know a new one yet.
    const asked = remotes.filter(({ nodeId, mac }) => this.#hosts.get(nodeId)?.mac === mac);
    this.#hosts = new Map(
      [...remotes, ...asked].map((
        one,
      ) => [one.nodeId, { mac: one.mac, side: reachOf(one)?.side ?? "far" }]),
    );
    this.#hostOfMac = new Map(remotes.map(({ mac, nodeId }) => [mac, nodeId]));
    this.#groups = failoverGroupsOf(network).map((group) => group.filter(isRemote));
    const members = this.#groups.flat();
    this.#usedUntilMs = new Map(
      members.map(({ mac }) => [mac, this.#usedUntilMs.get(mac) ?? -Infinity]),
    );
    this.#peers = new Map(
      members.map(({ nodeId }) => [nodeId, this.#peers.get(nodeId) ?? newPeer(recall(nodeId))]),
    );
    const routers = (network.routes ?? []).map(({ routers = [] }) =>
      routers.map(({ nodeId }) => nodeId)
    );
    this.#partners = new Set(routers.filter((ids) => ids.includes(here)).flat());
    this.#behindIngress = new Set(
      ingressGroupsOf(network).flatMap(({ replicas }) => replicas.map(({ nodeId }) => nodeId)),
    );
    this.#hasStandbys = routers.flat().length > 0;
  }

  /** Sends the requests that are due. @returns to whom */
  beat(nowMs: number, { worksAlone }: { readonly worksAlone: boolean }): readonly Id[] {
    // The bridge does not see the use of an ingress port. While there is a leader, that watches the hosts behind it.
    const used = this.#findUsed(nowMs).union(worksAlone ? this.#behindIngress : new Set<Id>());
    const watched = [...this.#peers].filter(([id, peer]) =>
      used.has(id) || this.#isSilent(id, peer)
    );
    // A takeover is told to idle hosts, too.
    const heard = this.#hasStandbys ? this.hosts : watched.map(([id]) => id);
    this.#sockets.keep(new Set(heard.flatMap((id) => this.#hosts.get(id)?.side ?? [])));
    const due = watched.filter(([id, { askedAtMs }]) =>
      used.has(id) || nowMs - askedAtMs >= IDLE_RETRY_MS
    )
      .sort(([, left], [, right]) => left.askedAtMs - right.askedAtMs || 0).slice(0, MAX_PER_BEAT);
    for (const [id, peer] of due) {
      if (peer.misses++ > 0) peer.turn++;
      peer.askedAtMs = nowMs;
      this.#send(id, "request", parseMac);
    }
    return due.map(([id]) => id);
  }

  notify(nodeId: Id, body: Uint8Array): void {
    this.#send(nodeId, "notice", () => body);
  }

  /** Notes a reply. @returns the host from which the frame has come, if that is known. The kernel has checked that. */
  hear({ kind, from, body }: EchoFrame): Id | undefined {
    if (kind !== "reply") return this.#hostOfMac.get(from);
    const nodeId = body.length < MAC_BYTES
      ? undefined
      : this.#hostOfMac.get(formatMac(body.subarray(0, MAC_BYTES)));
    if (nodeId === undefined) return undefined;
    const peer = this.#peers.get(nodeId);
    if (peer === undefined) return undefined;
    peer.misses = 0;
    peer.hasAnswered = true;
    return nodeId;
  }

  close(): void {
    this.#sockets.close();
  }

  #send(nodeId: Id, kind: "request" | "notice", bodyFor: (to: MacText) => Uint8Array): void {
    const to = this.#hosts.get(nodeId);
    const from = this.#own[(this.#peers.get(nodeId)?.turn ?? 0) % this.#own.length];
    if (to && from) this.#sockets.send(to.side, { kind, to: to.mac, from, body: bodyFor(to.mac) });
  }

  #isSilent(nodeId: Id, { misses }: WatchedPeer): boolean {
    return misses > MAX_MISSES[this.#hosts.get(nodeId)?.side ?? "far"];
  }

  #findUsed(nowMs: number): ReadonlySet<Id> {
    const isUsed = (group: readonly ProjectedEndpoint[]): boolean =>
      group.some(({ mac }) => nowMs < (this.#usedUntilMs.get(mac) ?? -Infinity));
    const idle = new Set(
      this.#groups.filter((group) => !isUsed(group)).flat().map(({ mac }) => mac),
    );
    for (
      const mac of [...this.#usedUntilMs.keys()].filter((one) => idle.has(one)).slice(
        0,
        MAX_PER_BEAT,
      )
    ) {
      this.#usedUntilMs.delete(mac);
      this.#usedUntilMs.set(mac, nowMs - this.#sockets.idleMs(mac) + IN_USE_MS);
    }
    return new Set([
      ...this.#partners,
      ...this.#groups.filter(isUsed).flat().map(({ nodeId }) => nodeId),
    ]);
  }
}

function newPeer(verdict: PeerVerdict | undefined): WatchedPeer {
  const misses = verdict === "dead" || verdict === "unknown" ? MAX_MISSES.far + 1 : 0;
  return {
    misses,
    hasAnswered: verdict === "alive" || verdict === "dead",
    turn: 0,
    askedAtMs: -Infinity,
  };
}
