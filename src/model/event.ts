import type { Id } from "../base/mod.ts";

/** The caller that made a change. */
export interface Actor {
  /** `node`: its agent, or root on its host. `cluster`: the leader, by itself. */
  readonly kind: "node" | "operator" | "cluster";
  /** Null for the cluster. */
  readonly id: Id | null;
  /** Its name at that time; empty for the cluster. */
  readonly name: string;
  /** The login name of the person who was root on the node. The host says so, and nothing proves it. */
  readonly user: string | null;
}

/** The object of a change. */
export interface EventObject {
  /** `cluster`, `node`, `network`, `token`, … */
  readonly kind: string;
  /** It may no longer exist. */
  readonly id: Id;
  /** Its name at that time; empty if it has none. */
  readonly name: string;
}

/** One field of an object, before and after a change. Long texts are cut, and end with `…`. */
export interface FieldChange {
  /** `role`, `labels.rack`. */
  readonly field: string;
  /** Null: it had no value. */
  readonly from: string | null;
  /** Null: it has no value. */
  readonly to: string | null;
}

/** A change of the cluster's state, for people. It has no secret, and its JSON has less than 2,000 bytes. */
export interface ClusterEvent {
  /** Revision of the state that the change made. It orders the events. */
  readonly revision: number;
  /** State time. */
  readonly atMs: number;
  /** The caller. */
  readonly actor: Actor;
  /** A verb: `created`, `changed`, `removed`, `joined`, `rekeyed`, … */
  readonly action: string;
  /** The object. */
  readonly object: EventObject;
  /** The fields that differ. */
  readonly changes: readonly FieldChange[];
  /** Number of further fields that differ, for which there was no room. */
  readonly omittedChanges: number;
  /** Whether such things happen all the time. Routine events are the first to be dropped. */
  readonly routine: boolean;
}
