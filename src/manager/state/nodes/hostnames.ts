import { quote } from "../../../base/mod.ts";
import type { Node } from "../../../model/mod.ts";
import { knowEachOther, type Spoke, spokeOf } from "../../../protocol/mod.ts";
import { reject } from "../rejected.ts";
import type { Tables } from "../tables.ts";

/** @param spoke that of the host that asks @throws {Rejected} when a member has this name, in either case */
export function requireFreeHostname(
  tables: Tables,
  hostname: string,
  field: string,
  spoke: Spoke,
): void {
  const holder = tables.nodeByName.get(hostname.toLowerCase());
  if (holder !== undefined) rejectTaken(holder, hostname, field, spoke);
}

/**
 * Checks that a new member can have this name, and returns the function that frees it.
 *
 * A token counts for more than a report. A worker that has renamed itself to this name gets back the name with which
 * it joined. Otherwise it could keep any host out by taking its name first.
 *
 * @param leaving members that are removed before the function is called
 * @throws {Rejected} when a member keeps the name
 */
export function claimHostname(
  tables: Tables,
  hostname: string,
  leaving: readonly Node[],
  spoke: Spoke,
): (revision: number) => void {
  const holder = tables.nodeByName.get(hostname.toLowerCase());
  if (holder === undefined || leaving.includes(holder)) return () => {};
  if (holder.role === "manager" || tables.nodeByName.has(holder.joinedAs.toLowerCase())) {
    rejectTaken(holder, hostname, "/node/facts/hostname", spoke);
  }
  const facts = { ...holder.facts, hostname: holder.joinedAs };
  return (revision) => tables.putNode({ ...holder, facts, revision });
}

function rejectTaken(holder: Node, hostname: string, field: string, asking: Spoke): never {
  const { id, facts } = holder;
  if (!knowEachOther(asking, spokeOf(holder))) {
    const message = `A member is already called ${
      quote(hostname)
    }. Give this host a different hostname`;
    reject("node-exists", message, { field });
  }
  reject(
    "node-exists",
    `A member is already called ${quote(hostname)} (${id}, at ${facts.vtepAddress}). ` +
      "Give this host a different hostname. " +
      `Or, if that host is gone: agent node rm ${facts.hostname}`,
    { field, details: { node: id } },
  );
}
