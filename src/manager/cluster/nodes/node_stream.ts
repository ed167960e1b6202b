import {
  type Bytes,
  type Cancel,
  encodeEdits,
  encodeFrame,
  encodeMissing,
  encodeNews,
  type Id,
  scheduleTimeout,
  untilBeatMs,
} from "../../../base/mod.ts";
import type {
  HeartbeatHeader,
  NodeReport,
  OrderOf,
  ProjectionHeader,
  QuestionKind,
  RootExposure,
} from "../../../model/mod.ts";
import { type HostPace, QUESTIONS, QUICK_PACE, StreamFrame } from "../../../protocol/mod.ts";
import { type PiecedProjection, project } from "../../state/mod.ts";
import type { NetworkList } from "./network_lists.ts";
import type { NodeStreamsOptions } from "./node_streams.ts";
import { GROUP_MS } from "./paces.ts";
import { StreamRest } from "./stream_rest.ts";

/** Maximum size of a part: with its header it must fit into a frame. */
const PART_BYTES = 512 * 1024;

/** Whether a change may wait until the host has had its rest. */
export type Urgency = "urgent" | "patient";

/** What a node has reported about its line to the leader. */
export type LineDelays = Pick<NodeReport, "slackMs" | "roundTripMs">;

/** What is sent with each projection, and is not part of its digest. */
export type AboutManagers = Required<Pick<ProjectionHeader, "managers">> & RootExposure;

/**
 * One stream to a node, with a window of one: the next projection is sent when the node has acknowledged
 * the last. TLS gives no back-pressure here, and a slow node needs only the latest projection.
 *
 * Nothing is added either while a frame waits unread. Reports do not come on this stream, so a node could
 * report and never read.
 */
export class NodeStream {
  readonly readable: ReadableStream<Bytes>;
  readonly #nodeId: Id;
  readonly #options: NodeStreamsOptions;
  /** Whether the node has named its pieces: then it reads the shorter formats. */
  readonly #readsEdits: boolean;
  /** The format level that the program on this stream has named, or 0. */
  readonly #level: number;
  /** Until the first projection is sent. */
  #pieces: string;
  readonly #about: () => AboutManagers;
  readonly #onSent: (projection: PiecedProjection) => void;
  readonly #onClose: () => void;
  #controller: ReadableStreamDefaultController<Bytes> | null = null;
  /** The orders that wait until the node has read the earlier frames, by kind and subject. */
  readonly #orders = new Map<string, readonly [frame: number, order: OrderOf<QuestionKind>]>();
  /** The last projection that was sent. The node has its pieces, so they are not sent again. */
  #sent: PiecedProjection | null = null;
  #sentAbout: AboutManagers | null = null;
  /** The node's networks when the stream opened, or when their changes were last sent. */
  #networks: NetworkList | undefined;
  /** Null: the projection has not changed since the last one was made. */
  #due: Urgency | null = null;
  /** Only a projection with such a change earns a rest. */
  #hasPatientChange = false;
  readonly #rest = new StreamRest();
  #cancelRest: Cancel | null = null;
  #sentAtMs = 0;
  #acknowledged = true;
  #closed = false;
  #cancelHeartbeat: Cancel;
  #cancelDeadline: Cancel;

  /** Sends no projection before the first {@linkcode NodeStream.refresh}. */
  constructor(
    nodeId: Id,
    options: NodeStreamsOptions,
    { pieces, level, about, onSent, onClose }: {
      readonly pieces: string | null;
      readonly level: number;
      /** Returns the same object until it changes. */
      readonly about: () => AboutManagers;
      readonly onSent: (projection: PiecedProjection) => void;
      readonly onClose: () => void;
    },
  ) {
    this.#nodeId = nodeId;
    this.#options = options;
    this.#readsEdits = pieces !== null;
    this.#level = level;
    this.#pieces = pieces ?? "";
    this.#about = about;
    this.#onSent = onSent;
    this.#onClose = onClose;
    this.#networks = this.#presentNetworks();
    this.readable = new ReadableStream<Bytes>({
      start: (controller) => void (this.#controller = controller),
      // Called when all frames have been read.
      pull: () => {
        this.#sendIfDue();
        this.#sendOrders();
        this.sendNetworks();
      },
      cancel: () => this.close(),
    }, { highWaterMark: 0 });
    this.#cancelHeartbeat = this.#scheduleHeartbeat();
    this.#cancelDeadline = this.#scheduleDeadline();
  }

  /** Whether a change waits for the end of the host's rest. */
  get isResting(): boolean {
    return this.#cancelRest !== null;
  }

  /** The node's projection may have changed. If it has, it is sent when the window is open. */
  refresh(urgency: Urgency = "urgent"): void {
    if (this.#due !== "urgent") this.#due = urgency;
    this.#hasPatientChange ||= urgency === "patient";
    this.#sendIfDue();
    // The node's labels decide which networks it may join.
    this.sendNetworks();
  }

  /** Sends what has changed in the list of networks that the node may join. If the node is behind, that follows when it has caught up. */
  sendNetworks(): void {
    if (this.#closed || this.#isBehind()) return;
    const [before, present] = [this.#networks, this.#presentNetworks()];
    this.#networks = present;
    if (before === undefined || present === undefined || before.digest === present.digest) return;
    const { changed, ...rest } = present.changesSince(before);
    const header = { ...rest, changed: changed.map((one) => ({ ...one })) };
    const frame = { kind: StreamFrame.networks, header, body: new Uint8Array() };
    this.#controller?.enqueue(encodeFrame(frame));
  }

  #presentNetworks(): NetworkList | undefined {
    const { networkLists, state } = this.#options;
    const node = networkLists && state().nodes.get(this.#nodeId);
    return node && networkLists?.listFor(node);
  }

  #sendIfDue(): void {
    if (this.#due === null || this.#closed || !this.#acknowledged || this.#isBehind()) return;
    const { clock } = this.#options;
    const waitMs = this.#due === "urgent" ? 0 : this.#rest.waitMs(clock.monotonicMs());
    if (waitMs > 0) {
      this.#cancelRest ??= clock.schedule(waitMs, () => {
        this.#cancelRest = null;
        this.refresh();
      });
      return;
    }
    this.#endRest();
    const hasPatientChange = this.#hasPatientChange;
    this.#hasPatientChange = false;
    this.#due = null;
    const state = this.#options.state();
    const { installed, serving, absent } = this.#options;
    const reports = installed(this.#readsEdits ? "packed" : "listed");
    const projection = project(state, this.#nodeId, reports, serving(), absent, this.#level);
    if (projection === null) return this.close();
    this.#options.onMade?.(this.#nodeId, projection.digest);
    const about = this.#about();
    const before = this.#sent;
    const hasAbout = about === this.#sentAbout;
    if (projection.digest === before?.digest && hasAbout) return;
    // Set these before a frame is enqueued: a read may call this function again.
    this.#sent = projection;
    this.#sentAbout = about;
    this.#acknowledged = false;
    // A new network takes long, and says nothing of what a further endpoint costs. Neither does the first projection.
    this.#sentAtMs = hasPatientChange && before !== null ? clock.monotonicMs() : Infinity;
    this.#onSent(projection);
    const committed = state.nodes.get(this.#nodeId)?.role === "manager" &&
      this.#options.committed?.();
    const header: Omit<ProjectionHeader, "part" | "parts"> = {
      ...(committed && { committed }),
      revision: state.revision,
      stateTimeMs: this.#options.stateTimeMs(),
      digest: projection.digest,
      ...(!(hasAbout && this.#readsEdits) && about),
    };
    for (const frame of projectionFrames(this.#encode(projection, before), header)) {
      this.#controller?.enqueue(frame);
    }
  }

  #endRest(): void {
    this.#cancelRest?.();
    this.#cancelRest = null;
  }

  #encode(projection: PiecedProjection, before: PiecedProjection | null): Bytes {
    if (before !== null) return (this.#readsEdits ? encodeEdits : encodeNews)(projection, before);
    const names = this.#pieces;
    this.#pieces = "";
    return encodeMissing(projection, names);
  }

  /** The node has reported, and has the projection that was sent here, or a later one. */
  heard({ slackMs = 0, roundTripMs = 0 }: LineDelays): void {
    if (this.#closed) return;
    if (!this.#acknowledged) {
      // Time on the line is no work. The acknowledgement takes one round trip, and may wait for an earlier report to take another.
      this.#rest.charge(this.#sentAtMs + 2 * roundTripMs, this.#options.clock.monotonicMs());
    }
    this.#acknowledged = true;
    this.#cancelDeadline();
    this.#cancelDeadline = this.#scheduleDeadline(slackMs);
    this.#sendIfDue();
  }

  /** Sends an order at most once. It is about the newest projection, which therefore waits no longer. */
  order<Kind extends QuestionKind>(kind: Kind, order: OrderOf<Kind>): void {
    if (this.#due !== null) this.refresh();
    const { frame, whileBehind } = QUESTIONS[kind];
    if (typeof whileBehind === "object") {
      this.#orders.set(`${kind} ${whileBehind.subjectOf(order)}`, [frame, order]);
      this.#sendOrders();
    } else if (!this.#closed && (whileBehind === "send" || !this.#isBehind())) {
      this.#sendOrder(frame, order);
    }
  }

  /** A quick node reports soon enough. */
  askForReport(): void {
    if (this.#pace() !== QUICK_PACE) this.#beat({ wantsReport: true });
  }

  #sendOrders(): void {
    for (const [key, [kind, order]] of this.#orders) {
      if (this.#closed || this.#isBehind()) return;
      this.#orders.delete(key);
      this.#sendOrder(kind, order);
    }
  }

  #sendOrder(kind: number, order: OrderOf<QuestionKind>): void {
    // Behind other frames, the time would be old when it is read.
    const time = !this.#isBehind() && { stateTimeMs: this.#options.stateTimeMs() };
    const header = { ...time, ...order };
    this.#controller?.enqueue(encodeFrame({ kind, header, body: new Uint8Array() }));
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#endRest();
    this.#cancelHeartbeat();
    this.#cancelDeadline();
    try {
      this.#controller?.close();
    } catch {
      // The reader has cancelled it already.
    }
    this.#onClose();
  }

  /** Whether a frame has not been read yet. */
  #isBehind(): boolean {
    return (this.#controller?.desiredSize ?? 0) < 0;
  }

  #pace(): HostPace {
    return this.#options.paceOf?.(this.#nodeId) ?? QUICK_PACE;
  }

  /** A node that does not report that it has its projection loses its stream. Until it opens a new one, nothing piles up for it. */
  #scheduleDeadline(slackMs: number = 0): Cancel {
    const timeoutMs = this.#pace().patienceMs + slackMs;
    return scheduleTimeout(this.#options.clock, timeoutMs, () => this.close(), 1);
  }

  /** Each heartbeat says when the next one comes. The node expects the first at the quick pace. */
  #scheduleHeartbeat(delayMs: number = QUICK_PACE.heartbeatMs): Cancel {
    const { clock } = this.#options;
    // The few heartbeats of a small cluster share a wake-up. Those of a large one go with the nearest group.
    const nowMs = clock.monotonicMs();
    const waitMs = delayMs === QUICK_PACE.heartbeatMs
      ? untilBeatMs(clock, delayMs)
      : Math.ceil(Math.round((nowMs + delayMs) / GROUP_MS) * GROUP_MS - nowMs);
    return clock.schedule(waitMs, () => {
      const nextMs = this.#isBehind() ? delayMs : this.#pace().heartbeatMs;
      this.#cancelHeartbeat = this.#scheduleHeartbeat(nextMs);
      this.#beat(nextMs === QUICK_PACE.heartbeatMs ? {} : { nextMs });
    });
  }

  #beat(fields: Omit<HeartbeatHeader, "stateTimeMs">): void {
    if (this.#closed || this.#isBehind()) return;
    const header = { stateTimeMs: this.#options.stateTimeMs(), ...fields };
    const frame = { kind: StreamFrame.heartbeat, header, body: new Uint8Array() };
    this.#controller?.enqueue(encodeFrame(frame));
  }
}

function projectionFrames(
  news: Bytes,
  { managers, ...header }: Omit<ProjectionHeader, "part" | "parts">,
): Bytes[] {
  const parts = Math.ceil(news.length / PART_BYTES);
  return Array.from({ length: parts }, (_, part) =>
    encodeFrame({
      kind: StreamFrame.projection,
      header: {
        ...header,
        part,
        parts,
        ...(managers && { managers: managers.map((one) => ({ ...one })) }),
      },
      body: news.subarray(part * PART_BYTES, (part + 1) * PART_BYTES),
    }));
}
