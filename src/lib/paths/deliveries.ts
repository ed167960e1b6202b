import { Backoff } from "../../base/mod.ts";
import { MAX_TALLY } from "./datagram.ts";
import { PathTiming } from "./timing.ts";

/** Minimum number of readings with sent packets, and of equal tallies, before a way counts as losing them. */
const EVIDENCE = 3;

/**
 * Judges the ways of a pair by its packets, because a filter or a relay may pass pings and nothing else.
 *
 * Both ends read the counters of their SAs. Each pong has a tally, which steps with each reading that finds new packets of
 * the pinging host. A tally that stands still while that host sends shows that its packets are lost.
 */
export class Deliveries {
  #tally = 1;
  /** The other end's last tally, how many pongs have had it, and how many readings have found sent packets since. */
  #told = { tally: 0, pongs: 0, sends: 0, enoughAtMs: Infinity };
  #movedAtMs = -Infinity;
  #losesSinceMs: number | null = null;
  /** By hop. */
  readonly #shunned = new Map<number, { untilMs: number; readonly times: Backoff }>();

  /** What this end has received, from 1 to {@linkcode MAX_TALLY}. */
  get tally(): number {
    return this.#tally;
  }

  /** Since when no way has delivered; null: nothing is known to be lost. */
  get losesSinceMs(): number | null {
    return this.#losesSinceMs;
  }

  /** A reading has found new packets from the other end. */
  received(): void {
    this.#tally = this.#tally % MAX_TALLY + 1;
  }

  /** A reading has found new packets to it. */
  sent(nowMs: number): void {
    if (++this.#told.sends === EVIDENCE) this.#told.enoughAtMs = nowMs;
  }

  /** Packets take a different way from now on. */
  moved(nowMs: number): void {
    this.#movedAtMs = nowMs;
    this.#countAnew(this.#told.tally);
  }

  /** The pair was idle, so what it knew is old. */
  woken(): void {
    this.#losesSinceMs = null;
    this.#countAnew(0);
  }

  /**
   * Takes the tally of a pong, and shuns the hop in use if it loses packets.
   *
   * @param others the other hops that answer pings
   */
  told(
    { tally, askedAtMs }: { readonly tally: number; readonly askedAtMs: number },
    { hop, others }: { readonly hop: number; readonly others: () => readonly number[] },
    nowMs: number,
  ): void {
    const told = this.#told;
    if (tally === 0) return;
    if (tally !== told.tally) {
      if (told.tally !== 0) this.#delivered(hop, nowMs);
      return this.#countAnew(tally);
    }
    // The other end's reading must be later than the packets.
    const isSettled = askedAtMs - told.enoughAtMs >= PathTiming.freshCountMs + PathTiming.lateMs;
    if (++told.pongs < EVIDENCE || !isSettled) return;
    this.#countAnew(tally);
    this.#losesSinceMs ??= nowMs;
    if (!this.isShunned(hop, nowMs)) this.#shun(hop, nowMs);
    // If all ways lose packets, the cause lies elsewhere: the other end may lack a key.
    const rest = others();
    if (rest.every((other) => this.isShunned(other, nowMs))) {
      for (const other of rest) this.#shunned.delete(other);
    }
  }

  /** Whether the pair takes this hop only if no other one answers. */
  isShunned(hop: number | null, nowMs: number): boolean {
    return hop !== null && nowMs < (this.#shunned.get(hop)?.untilMs ?? -Infinity);
  }

  #delivered(hop: number, nowMs: number): void {
    this.#losesSinceMs = null;
    // Just after a move, the packets may have come by the way before.
    if (nowMs - this.#movedAtMs > PathTiming.questionMs) this.#shunned.delete(hop);
  }

  /** Only packets can show that a way is good again, and each such try loses some. So the tries get rare. */
  #shun(hop: number, nowMs: number): void {
    const times = this.#shunned.get(hop)?.times ??
      new Backoff({ firstMs: PathTiming.firstShunMs, longestMs: PathTiming.longestShunMs });
    this.#shunned.set(hop, { untilMs: nowMs + times.next(), times });
  }

  #countAnew(tally: number): void {
    this.#told = { tally, pongs: 0, sends: 0, enoughAtMs: Infinity };
  }
}
