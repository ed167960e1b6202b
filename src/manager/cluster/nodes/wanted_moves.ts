import type { Clock, Id } from "../../../base/mod.ts";
import type { Node, NodeFacts, NodeMove } from "../../../model/mod.ts";
import { QUICK_PACE, siteOf } from "../../../protocol/mod.ts";

interface WantedMove {
  /** The VTEP address that the node gives up. */
  readonly from: string;
  /** Other sites may have the same addresses. */
  readonly site: string;
  readonly move: NodeMove;
  readonly heardMs: number;
}

/**
 * Finds members that wait for each other's VTEP addresses, as after a DHCP server has lost its leases. None of them
 * can move first. A member loses its address only while it asks for a different one itself.
 */
export class WantedMoves {
  readonly #clock: Clock;
  readonly #wanted = new Map<Id, WantedMove>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Takes the facts of a report. Returns the moves of the other members of the node's ring; empty: it is in none. */
  take(node: Node, { controlAddress, vtepAddress }: NodeFacts): readonly NodeMove[] {
    const { id, facts } = node;
    const site = siteOf(node);
    const from = facts.vtepAddress;
    this.forget(id);
    if (vtepAddress === from) return [];
    const heardMs = this.#clock.monotonicMs();
    const leaving = new Map<string, NodeMove>();
    for (const other of this.#wanted.values()) {
      if (other.site === site && heardMs - other.heardMs < QUICK_PACE.silenceMs) {
        leaving.set(other.from, other.move);
      }
    }
    this.#wanted.set(id, { from, site, move: { id, controlAddress, vtepAddress }, heardMs });
    const partners: NodeMove[] = [];
    for (let address = vtepAddress; address !== from;) {
      const move = leaving.get(address);
      if (move === undefined) return [];
      // The way may lead into a ring of others.
      leaving.delete(address);
      partners.push(move);
      address = move.vtepAddress;
    }
    return partners;
  }

  forget(nodeId: Id): void {
    this.#wanted.delete(nodeId);
  }
}
