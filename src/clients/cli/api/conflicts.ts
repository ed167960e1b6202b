import { Backoff } from "../../../base/mod.ts";
import { RefusedError } from "../errors.ts";
import { pause } from "./poll.ts";

/** How long a command repeats a change that others keep overtaking. */
const PATIENCE_MS = 60_000;
/** Maximum pauses between two attempts. */
const PAUSES = { firstMs: 20, longestMs: 2_000 };

/**
 * Repeats a change while the leader refuses it because the object has changed since it was read. That happens to a change of
 * a list, which a merge patch replaces whole, and to any patch below `Level.edge`. Each refusal means that a different change
 * has succeeded, so all callers finish.
 *
 * @param attempt reads what it needs, and writes
 */
export async function repeatOnConflict<Result>(attempt: () => Promise<Result>): Promise<Result> {
  const endMs = performance.now() + PATIENCE_MS;
  const pauses = new Backoff(PAUSES);
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      const isConflict = error instanceof RefusedError &&
        error.problem.code === "revision-mismatch";
      if (!isConflict || performance.now() >= endMs) throw error;
    }
    await pause(Math.random() * pauses.next());
  }
}
