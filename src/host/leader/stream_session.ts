import {
  type Cancel,
  type Clock,
  type Frame,
  FrameDecoder,
  messageOf,
  plainDuration,
  scheduleTimeout,
} from "../../base/mod.ts";
import type { DialStream } from "../../lib/tls/mod.ts";
import { namedTimeMs, QUICK_PACE, StreamFrame, streamTimes } from "../../protocol/mod.ts";

/** Reads one stream from a leader until it ends. */
export class StreamSession {
  /** Resolves with the reason when the stream has ended. */
  readonly ended: Promise<string>;
  readonly #stream: DialStream;
  readonly #clock: Clock;
  readonly #slackMs: () => number;
  #cancelWatchdog: Cancel = () => {};
  /** The time between two heartbeats, as the leader has last named it. */
  #heartbeatMs = QUICK_PACE.heartbeatMs;
  #reason: string | null = null;

  /**
   * Begins to read. After `close`, `onFrame` is no longer called.
   *
   * @param slackMs how much longer it may be silent: on a slow link, TCP takes seconds to repeat a lost heartbeat
   */
  constructor(
    stream: DialStream,
    clock: Clock,
    slackMs: () => number,
    onFrame: (frame: Frame) => void,
  ) {
    this.#slackMs = slackMs;
    this.#stream = stream;
    this.#clock = clock;
    this.#watch();
    this.ended = this.#listen(onFrame).then(
      () => this.close("The leader closed the stream"),
      (error) => this.close(messageOf(error)),
    );
  }

  /** Ends the stream. Returns the reason of the first call. */
  close(reason: string): string {
    this.#reason ??= reason;
    this.#cancelWatchdog();
    this.#stream.close();
    return this.#reason;
  }

  async #listen(onFrame: (frame: Frame) => void): Promise<void> {
    const decoder = new FrameDecoder();
    for await (const chunk of this.#stream.chunks) {
      for (const frame of decoder.push(chunk)) {
        // The stream still delivers chunks that arrived before it was closed.
        if (this.#reason !== null) return;
        if (frame.kind === StreamFrame.heartbeat) this.#follow(frame.header);
        this.#watch();
        onFrame(frame);
      }
    }
  }

  #follow({ nextMs, wantsReport }: Frame["header"]): void {
    const heartbeatMs = namedTimeMs(nextMs, QUICK_PACE.heartbeatMs);
    // A request for a report comes between two regular heartbeats.
    if (wantsReport === true || heartbeatMs === this.#heartbeatMs) return;
    this.#heartbeatMs = heartbeatMs;
    this.#stream.probeAfter(streamTimes(heartbeatMs).probeAfterMs);
  }

  /** The slack may grow during the wait, when an uplink fills up. */
  #watch(silentMs: number = 0): void {
    const deadAfterMs = streamTimes(this.#heartbeatMs).deadAfterMs + this.#slackMs();
    if (silentMs >= deadAfterMs) {
      return void this.close(`No data received from the leader for ${plainDuration(silentMs)}`);
    }
    this.#cancelWatchdog();
    const onTimeout = (): void => this.#watch(deadAfterMs);
    this.#cancelWatchdog = scheduleTimeout(this.#clock, deadAfterMs - silentMs, onTimeout, 1);
  }
}
