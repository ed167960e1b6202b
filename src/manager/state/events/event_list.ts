import type { ClusterEvent } from "../../../model/mod.ts";
import { array, type Check, flag, nullable, object, oneOf, text } from "../check.ts";
import { id, revision, time } from "../validate.ts";

/** Maximum number of events that the state keeps. */
const MAX_EVENTS = 1000;
/** Maximum number of routine events that are kept at the cost of others. */
const ROUTINE_SHARE = 100;

/** The newest events. Keys that change every minute, or a hostile worker, cannot push out what people did. */
export class EventList {
  readonly #routine: ClusterEvent[] = [];
  readonly #others: ClusterEvent[] = [];

  /** Adds an event as the newest. */
  add(event: ClusterEvent): void {
    const [routine, others] = [this.#routine, this.#others];
    (event.routine ? routine : others).push(event);
    if (routine.length + others.length <= MAX_EVENTS) return;
    const isOldest = (routine[0]?.revision ?? Infinity) < (others[0]?.revision ?? Infinity);
    (isOldest || routine.length > ROUTINE_SHARE ? routine : others).shift();
  }

  /** Oldest first. */
  all(): ClusterEvent[] {
    return [...this.#others, ...this.#routine].sort((left, right) =>
      left.revision - right.revision
    );
  }
}

const words = text(0, 256);

/** An event in a snapshot. */
export const event: Check<ClusterEvent> = object({
  revision,
  atMs: time,
  actor: object({
    kind: oneOf("node", "operator", "cluster"),
    id: nullable(id),
    name: words,
    user: nullable(words),
  }, {}),
  action: words,
  object: object({ kind: words, id, name: words }, {}),
  changes: array(object({ field: words, from: nullable(words), to: nullable(words) }, {}), 0, 64),
  omittedChanges: revision,
  routine: flag,
}, {});
