import { decodeBase64url } from "../../../base/mod.ts";
import { isWeakKey } from "../../../lib/esp/mod.ts";
import type { Autolock, Node, NodeFacts } from "../../../model/mod.ts";
import type { Decide } from "../decision.ts";
import { rejectValue, requireRevision } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { changeHistory } from "./root_history.ts";

export const setAutolock: Decide<"autolock.set"> = (tables, { lockKey, ifRevision }) => {
  requireRevision(tables.autolock.revision, ifRevision);
  if (lockKey === tables.autolock.lockKey) return { value: tables.autolock };
  if (lockKey !== null && isWeakKey(decodeBase64url(lockKey))) {
    rejectValue("/lockKey", "This key cannot be used for encryption: it is a low-order point");
  }
  return {
    commit: (revision) => {
      tables.autolock = { lockKey, revision };
      return { value: tables.autolock, touched: {} };
    },
  };
};

/** Whether the node is a manager that has not reported yet that its disk follows the setting. */
export function awaitsAutolock({ role, facts }: Node, { revision }: Autolock): boolean {
  return role === "manager" && (facts.autolockRevision ?? 0) !== revision;
}

/**
 * Call it when a node has got new facts. A disk cannot be trusted to forget: keys from before it was locked may
 * survive in free blocks and in copies. So when the last manager has locked its disk, the root is replaced, and
 * with it the key of every host.
 */
export function noteLockedDisk(tables: Tables, before: Node, facts: NodeFacts): void {
  const { autolock, nodes } = tables;
  const hasLocked = autolock.lockKey !== null && awaitsAutolock(before, autolock) &&
    facts.autolockRevision === autolock.revision;
  if (hasLocked && !nodes.values().some((node) => awaitsAutolock(node, autolock))) {
    changeHistory(tables, { isDue: true });
  }
}
