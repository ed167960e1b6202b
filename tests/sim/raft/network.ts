import type { MemberId, Message } from "../../../src/lib/raft/mod.ts";
import type { Prng } from "./prng.ts";
import type { Timeline } from "./timeline.ts";

/** A network that loses, repeats, delays and reorders messages. */
export class Network {
  /** Probability that a message is lost. */
  loss = 0;
  /** Probability that a message arrives twice. */
  doubled = 0;
  /** Maximum delay of a message. */
  maxDelayMs = 4;
  /** Directions that are cut: `from>to`. */
  readonly #cut = new Set<string>();
  readonly #timeline: Timeline;
  readonly #prng: Prng;
  readonly #deliver: (message: Message) => void;

  constructor(timeline: Timeline, prng: Prng, deliver: (message: Message) => void) {
    this.#timeline = timeline;
    this.#prng = prng;
    this.#deliver = deliver;
  }

  /** Whether all messages arrive, and soon. */
  get isWell(): boolean {
    return this.#cut.size === 0 && this.loss === 0 && this.maxDelayMs <= 20;
  }

  /** Cuts the direction from one member to the other. */
  cut(from: MemberId, to: MemberId): void {
    this.#cut.add(`${from}>${to}`);
  }

  /** Ends all cuts. */
  heal(): void {
    this.#cut.clear();
    this.loss = 0;
    this.doubled = 0;
    this.maxDelayMs = 4;
  }

  /** Sends a message. It may be lost, late or repeated, or overtake an earlier one. */
  send(message: Message): void {
    if (this.#prng.chance(this.loss)) return;
    const copies = this.#prng.chance(this.doubled) ? 2 : 1;
    for (let copy = 0; copy < copies; copy++) {
      // Most messages are quick, whatever the maximum is, so that newer ones overtake the late ones.
      const slow = this.#prng.chance(0.3);
      const delayMs = 1 + this.#prng.below(slow ? this.maxDelayMs : Math.min(4, this.maxDelayMs));
      this.#timeline.after(delayMs, () => {
        if (!this.#cut.has(`${message.from}>${message.to}`)) this.#deliver(message);
      });
    }
  }
}
