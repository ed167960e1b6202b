import type { OperatorLimits } from "../../../model/mod.ts";
import { RefusedError } from "../errors.ts";
import type { AgentClient } from "./client.ts";

/** For a read of the whole cluster that a command can do without: returns undefined if the caller's limits forbid it. */
export function noneIfLimited(error: unknown): undefined {
  if (error instanceof RefusedError && error.problem.isLimited) return undefined;
  throw error;
}

/** The caller's limits. Undefined if it has none, or if the leader is too old to tell. */
export async function ownLimits(
  agent: Pick<AgentClient, "access">,
): Promise<OperatorLimits | undefined> {
  try {
    return (await agent.access()).limits;
  } catch (error) {
    if (error instanceof RefusedError && error.problem.code === "no-such-path") return undefined;
    throw error;
  }
}
