/** What a host knows about its removal from the cluster. The agent writes it down before it exits, and commands read it. */
import { isObject, plainTime } from "../base/mod.ts";

/** The file in the state directory that exists from a removal until a leader accepts the host again. Users' units watch it. */
export const REMOVAL_FILE = "removed";

const ADVICE: Readonly<Record<RemovalCause, string>> = {
  /** The leader has evicted the node. */
  automatic: "The removal was automatic, because this ephemeral host was unreachable. " +
    "Run `agent join` with a valid token to rejoin as a new node",
  /** A restored leader has no record of the node. Its host takes its networks down only when it rejoins. */
  unlisted: "The cluster was restored from a state that does not list it. " +
    "Run `agent join` with a token that was created after the restore",
  /** An operator has removed the node. */
  deliberate: "The leader has no record of an automatic removal, so `agent join` alone does not " +
    "bring it back. If it should return, run `agent leave --force`, then `agent join`",
  /** The leader has the node, but not this host's key. */
  "stale-key": "The leader still lists the node, but refuses its key, for example because the " +
    "state directory was rolled back. Run `agent node rm` on a manager, then " +
    "`agent leave --force` and `agent join` here",
  /** No leader has answered, or it is too old to know. */
  unknown: "The leader has not confirmed an automatic removal. If this host should return, and " +
    "`agent join` refuses, run `agent leave --force` first",
};

/** Why a host is no longer a member. */
export type RemovalCause = "automatic" | "unlisted" | "deliberate" | "stale-key" | "unknown";

/** The causes after which a host may rejoin. */
export type RejoinCause = Extract<RemovalCause, "automatic" | "unlisted">;

/** The content of {@linkcode REMOVAL_FILE}. */
export interface Removal {
  /** What the leader has confirmed. */
  readonly cause: RemovalCause;
  /** When the host learned of it, by its own clock. Absent if the file is damaged. */
  readonly noticedAtMs?: number;
  /** The node that was removed. Releases before 0.10.0 do not write it. */
  readonly nodeId?: string;
}

/** Never throws, because a damaged file still means that the host was removed. */
export function parseRemoval(text: string): Removal {
  try {
    const file: unknown = JSON.parse(text);
    if (isObject(file) && isCause(file.cause) && typeof file.noticedAtMs === "number") {
      const { cause, noticedAtMs, nodeId } = file;
      return { cause, noticedAtMs, ...(typeof nodeId === "string" && { nodeId }) };
    }
  } catch {
    // Handled like a file with an unknown cause.
  }
  return { cause: "unknown" };
}

/** Whether a repeated `agent join` may replace a node that has left for this reason. */
export function allowsRejoin(cause: RemovalCause | undefined): cause is RejoinCause {
  return cause === "automatic" || cause === "unlisted";
}

/** Says what has happened, and what to do. */
export function formatRemoval({ cause, noticedAtMs }: Removal): string {
  const when = noticedAtMs === undefined ? "" : ` (noticed at ${plainTime(noticedAtMs)})`;
  return `This host was removed from its cluster${when}. ${ADVICE[cause]}`;
}

function isCause(value: unknown): value is RemovalCause {
  return typeof value === "string" && Object.hasOwn(ADVICE, value);
}
