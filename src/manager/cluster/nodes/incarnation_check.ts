import type { Clock, Id, Logger } from "../../../base/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import { UnavailableError } from "../unavailable_error.ts";
import { hostnameOf } from "./lookup.ts";

/** Minimum time between two log lines, because every request of every member has the same cause. */
const LOG_INTERVAL_MS = 60_000;

/**
 * Stops a leader of an earlier incarnation: the cluster was recovered or restored without this manager, and
 * it has come back with its old disk. Members know the later incarnation, and send it with each request.
 */
export class IncarnationCheck {
  readonly #clock: Clock;
  readonly #logger: Logger;
  #loggedAtMs = -Infinity;

  constructor(ports: { readonly clock: Clock; readonly logger: Logger }) {
    this.#clock = ports.clock;
    this.#logger = ports.logger;
  }

  /** @throws {UnavailableError} when the member's incarnation is later, or differs at the same generation */
  check(
    state: ClusterState,
    nodeId: Id,
    heard: { readonly generation: number; readonly id: Id },
  ): void {
    if (!state.exists || heard.generation < state.generation) return;
    if (heard.generation === state.generation && heard.id === state.incarnation) return;
    const which = heard.generation === state.generation ? "a different" : "an earlier";
    const message =
      `This manager is in ${which} incarnation of the cluster (${state.incarnation}, ` +
      `generation ${state.generation}): the cluster was recovered or restored without it ` +
      `(${heard.id}, generation ${heard.generation}). If the recovered cluster's managers are ` +
      "lost, run `agent follow` with this manager's address on each host. " +
      "Only if they still exist, run `agent leave --force` here and join them";
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#loggedAtMs >= LOG_INTERVAL_MS) {
      this.#loggedAtMs = nowMs;
      // No manager can check the header, so the line says whose word it is, and advises nothing that destroys data.
      const name = hostnameOf(state, nodeId);
      this.#logger.warn(
        `${name} claims that this manager is in ${which} incarnation, and that the cluster was recovered or ` +
          `restored without it. ${name} is refused. If there was no recovery, do not trust that host`,
        {
          node: nodeId,
          own: `${state.generation}.${state.incarnation}`,
          claimed: `${heard.generation}.${heard.id}`,
        },
      );
    }
    throw new UnavailableError("unavailable", message, {
      incarnation: `${state.generation}.${state.incarnation}`,
    });
  }
}
