import type { Bytes } from "../bytes.ts";
import type { Clock } from "../ports.ts";
import { pause } from "./pause.ts";
import { afterBudgets } from "./turn_budget.ts";

/**
 * How long a slice may last before the thread is given back. Other work must wait less than 10 ms, including
 * the small step that is still to end.
 */
const SLICE_MS = 8;

/** Maximum number of bytes to copy in one turn. New memory is slow, because the kernel has to map each page. */
const COPIED_BYTES = 512 * 1024;

/** Joins small parts into one new array. It pauses only if that is large. */
export async function concatInTurns(
  parts: readonly Uint8Array[],
  pause: () => Promise<void>,
): Promise<Bytes> {
  const joined = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let offset = 0;
  for (const part of parts) {
    joined.set(part, offset);
    if (offset % COPIED_BYTES + part.length >= COPIED_BYTES) await pause();
    offset += part.length;
  }
  return joined;
}

/** Calls `work` for each item, with a pause after every `perTurn` items. */
export async function inTurns<Item>(
  items: Iterable<Item>,
  { perTurn, pause }: { readonly perTurn: number; readonly pause: () => Promise<void> },
  work: (item: Item) => void,
): Promise<void> {
  let count = 0;
  for (const item of items) {
    work(item);
    if (++count % perTurn === 0) await pause();
  }
}

/**
 * Cuts bytes anew into parts of `partBytes`; the last is shorter, and may be empty. It pauses after each slice that
 * it reads, and after each whole part that the caller has handled.
 */
export async function* inParts(
  slices: Iterable<Uint8Array>,
  { partBytes, pause }: { readonly partBytes: number; readonly pause: () => Promise<void> },
): AsyncGenerator<Bytes> {
  let part = new Uint8Array(partBytes);
  let length = 0;
  for (let slice of slices) {
    await pause();
    while (length + slice.length >= partBytes) {
      part.set(slice.subarray(0, partBytes - length), length);
      slice = slice.subarray(partBytes - length);
      yield part;
      await pause();
      part = new Uint8Array(partBytes);
      length = 0;
    }
    part.set(slice, length);
    length += slice.length;
  }
  yield part.subarray(0, length);
}

/** Cuts long work into slices, so that the rest of the program can run in between. */
export class Slicer {
  readonly #clock: Clock;
  #startedMs: number;
  #longestMs = 0;

  /** The first slice begins now. */
  constructor(clock: Clock) {
    this.#clock = clock;
    this.#startedMs = clock.monotonicMs();
  }

  /** The longest time between two chances to give the thread back. */
  get longestMs(): number {
    return this.#longestMs;
  }

  /** Begins a slice, after other work has had the thread. */
  begin(): void {
    this.#startedMs = this.#clock.monotonicMs();
  }

  /** To be called between small steps. Resolves at once, or, at a slice's end, after other work has run. */
  async pause(): Promise<void> {
    const elapsedMs = this.#clock.monotonicMs() - this.#startedMs;
    this.#longestMs = Math.max(this.#longestMs, elapsedMs);
    if (elapsedMs < SLICE_MS) return;
    await this.sleep(0);
  }

  /** Gives the thread back for a while. */
  async sleep(delayMs: number): Promise<void> {
    await pause(this.#clock, delayMs);
    const budgets = afterBudgets();
    if (budgets !== null) await budgets;
    this.begin();
  }

  /** Runs work that does not hold the thread. */
  async offThread<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } finally {
      this.begin();
    }
  }
}
