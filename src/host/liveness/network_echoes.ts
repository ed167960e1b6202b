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
  listedGroupsOf,
  reachIn,
  routerGroupsOf,
  sharedGroupsOf,
} from "../../protocol/mod.ts";
import { FailureDetector, type PeerState, type PeerVerdict } from "./failure_detector.ts";
import type { LineWitnesses } from "./witnesses.ts";

/** Maximum number of further hosts that are asked as witnesses. */
const MAX_WITNESSES = 3;
/** How long after the last packet to one of a group its hosts are watched. */
const IN_USE_MS = 300_000;
/** How often a dead peer is asked while its groups are idle. They may be idle because it is dead. */
const IDLE_RETRY_MS = 10_000;
/** Maximum number of requests in one beat, and of looks at the bridge. Beyond it, peers take turns. */
const MAX_PER_BEAT = 128;
const MAC_BYTES = 6;

/** The sockets of a network. */
export type EchoSockets = Pick<EchoPort, "keep" | "send" | "idleMs" | "close">;

/** What one beat has done and found. */
export interface EchoBeat {
  /** The watched peers that got a request. */
  readonly asked: readonly Id[];
  /** The sides on which a witness is needed. */
  readonly doubted: ReadonlySet<EchoSide>;
}

interface WatchedPeer {
  /** Chooses the endpoint to which it replies. A peer without an agent does not know this host's newer ones. */
  turn: number;
  askedAtMs: number;
}

/** Endpoints of other hosts that stand in for each other. */
type RemoteGroup = readonly ProjectedEndpoint[];

function remoteGroups(): TableView<TableGroup<ProjectedEndpoint>, RemoteGroup, Id> {
  return new TableView({
    show: ({ items }, here) => [items.filter(({ nodeId }) => nodeId !== here)],
  });
}

/** Exchanges echoes with the peers of one network. Pure but for its sockets. */
export class NetworkEchoes {
  readonly #sockets: EchoSockets;
  readonly #witnesses: LineWitnesses;
  readonly #detector = new FailureDetector();
  #own: readonly MacText[] = [];
  /** Each other host of the network. */
  #hosts = new Map<Id, { readonly mac: MacText; readonly side: EchoSide }>();
  #network: ProjectedNetwork | null = null;
  readonly #hostOfMac = new Map<MacText, Id>();
  readonly #shared = remoteGroups();
  readonly #listed = remoteGroups();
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

  constructor(sockets: EchoSockets, witnesses: LineWitnesses) {
    this.#witnesses = witnesses;
    this.#sockets = sockets;
  }

  /** The other hosts of the network. */
  get hosts(): readonly Id[] {
    return [...this.#hosts.keys()];
  }

  /** Leaves out a peer that has neither answered nor been silent for long. */
  get verdicts(): ReadonlyMap<Id, PeerVerdict> {
    return this.#detector.verdicts;
  }

  stateOf(nodeId: Id): PeerState {
    return this.#detector.stateOf(nodeId);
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
        const side = reachOf(host)?.side ?? "far";
        this.#detector.setSide(nodeId, side);
        return [nodeId, { mac, side }];
      }),
    );
    this.#setGroups(
      walk(this.#shared.of(sharedGroupsOf(network), here))
        .concat(walk(this.#listed.of(listedGroupsOf(projection, network), here)))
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

  /** Sends the requests that are due. @param proved the sides on which the line has worked since the last beat */
  beat(
    nowMs: number,
    proved: ReadonlySet<EchoSide>,
    { worksAlone }: { readonly worksAlone: boolean },
  ): EchoBeat {
    const detector = this.#detector;
    detector.witness(proved);
    // The bridge does not see the use of an ingress port. While there is a leader, that watches the hosts behind it.
    const used = this.#findUsed(nowMs).union(
      worksAlone ? this.#findBehindIngress() : new Set<Id>(),
    );
    const watched = [...this.#peers].filter(([id]) =>
      used.has(id) || detector.stateOf(id) !== "alive"
    );
    // A takeover is told to idle hosts, too.
    const heard = this.#hasStandbys ? this.hosts : watched.map(([id]) => id);
    this.#sockets.keep(
      new Set(heard.flatMap((id) => this.#hosts.get(id)?.side ?? [])),
      this.#network?.switchover?.step,
    );
    const due = watched.filter(([id, { askedAtMs }]) =>
      used.has(id) || detector.stateOf(id) === "suspect" || nowMs - askedAtMs >= IDLE_RETRY_MS
    )
      .sort(([, left], [, right]) => left.askedAtMs - right.askedAtMs || 0).slice(0, MAX_PER_BEAT);
    const asked = due.map(([id]) => id);
    const doubted = detector.doubtedSides(asked);
    for (const [id, peer] of due) {
      if (detector.hasMissed(id)) peer.turn++;
      detector.asked(id);
      peer.askedAtMs = nowMs;
      this.#send(id, "request", parseMac);
    }
    for (const side of doubted) this.#askWitnesses(side, new Set(watched.map(([id]) => id)));
    detector.judge();
    return { asked, doubted };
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
    this.#witnesses.heard(this.#sideOf(nodeId));
    this.#detector.answered(nodeId);
    return this.#peers.has(nodeId) ? nodeId : undefined;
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
        if (count(nodeId, 1) > 1) continue;
        this.#peers.set(nodeId, { turn: 0, askedAtMs: -Infinity });
        this.#detector.add(nodeId, this.#sideOf(nodeId), recall(nodeId));
      }
    }
    for (const group of removed) {
      for (const { mac, nodeId } of group) {
        const left = this.#groupsOfMac.get(mac)?.filter((one) => one !== group) ?? [];
        if (left.length > 0) this.#groupsOfMac.set(mac, left);
        else for (const all of [this.#groupsOfMac, this.#turns, this.#usedUntilMs]) all.delete(mac);
        if (count(nodeId, -1) > 0) continue;
        this.#peers.delete(nodeId);
        this.#detector.delete(nodeId);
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

  /** Always the same few, because each request wakes the path to its host. */
  #askWitnesses(side: EchoSide, watched: ReadonlySet<Id>): void {
    const others = this.#hosts.entries().filter(([id, host]) =>
      host.side === side && !watched.has(id)
    );
    for (const [id] of others.take(MAX_WITNESSES)) this.#send(id, "request", parseMac);
  }

  #sideOf(nodeId: Id): EchoSide {
    return this.#hosts.get(nodeId)?.side ?? "far";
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
