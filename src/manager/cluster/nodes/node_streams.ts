import {
  type Bytes,
  type Cancel,
  type Clock,
  type Id,
  type Piece,
  Slicer,
} from "../../../base/mod.ts";
import type { OrderOf, ProjectionHeader, QuestionKind } from "../../../model/mod.ts";
import type { HostPace, Spoke } from "../../../protocol/mod.ts";
import type {
  ClusterState,
  InstalledForm,
  InstalledSource,
  PiecedProjection,
} from "../../state/mod.ts";
import { managerAddresses, rootExposureOf } from "./lookup.ts";
import type { NetworkLists } from "./network_lists.ts";
import { type AboutManagers, type LineDelays, NodeStream, type Urgency } from "./node_stream.ts";
import { StreamRest } from "./stream_rest.ts";

/** Maximum number of streams to a node: an old one, and the new one that replaces it. */
const MAX_STREAMS_PER_NODE = 2;

/** Maximum number of unacknowledged projections remembered for a node. Each stream has at most one. */
const MAX_SENDS_PER_NODE = 8;

/** How much of the leader's time one host's answer to a projection takes. The answers come after the round, and cost more than it. */
const REPORT_MS = 2;

/** What {@linkcode NodeStreams} needs. */
export interface NodeStreamsOptions {
  readonly clock: Clock;
  /** The state as it is now. */
  readonly state: () => ClusterState;
  /** The time that the next entry would carry. */
  readonly stateTimeMs: () => number;
  /** What nodes have reported about their SAs. */
  readonly installed: (form: InstalledForm) => InstalledSource;
  /** The endpoints that get new connections to ports of every host. */
  readonly serving: () => ReadonlySet<Id>;
  /** The endpoints of a network that are not ready, as far as the hubs or a spoke know them; absent: there are none. */
  readonly absent?: (networkId: Id, spoke: Spoke) => readonly Piece[];
  /** The networks that each node may join; absent: their changes are not sent. */
  readonly networkLists?: Pick<NetworkLists, "generation" | "listFor">;
  /** The last entry that this leader has committed. */
  readonly committed?: () => NonNullable<ProjectionHeader["committed"]>;
  /** The pace of a node; absent: all are quick. */
  readonly paceOf?: (nodeId: Id) => HostPace;
  /** Called with each projection that is made, also if the node has it already. */
  readonly onMade?: (nodeId: Id, digest: string) => void;
  /** Called with each projection that is sent. */
  readonly onSent: (nodeId: Id, projection: PiecedProjection) => void;
}

/** A projection that the node has not acknowledged. */
interface Send {
  readonly stream: NodeStream;
  readonly digest: string;
}

/** The streams on which nodes receive their projections. */
export class NodeStreams {
  readonly #options: NodeStreamsOptions;
  /** Streams of each node, oldest first. A node without a stream has no entry. */
  readonly #streams = new Map<Id, Set<NodeStream>>();
  /** Unacknowledged projections of each node, oldest first, also from streams that have ended. */
  readonly #sends = new Map<Id, Send[]>();
  /** Nodes for which the state has changed, and whose streams have not been refreshed yet. */
  readonly #due = new Map<Id, Urgency>();
  /** Nodes whose change waits for the next round. */
  readonly #gathered = new Set<Id>();
  /** The leader's own. It earns it by each round, whose cost grows with the number of hosts. */
  readonly #rest = new StreamRest();
  #cancelRest: Cancel | null = null;
  /** As of a revision: finding the managers takes a walk over all nodes. */
  #about: { readonly revision: number; readonly value: AboutManagers } | null = null;
  /** The generation of the lists of networks that all streams were last told of. */
  #listsGeneration: number | undefined;
  #isRefreshing = false;
  #refreshed: Promise<void> = Promise.resolve();

  constructor(options: NodeStreamsOptions) {
    this.#options = options;
  }

  /**
   * Opens a stream to a member. It may have two for a while: the new one starts before the old
   * one is closed, so that a renewed certificate leaves no gap.
   *
   * @param pieces the names of the pieces that the node has; null: it is of a release that names none
   * @param level the format level that its program has named, or 0
   */
  open(
    nodeId: Id,
    signal: AbortSignal,
    pieces: string | null = null,
    level: number = 0,
  ): ReadableStream<Bytes> {
    const stream: NodeStream = new NodeStream(nodeId, this.#options, {
      pieces,
      level,
      about: () => this.#aboutManagers(),
      onSent: (projection) => this.#noteSend(nodeId, stream, projection),
      onClose: () => this.#forget(nodeId, stream),
    });
    const ofNode = this.#streams.get(nodeId) ?? new Set();
    this.#streams.set(nodeId, ofNode.add(stream));
    const [oldest] = ofNode;
    if (ofNode.size > MAX_STREAMS_PER_NODE) oldest?.close();
    signal.addEventListener("abort", () => stream.close(), { once: true });
    if (signal.aborted) stream.close();
    else stream.refresh();
    return stream.readable;
  }

  isConnected(nodeId: Id): boolean {
    return this.#streams.has(nodeId);
  }

  /** Whether the node has yet to get or to acknowledge a projection. */
  isWaiting(nodeId: Id): boolean {
    return (this.#sends.get(nodeId)?.length ?? 0) > 0 || this.#gathered.has(nodeId) ||
      (this.#streams.get(nodeId)?.values().some(({ isResting }) => isResting) ?? false);
  }

  /**
   * The state has changed for these nodes. A change of a network concerns all its members, and on a large
   * network each projection takes 0.1 ms or more to make. So other work has its turn in between, above all
   * Raft's heartbeats. A node that waits meanwhile gets several changes at once.
   *
   * @param patient those of them that may rest first: see `stream_rest.ts`
   * @returns resolves when all projections that can be sent now have been sent
   */
  refresh(nodeIds: Iterable<Id>, patient?: ReadonlySet<Id>): Promise<void> {
    for (const nodeId of nodeIds) {
      if (patient?.has(nodeId) !== true) this.#due.set(nodeId, "urgent");
      else if (!this.#due.has(nodeId)) this.#gathered.add(nodeId);
    }
    this.#aboutManagers();
    this.#announceNetworks();
    // A host that waits for its own start does not queue behind its peers.
    for (const nodeId of patient === undefined ? [] : nodeIds) {
      if (patient?.has(nodeId) === false) this.#refreshNow(nodeId);
    }
    if (!this.#isRefreshing) this.#refreshed = this.#refreshDue();
    return this.#refreshed;
  }

  /** Sends an order to a node, if it has a stream. */
  order<Kind extends QuestionKind>(nodeId: Id, kind: Kind, order: OrderOf<Kind>): void {
    const isGathered = this.#gathered.delete(nodeId);
    for (const stream of this.#streams.get(nodeId) ?? []) {
      if (isGathered) stream.refresh();
      stream.order(kind, order);
    }
  }

  /** Asks a node to report now. If its machine has rebooted, the answer of its kernel ends the stream. */
  askForReport(nodeId: Id): void {
    for (const stream of this.#streams.get(nodeId) ?? []) stream.askForReport();
  }

  /** Something has changed that concerns all nodes. */
  refreshAll(): void {
    void this.refresh([...this.#streams.keys()]);
  }

  /**
   * The node has reported; `received` is the digest of the newest projection that it has. This acknowledges
   * all earlier ones too, on any stream: a node may receive two on two streams before it reports.
   */
  heard(nodeId: Id, received: string | null, line: LineDelays = {}): void {
    const sends = this.#sends.get(nodeId) ?? [];
    sends.splice(0, sends.findLastIndex(({ digest }) => digest === received) + 1);
    const waiting = new Set(sends.map(({ stream }) => stream));
    for (const stream of [...this.#streams.get(nodeId) ?? []]) {
      if (!waiting.has(stream)) stream.heard(line);
    }
  }

  /** Ends all streams of a node. */
  drop(nodeId: Id): void {
    for (const stream of [...this.#streams.get(nodeId) ?? []]) stream.close();
  }

  /** A list can change for a node whose projection does not. */
  #announceNetworks(): void {
    const generation = this.#options.networkLists?.generation;
    if (generation === this.#listsGeneration) return;
    this.#listsGeneration = generation;
    for (const streams of this.#streams.values()) {
      for (const stream of streams) stream.sendNetworks();
    }
  }

  /** When it has changed, all nodes are due. */
  #aboutManagers(): AboutManagers {
    const state = this.#options.state();
    const before = this.#about;
    if (before?.revision === state.revision) return before.value;
    const now = { managers: managerAddresses(state), ...rootExposureOf(state) };
    const isSame = before !== null && JSON.stringify(before.value) === JSON.stringify(now);
    const value = isSame ? before.value : now;
    this.#about = { revision: state.revision, value };
    if (before !== null && !isSame) {
      for (const id of this.#streams.keys()) this.#due.set(id, "urgent");
    }
    return value;
  }

  async #refreshDue(): Promise<void> {
    this.#isRefreshing = true;
    const { clock } = this.#options;
    const slicer = new Slicer(clock);
    do {
      const [beganMs, hosts] = [clock.monotonicMs(), this.#gathered.size];
      const isRound = this.#beginRound();
      // The loop also reaches nodes that are added meanwhile.
      for (const nodeId of this.#due.keys()) {
        this.#refreshNow(nodeId);
        await slicer.pause();
      }
      if (isRound) this.#rest.charge(beganMs, clock.monotonicMs(), hosts * REPORT_MS);
    } while (this.#gathered.size > 0 && this.#cancelRest === null);
    this.#isRefreshing = false;
  }

  /** Makes the gathered nodes due, unless the leader rests. Then it does so afterwards. */
  #beginRound(): boolean {
    if (this.#gathered.size === 0 || this.#cancelRest !== null) return false;
    const { clock } = this.#options;
    const waitMs = this.#rest.waitMs(clock.monotonicMs());
    if (waitMs > 0) {
      this.#cancelRest = clock.schedule(waitMs, () => {
        this.#cancelRest = null;
        void this.refresh([]);
      });
      return false;
    }
    for (const id of this.#gathered) if (!this.#due.has(id)) this.#due.set(id, "patient");
    this.#gathered.clear();
    return true;
  }

  #refreshNow(nodeId: Id): void {
    const urgency = this.#due.get(nodeId);
    this.#due.delete(nodeId);
    for (const stream of [...this.#streams.get(nodeId) ?? []]) stream.refresh(urgency);
  }

  #noteSend(nodeId: Id, stream: NodeStream, projection: PiecedProjection): void {
    const sends = this.#sends.get(nodeId) ?? [];
    this.#sends.set(nodeId, sends);
    sends.push({ stream, digest: projection.digest });
    if (sends.length > MAX_SENDS_PER_NODE) sends.shift();
    this.#options.onSent(nodeId, projection);
  }

  #forget(nodeId: Id, stream: NodeStream): void {
    const others = this.#streams.get(nodeId);
    others?.delete(stream);
    if (others?.size !== 0) return;
    this.#streams.delete(nodeId);
    this.#sends.delete(nodeId);
  }

  close(): void {
    this.#cancelRest?.();
    this.#gathered.clear();
    for (const nodeId of [...this.#streams.keys()]) this.drop(nodeId);
  }
}
