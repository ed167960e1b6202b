import type { Id } from "../../base/mod.ts";
import type { ClusterEvent, Timestamp } from "../../model/mod.ts";

/** An event in `GET /v1/events`. */
export interface EventView extends Omit<ClusterEvent, "atMs"> {
  /** When it happened. */
  readonly at: Timestamp;
  /** One line for people, without the time: `operator alice changed node host2: role worker → manager`. */
  readonly text: string;
}

/** The query of `GET /v1/events`. */
export interface EventQuery {
  /** Only events with a higher revision. */
  readonly after?: number | undefined;
  /** Only the newest of these, 1 … 1,000. Absent: all. */
  readonly limit?: number | undefined;
}

/** `GET /v1/events` */
export interface EventsView {
  /** Oldest first. */
  readonly items: readonly EventView[];
  /** In a different incarnation, revisions may have gone back. */
  readonly incarnation: Id;
}
