import type { CertificateRecord, Node, RootHistory, Token } from "../../../model/mod.ts";
import { array, type Check, flag, object, text } from "../check.ts";
import type { Tables } from "../tables.ts";
import { der, id, revision, time } from "../validate.ts";

/** Maximum number of rotations that a host can miss, and still find the present root by itself. */
export const MAX_REPLACED = 32;
const MAX_KNOWN_TO = 16;

export const rootHistory: Check<RootHistory> = object({
  rootNumber: revision,
  sinceMs: time,
  replaced: array(object({ root: der, crossCertificate: der }, {}), 0, MAX_REPLACED),
  knownTo: array(text(1, 253), 0, MAX_KNOWN_TO),
  isDue: flag,
  givenUp: array(id, 0, Number.MAX_SAFE_INTEGER),
}, {});

/** The history of a cluster's first root. */
export function firstRoot(sinceMs: number): RootHistory {
  return { rootNumber: 0, sinceMs, replaced: [], knownTo: [], isDue: false, givenUp: [] };
}

/**
 * Whether a token has ended with its root. It ends as soon as a rotation is due, because a former manager can
 * derive its secret from the root's key.
 */
export function isTokenDead({ rootNumber = 0 }: Token, history: RootHistory): boolean {
  return history.isDue || rootNumber < history.rootNumber;
}

/** Whether a certificate has to be replaced now: its root no longer signs, or a person has asked. */
export function isRenewalDue(record: CertificateRecord, history: RootHistory): boolean {
  return record.isDue === true || (record.rootNumber ?? 0) < history.rootNumber;
}

/** Whether the present root has signed all certificates that the node may be using. */
export function hasMoved({ certificates }: Node, history: RootHistory): boolean {
  return certificates.every(({ rootNumber = 0 }) => rootNumber === history.rootNumber);
}

/** Whether a rotation has to wait for this member. */
export function holdsRotation(node: Node, history: RootHistory): boolean {
  return !hasMoved(node, history) && !history.givenUp.includes(node.id);
}

/** Notes that a node stops being a manager, if it was one: it may have kept the root's key. */
export function noteDeparture(
  tables: Tables,
  { role, facts }: Node,
  { keepRoot = false }: { readonly keepRoot?: boolean },
): void {
  if (role !== "manager") return;
  const { knownTo, isDue } = tables.requireCluster().rootHistory;
  changeHistory(tables, {
    knownTo: [...new Set([...knownTo, facts.hostname])].sort().slice(0, MAX_KNOWN_TO),
    isDue: isDue || !keepRoot,
  });
}

export function changeHistory(tables: Tables, change: Partial<RootHistory>): void {
  const cluster = tables.requireCluster();
  tables.setCluster({ ...cluster, rootHistory: { ...cluster.rootHistory, ...change } });
}
