/** Kind of a ping, which the receiver answers at once. Kinds from 240 on are reserved for the streams. */
export const PING_KIND = 254;
/** Kind of an acknowledgement: `{ received }` is the number of bytes of the stream that are handled. */
export const ACK_KIND = 255;

/** Limits on the streams to a manager. */
export interface StreamLimits {
  /**
   * Maximum number of unacknowledged bytes. Frames that would exceed it are dropped. It must be more than the
   * sender's protocol has under way to a receiver that keeps up, so that only slow receivers reach it.
   */
  readonly windowBytes: number;
  /** Number of bytes after which the receiver acknowledges. It also does so when it is pinged. */
  readonly ackEveryBytes: number;
  /** Maximum number of bytes that wait for a connection. */
  readonly queueBytes: number;
  /** How often the other end is pinged. */
  readonly pingIntervalMs: number;
  /** How long the other end may be silent before it, or the path to it, counts as dead. */
  readonly deadAfterMs: number;
  /** How long a connection attempt may take. */
  readonly connectTimeoutMs: number;
  /** How long to wait before the second attempt to connect. Each attempt after that waits twice as long. */
  readonly firstRetryMs: number;
  /** Maximum time to wait between two attempts. */
  readonly lastRetryMs: number;
  /**
   * How long a stream stays open when nothing is sent, if it is for snapshots or its manager is not a peer.
   */
  readonly idleMs: number;
}

/**
 * Raft has at most 4 MiB under way, and a frame has at most 1 MiB. A cut network leaves no trace on a
 * connection: without pings it would be detected only after many minutes.
 */
export const DEFAULT_STREAM_LIMITS: StreamLimits = {
  windowBytes: 6 * 1024 * 1024,
  ackEveryBytes: 64 * 1024,
  queueBytes: 256 * 1024,
  pingIntervalMs: 1_000,
  deadAfterMs: 3_000,
  connectTimeoutMs: 5_000,
  firstRetryMs: 50,
  lastRetryMs: 1_000,
  idleMs: 30_000,
};

/** Minimum stall after which the other end gets all its time anew. A thread that is always a little late must still give up. */
const LONG_STALL_MS = 1_000;

/** From when the silence of the other end counts, if this process has just stood still for so long. */
export function withoutStall(heardAtMs: number, nowMs: number, stalledMs: number): number {
  return stalledMs >= LONG_STALL_MS ? nowMs : Math.min(nowMs, heardAtMs + stalledMs);
}
