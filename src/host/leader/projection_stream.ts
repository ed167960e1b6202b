import {
  Backoff,
  type Cancel,
  type Clock,
  decodeUtf8,
  type Frame,
  isObject,
  type Logger,
  messageOf,
  pause,
  type Random,
} from "../../base/mod.ts";
import { type PeerIdentity, renewalTime } from "../../lib/ca/mod.ts";
import type { DialStream } from "../../lib/tls/mod.ts";
import type { Projection } from "../../model/mod.ts";
import { questionIn, StreamFrame } from "../../protocol/mod.ts";
import { NodeError } from "../../protocol/trust/mod.ts";
import type { OrderHandlers } from "./answer_order.ts";
import type { LeaderLink } from "./leader_link.ts";
import { ProjectionAssembly, type ReceivedProjection } from "./projection_assembly.ts";
import { StreamSession } from "./stream_session.ts";

const OPEN_DEADLINE_MS = 10_000;
const PAUSES = { firstMs: 50, longestMs: 3_000 };
/** Fraction of a certificate's life after which it has normally been renewed. */
const LATEST_RENEWAL = 0.8;
const LOOK_INTERVAL_MS = 30_000;
const LOOK_AGAIN_MS = 1_000;
const PROBLEM_DEADLINE_MS = 5_000;
/** Minimum life of a good stream: after one, the pauses between tries begin short again. */
const GOOD_MS = 5_000;
/**
 * Minimum number of refusals in a row before this node counts as removed. A manager that is behind the others
 * may not know the node, or its newest key, yet.
 */
const REMOVED_AFTER = 3;

/** Whether this node is a member, according to the answer to its request for a certificate. */
export type MembershipAnswer = "member" | "removed" | "unknown";

/** Ports and callbacks of {@linkcode ProjectionStream}. */
export interface ProjectionStreamOptions {
  readonly link: LeaderLink;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** The projection has changed. */
  readonly onProjection: (projection: Projection, revision: number) => void;
  /** A projection has arrived, and the leader waits for a report of that. `changed`: it follows a different one. */
  readonly onReceived: (news: "first" | "same" | "changed") => void;
  /**
   * The leader has sent a projection over a stream with the newest certificate, so it agrees with the
   * certificate's role.
   */
  readonly onAccepted: (received: ReceivedProjection) => void;
  /** @throws {NodeError} `superseded` when the projection must not be taken */
  readonly check: (projection: Projection) => void;
  /** A projection is taken; called before `onProjection`. */
  readonly onManagers: (received: ReceivedProjection) => void;
  readonly onStateTime: (stateTimeMs: number) => void;
  readonly onOrder: OrderHandlers;
  /** The leader wants a report now. */
  readonly onReportWanted?: () => void;
  /** The list of networks that this host may join has changed. */
  readonly onNetworks?: (header: Frame["header"]) => void;
  /** The stream is up, or is down. */
  readonly onConnected: (link: "up" | "down") => void;
  /**
   * The stream was refused. Perhaps only the certificate is out of date: this node was removed only if it is
   * refused a new one, too.
   */
  readonly askMembership: () => Promise<MembershipAnswer>;
  /** Whether this host already knows that it was removed. No stream is opened then. */
  readonly isRemoved?: boolean;
  /** The cluster says that this node is no longer a member. */
  readonly onRemoved: () => void;
}

/**
 * Receives this node's projections from the leader, for as long as the node runs. When the stream breaks,
 * nothing changes in the kernel. The stream is opened again after random pauses, so that the nodes do not
 * overload a new leader.
 */
export class ProjectionStream {
  readonly #options: ProjectionStreamOptions;
  /** The open streams: one, or two while a new one replaces the old one. */
  readonly #sessions = new Set<StreamSession>();
  readonly #closing = new AbortController();
  /** Counts certificates: a stream that began with an earlier one is replaced. */
  #certificates = 0;
  #newest: (ReceivedProjection & { readonly address: string }) | null = null;
  #received: string | null = null;
  /** That of the stream on which a projection came last. The next stream begins with its pieces. */
  #assembly = new ProjectionAssembly();
  #failure: Error | null = null;
  #replacementDueAtMs = Infinity;
  /** Resolves when a stream with the newest certificate has been opened; null: none is being opened. */
  #openingReplacement: Promise<void> | null = null;
  #cancelLook: Cancel = () => {};

  /** Begins to listen at once. */
  constructor(options: ProjectionStreamOptions) {
    this.#options = options;
    if (options.isRemoved) this.#cancelLook = options.clock.schedule(0, options.onRemoved);
    else void this.#keepListening();
  }

  /** Whether a stream is up. */
  get connected(): boolean {
    return this.#sessions.size > 0;
  }

  /** Why the last try to open a stream failed; null when it did not. */
  get failure(): Error | null {
    return this.#failure;
  }

  /** Digest of the projection that came last. The leader sends the next one only after a report of it. */
  get received(): string | null {
    return this.#received;
  }

  /**
   * Opens a stream with a new certificate. The old stream ends at the new one's first frame. If no leader
   * answers, the old stream goes on.
   */
  async replace(): Promise<void> {
    this.#certificates++;
    // While no stream is up, `#keepListening` opens one, and replaces it if necessary.
    if (this.connected) await this.#openReplacement();
  }

  /** Ends the stream; the next one is opened with this machine's new boot id or address. */
  reopen(): void {
    this.#options.link.returns.hurry();
    this.#failure = null;
    for (const session of this.#sessions) {
      session.close("This machine has a new boot id or address");
    }
  }

  /** Opens one stream at a time: a node may have one stream and one that replaces it. */
  #openReplacement(): Promise<void> {
    this.#openingReplacement ??= this.#openUntilNewest();
    return this.#openingReplacement;
  }

  async #openUntilNewest(): Promise<void> {
    let certificates: number;
    do {
      certificates = this.#certificates;
      try {
        await this.#start();
      } catch (error) {
        this.#options.logger.warn("No new stream was opened; the old one stays open", {
          reason: messageOf(error),
        });
      }
      // A newer certificate may have arrived while the stream was opened.
    } while (certificates !== this.#certificates && this.connected);
    this.#openingReplacement = null;
  }

  /** Stops listening. */
  close(): void {
    this.#closing.abort();
    this.#cancelLook();
    for (const session of this.#sessions) session.close("The agent is stopping");
  }

  async #keepListening(): Promise<void> {
    const { clock, random, logger, link } = this.#options;
    const { signal } = this.#closing;
    const pauses = new Backoff(PAUSES);
    let refusals = 0;
    while (!signal.aborted) {
      const beganMs = clock.monotonicMs();
      try {
        const certificates = this.#certificates;
        await this.#start();
        refusals = 0;
        this.#failure = null;
        if (certificates !== this.#certificates) await this.replace();
        while (this.connected) await Promise.all([...this.#sessions].map(({ ended }) => ended));
      } catch (error) {
        if (signal.aborted) return;
        const failure = error instanceof Error ? error : new Error(String(error));
        const { message: reason } = failure;
        const level = isSameReason(reason, this.#failure?.message) ? "debug" : "warn";
        logger[level]("No stream from a leader; trying again", { reason });
        this.#failure = failure;
        const isRemoved = error instanceof StreamRefusedError &&
          await this.#options.askMembership() === "removed";
        refusals = isRemoved ? refusals + 1 : 0;
        if (refusals >= REMOVED_AFTER) return this.#options.onRemoved();
        link.forgetLeader();
      }
      if (clock.monotonicMs() - beganMs >= GOOD_MS) pauses.reset();
      // All hosts lose a leader at the same moment, so their range is wide.
      await pause(clock, pauses.nextJittered(random, 1), signal);
    }
  }

  /** Opens a stream; earlier streams end at its first frame. */
  async #start(): Promise<void> {
    const { link, clock, logger, onConnected } = this.#options;
    const { signal } = this.#closing;
    const certificates = this.#certificates;
    const assembly = new ProjectionAssembly(this.#assembly);
    const { stream, address } = await link.openStream({
      method: "GET",
      path: "/v1/self/projection",
      headers: assembly.requestHeaders(),
      deadlineMs: OPEN_DEADLINE_MS,
      signal,
    });
    if (stream.status !== 200) throw await refusalOf(stream, clock);
    if (signal.aborted) return stream.close();
    const backoffMs = link.slackMs - link.measuredSlackMs;
    const slackMs = (): number => backoffMs + link.measuredSlackMs;
    const session = new StreamSession(stream, clock, slackMs, (frame) => {
      this.#endBefore(session);
      const received = this.#takeFrom(address, frame, assembly);
      if (received === null || certificates !== this.#certificates) return;
      this.#options.onAccepted(received);
    });
    this.#sessions.add(session);
    this.#replacementDueAtMs = replacementDueAt(stream.peer);
    this.#lookLater();
    onConnected("up");
    void session.ended.then((reason) => {
      this.#sessions.delete(session);
      // While a different stream goes on, no search follows for which requests could wait.
      if (this.connected) link.returns.searched();
      if (this.connected || signal.aborted) return;
      logger.warn("The stream from the leader is down", { reason });
      onConnected("down");
    });
  }

  #endBefore(session: StreamSession): void {
    for (const other of this.#sessions) {
      if (other === session) return;
      other.close("A newer stream has replaced it");
    }
  }

  /**
   * A connection ends when the certificate of either side expires. The stream is replaced before the
   * manager's certificate expires: by then the manager has a new one. The wall clock may be set at any time,
   * so it is checked regularly.
   */
  #lookLater(): void {
    const { clock } = this.#options;
    const leftMs = this.#replacementDueAtMs - clock.nowMs();
    const delayMs = Math.max(LOOK_AGAIN_MS, Math.min(leftMs, LOOK_INTERVAL_MS));
    this.#cancelLook();
    this.#cancelLook = clock.schedule(delayMs, () => {
      if (!this.connected) return;
      this.#lookLater();
      if (this.#replacementDueAtMs <= clock.nowMs()) void this.#openReplacement();
    });
  }

  /** Avoids a manager of a different incarnation, so that the next stream goes to a different manager. */
  #takeFrom(
    address: string,
    frame: Frame,
    assembly: ProjectionAssembly,
  ): ReceivedProjection | null {
    try {
      return this.#take(address, frame, assembly);
    } catch (error) {
      if (error instanceof NodeError && error.code === "superseded") {
        this.#options.logger.error(error.message, { manager: address });
        this.#options.link.avoid(address);
      }
      throw error;
    }
  }

  /** Returns the projection that this frame completes, or null. */
  #take(address: string, frame: Frame, assembly: ProjectionAssembly): ReceivedProjection | null {
    const { stateTimeMs } = frame.header;
    if (typeof stateTimeMs === "number") this.#options.onStateTime(stateTimeMs);
    if (frame.header.wantsReport === true) this.#options.onReportWanted?.();
    const question = questionIn(frame.kind);
    if (question !== undefined) this.#options.onOrder[question](frame.header);
    if (frame.kind === StreamFrame.networks) this.#options.onNetworks?.(frame.header);
    if (frame.kind !== StreamFrame.projection) return null;
    this.#assembly = assembly;
    const received = assembly.add(frame);
    if (received === null) return null;
    this.#options.check(received.projection);
    this.#received = received.projection.digest;
    const before = this.#newest?.projection.digest;
    this.#apply(address, received);
    const isSame = this.#newest?.projection.digest === before;
    this.#options.onReceived(before === undefined ? "first" : isSame ? "same" : "changed");
    return received;
  }

  /**
   * Skips a projection that is older than the newest one: while a new stream replaces the old one, they may
   * arrive out of order. Only revisions of the same leader are compared. A new leader has everything that was
   * committed, and a false revision from the earlier one must not block it.
   */
  #apply(address: string, received: ReceivedProjection): void {
    const newest = this.#newest;
    const { projection, revision } = received;
    const isSameLeader = newest?.address === address &&
      newest.projection.incarnation === projection.incarnation;
    if (isSameLeader && revision < newest.revision) return;
    this.#options.onManagers(received);
    if (newest?.projection.digest !== projection.digest) {
      this.#options.onProjection(projection, revision);
    }
    this.#newest = { ...received, address };
  }
}

/** Halfway between the latest normal renewal of a manager's certificate and its end. */
function replacementDueAt({ notBeforeMs, notAfterMs }: PeerIdentity): number {
  return (renewalTime({ notBeforeMs, notAfterMs, fraction: LATEST_RENEWAL }) + notAfterMs) / 2;
}

/** The cluster refuses this node a stream. */
class StreamRefusedError extends Error {
  override readonly name = "StreamRefusedError";
}

/** Only a problem document with one of these codes means that the cluster refuses this node. */
const REFUSALS = ["not-authenticated", "not-permitted"];

async function refusalOf(stream: DialStream, clock: Clock): Promise<Error> {
  const { status } = stream;
  const cancel = clock.schedule(PROBLEM_DEADLINE_MS, () => stream.close());
  const { code, detail } = await problemOf(stream);
  cancel();
  stream.close();
  if (code === "node-copied") return new NodeError("copied", detail);
  const message = `The leader refused this host's update stream: ${detail || status} (${code})`;
  return (status === 401 || status === 403) && REFUSALS.includes(code)
    ? new StreamRefusedError(message)
    : new NodeError("unavailable", message);
}

async function problemOf(
  stream: DialStream,
): Promise<{ readonly code: string; readonly detail: string }> {
  try {
    let text = "";
    for await (const chunk of stream.chunks) text += decodeUtf8(chunk);
    const problem: unknown = JSON.parse(text);
    if (isObject(problem) && "code" in problem) {
      return { code: `${problem.code}`, detail: "detail" in problem ? `${problem.detail}` : "" };
    }
  } catch {
    // The answer is not a problem document.
  }
  return { code: "without a code", detail: "" };
}

/** Figures do not count: a reason may name the present time. */
function isSameReason(reason: string, earlier: string | undefined): boolean {
  return reason.replaceAll(/\d+/g, "") === earlier?.replaceAll(/\d+/g, "");
}
