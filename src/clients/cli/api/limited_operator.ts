import { RefusedError } from "../errors.ts";

/** For a read of the whole cluster that a command can do without: returns undefined if the caller's limits forbid it. */
export function noneIfLimited(error: unknown): undefined {
  if (error instanceof RefusedError && error.problem.isLimited) return undefined;
  throw error;
}
