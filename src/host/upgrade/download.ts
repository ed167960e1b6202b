import { type Bytes, type Clock, pause } from "../../base/mod.ts";
import { MAX_PART_BYTES, type ProgramStore } from "../../lib/releases/mod.ts";
import type { ReleaseProgram } from "../../model/mod.ts";

/** Minimum size of a part. */
const MIN_PART_BYTES = 16_384;
/** Maximum time for which one part fills the line. A projection waits no longer than that behind it. */
const QUEUE_MS = 250;

/** What {@linkcode download} needs. */
export interface DownloadPorts {
  readonly clock: Clock;
  readonly store: Pick<ProgramStore, "sizeOf" | "receivedOf" | "write">;
  /** Reads a path of the API at any manager that has it. */
  readonly get: (path: string) => Promise<Bytes>;
}

/**
 * Fetches what the store lacks of a program, one part at a time. It rests as long as each part has taken, so it leaves half of
 * the line, and of a busy manager, to others. Resolves with whether the program is complete.
 *
 * @param goesOn asked before each part, with the share that has come
 */
export async function download(
  { clock, store, get }: DownloadPorts,
  program: Omit<ReleaseProgram, "architecture">,
  goesOn: (share: number) => boolean,
): Promise<boolean> {
  const { sha256, sizeBytes } = program;
  const received = (): number => Math.min(store.receivedOf(sha256), sizeBytes);
  // An empty part finds a lack of room before any traffic, and completes a file whose last part came before a restart.
  await store.write(program, received(), new Uint8Array());
  let [length, quickestMs] = [MIN_PART_BYTES, Infinity];
  while (store.sizeOf(sha256) === null) {
    const [offset, beganMs] = [received(), clock.monotonicMs()];
    if (!goesOn(offset / sizeBytes)) return false;
    const part = await get(`/v1/programs/${sha256}?offset=${offset}&length=${length}`);
    const tookMs = clock.monotonicMs() - beganMs;
    if (part.length === 0) {
      throw new Error("The manager's file is shorter than the leader announced");
    }
    await store.write(program, offset, part);
    quickestMs = Math.min(quickestMs, tookMs);
    if (tookMs - quickestMs > QUEUE_MS) length = Math.max(length / 2, MIN_PART_BYTES);
    else if (tookMs - quickestMs < QUEUE_MS / 2) length = Math.min(length * 2, MAX_PART_BYTES);
    await pause(clock, tookMs);
  }
  return true;
}
