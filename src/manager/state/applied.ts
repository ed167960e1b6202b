import type { Id } from "../../base/mod.ts";
import type { Outcome } from "../../model/mod.ts";
import type { Touched } from "./decision.ts";

/** What an entry has changed, so that only the affected projections are made again. */
export interface ChangeSet {
  /** Members whose projection may have changed, and new members. */
  readonly nodes: ReadonlySet<Id>;
  /** Those of them that may get it late: only endpoints of other hosts have come or gone, and no right was lost. Absent: none. */
  readonly patientNodes?: ReadonlySet<Id>;
  /** Nodes that are no longer members. */
  readonly removedNodes: ReadonlySet<Id>;
  /** Members that have a new role. */
  readonly reroledNodes: ReadonlySet<Id>;
  /** Members whose previous key was retired. Absent: none. */
  readonly rekeyedNodes?: readonly Id[];
  /** Any setting. */
  readonly settings: "changed" | "same";
  /** The roots, or their key. */
  readonly authority: "changed" | "same";
  /** The set of managers, or the address of a manager. */
  readonly managers: "changed" | "same";
  /** Whether the projections of all other members have changed, too: they have the subnets, sites and transit keys. */
  readonly allNodes: boolean;
}

/** The result of an entry. */
export interface Applied {
  /** Done, or why not. */
  readonly outcome: Outcome;
  /** Whether this is the answer of an earlier entry with the same request. */
  readonly repeated: boolean;
  /** Empty when it was rejected or repeated. */
  readonly changed: ChangeSet;
}

/** The change set of a command, from what it has touched. */
export function changeSetOf(touched: Touched): ChangeSet {
  return {
    nodes: new Set(touched.nodes ?? []),
    ...(touched.patientNodes && { patientNodes: touched.patientNodes }),
    removedNodes: new Set(touched.removedNodes ?? []),
    reroledNodes: new Set(touched.reroledNodes ?? []),
    ...(touched.rekeyedNodes && { rekeyedNodes: touched.rekeyedNodes }),
    settings: touched.settings ? "changed" : "same",
    authority: touched.authority ? "changed" : "same",
    managers: touched.managers ? "changed" : "same",
    allNodes: touched.subnets === true || touched.common === true,
  };
}

/** For a command that was rejected, repeated or had nothing to change. */
export const NOTHING_CHANGED: ChangeSet = changeSetOf({});
