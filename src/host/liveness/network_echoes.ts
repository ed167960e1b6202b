import {
  changesBetween,
  formatMac,
  type Id,
  type MacText,
  parseMac,
  type TableGroup,
  tableOf,
  TableView,
  walk,
} from "../../base/mod.ts";
import type { EchoFrame, EchoPort, EchoSide } from "../../kernel/mod.ts";
import type { ProjectedEndpoint, ProjectedNetwork, Projection } from "../../model/mod.ts";
import {
  BY_NODE,
  hostsOf,
  ingressGroupsOf,
  reachIn,
  routerGroupsOf,
  sharedGroupsOf,
} from "../../protocol/mod.ts";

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

/** Endpoints of other hosts that stand in for each other. */
type RemoteGroup = readonly ProjectedEndpoint[];

/** Exchanges echoes with the peers of one network. Pure but for its sockets. */
export class NetworkEchoes {
  readonly #sockets: EchoSockets;
  #own: readonly MacText[] = [];
  /** Each other host of the network. */
  #hosts = new Map<Id, { readonly mac: MacText; readonly side: EchoSide }>();
  #network: ProjectedNetwork | null = null;
  readonly #hostOfMac = new Map<MacText, Id>();
  readonly #shared = new TableView<TableGroup<ProjectedEndpoint>, RemoteGroup, Id>({
    show: ({ items }, here) => [items.filter(({ nodeId }) => nodeId !== here)],
  });
  #groups: readonly RemoteGroup[] = [];
  readonly #groupsOfMac = new Map<MacText, readonly RemoteGroup[]>();
  /** In how many places the groups have each host. */
  readonly #counts = new Map<Id, number>();
  readonly #peers = new Map<Id, WatchedPeer>();
  /** The endpoints of all groups. The one that was looked at last comes last. */
  readonly #turns = new Set<MacText>();
  /** Until when some of them count as used. */
  readonly #usedUntilMs = new Map<MacText, number>();
  #partners: ReadonlySet<Id> = new Set();
  /** Made when it is needed. */
  #behindIngress: ReadonlySet<Id> | null = null;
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
    const { endpoints } = network;
    const { removed, added } = changesBetween(this.#network?.endpoints ?? null, endpoints);
    this.#network = network;
    for (const { mac } of removed) this.#hostOfMac.delete(mac);
    for (const { mac, nodeId } of added.filter(isRemote)) this.#hostOfMac.set(mac, nodeId);
    this.#own = BY_NODE.of(endpoints, here).map(({ mac }) => mac);
    this.#hosts = new Map(
      hostsOf(endpoints).filter(({ nodeId }) => nodeId !== here).map((host) => {
        // The endpoint that was asked so far stays. The kernel may not know a new one yet.
        const [{ nodeId }, asked = ""] = [host, this.#hosts.get(host.nodeId)?.mac];
        const mac = this.#hostOfMac.get(asked) === nodeId
          ? asked
          : BY_NODE.of(endpoints, nodeId).at(-1)?.mac ?? "";
        return [nodeId, { mac, side: reachOf(host)?.side ?? "far" }];
      }),
    );
    this.#setGroups(
      walk(this.#shared.of(sharedGroupsOf(network), here))
        .concat(routerGroupsOf(network).map((group) => group.filter(isRemote))),
      recall,
    );
    const routers = (network.routes ?? []).map(({ routers = [] }) =>
      routers.map(({ nodeId }) => nodeId)
    );
    this.#partners = new Set(routers.filter((ids) => ids.includes(here)).flat());
    this.#behindIngress = null;
    this.#hasStandbys = routers.flat().length > 0;
  }

  /** Sends the requests that are due. @returns to whom */
  beat(nowMs: number, { worksAlone }: { readonly worksAlone: boolean }): readonly Id[] {
    // The bridge does not see the use of an ingress port. While there is a leader, that watches the hosts behind it.
    const used = this.#findUsed(nowMs).union(
      worksAlone ? this.#findBehindIngress() : new Set<Id>(),
    );
    const watched = [...this.#peers].filter(([id, peer]) =>
      used.has(id) || this.#isSilent(id, peer)
    );
    // A takeover is told to idle hosts, too.
    const heard = this.#hasStandbys ? this.hosts : watched.map(([id]) => id);
    this.#sockets.keep(
      new Set(heard.flatMap((id) => this.#hosts.get(id)?.side ?? [])),
      this.#network?.switchover?.step,
    );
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

  #setGroups(
    groups: readonly RemoteGroup[],
    recall: (nodeId: Id) => PeerVerdict | undefined,
  ): void {
    const { removed, added } = changesBetween(tableOf(this.#groups), tableOf(groups));
    this.#groups = groups;
    const count = (key: string, step: 1 | -1): number => {
      const now = (this.#counts.get(key) ?? 0) + step;
      if (now === 0) this.#counts.delete(key);
      else this.#counts.set(key, now);
      return now;
    };
    for (const group of added) {
      for (const { mac, nodeId } of group) {
        this.#groupsOfMac.set(mac, [...this.#groupsOfMac.get(mac) ?? [], group]);
        this.#turns.add(mac);
        if (count(nodeId, 1) === 1) this.#peers.set(nodeId, newPeer(recall(nodeId)));
      }
    }
    for (const group of removed) {
      for (const { mac, nodeId } of group) {
        const left = this.#groupsOfMac.get(mac)?.filter((one) => one !== group) ?? [];
        if (left.length > 0) this.#groupsOfMac.set(mac, left);
        else for (const all of [this.#groupsOfMac, this.#turns, this.#usedUntilMs]) all.delete(mac);
        if (count(nodeId, -1) === 0) this.#peers.delete(nodeId);
      }
    }
  }

  #findBehindIngress(): ReadonlySet<Id> {
    const groups = this.#behindIngress || !this.#network ? [] : ingressGroupsOf(this.#network);
    return this.#behindIngress ??= new Set(
      groups.flatMap(({ replicas }) => replicas.map(({ nodeId }) => nodeId)),
    );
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
    const groupsOf = (mac: MacText): readonly RemoteGroup[] => this.#groupsOfMac.get(mac) ?? [];
    for (const [mac, untilMs] of this.#usedUntilMs) {
      if (untilMs <= nowMs) this.#usedUntilMs.delete(mac);
    }
    const used = new Set(this.#usedUntilMs.keys().flatMap(groupsOf));
    const idle = this.#turns.values().filter((mac) => groupsOf(mac).some((one) => !used.has(one)));
    for (const mac of idle.take(MAX_PER_BEAT).toArray()) {
      this.#turns.delete(mac);
      this.#turns.add(mac);
      const untilMs = nowMs - this.#sockets.idleMs(mac) + IN_USE_MS;
      if (untilMs <= nowMs) continue;
      this.#usedUntilMs.set(mac, untilMs);
      for (const group of groupsOf(mac)) used.add(group);
    }
    return new Set([
      ...this.#partners,
      ...used.values().flatMap((group) => group).map(({ nodeId }) => nodeId),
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
