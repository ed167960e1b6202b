import { type Clock, type Id, Pace } from "../../../base/mod.ts";
import type { Node } from "../../../model/mod.ts";
import { type Spoke, spokeOf } from "../../../protocol/mod.ts";

/** Maximum number of epochs of a network that one spoke gets right after each other. Six are live, so it cuts no host off by them. */
const BURST = 4;
/** Minimum time for each epoch beyond that. */
const EPOCH_MS = 10 * 60_000;

/** A node's wish for a new epoch. */
export interface EpochWish {
  readonly nodeId: Id;
  /** As in its report. */
  readonly wantsFor: readonly Id[] | undefined;
}

/**
 * Whose limit each wish counts against. A spoke can close its pair with a hub, so the hub's wish for that pair is the spoke's.
 * What a spoke says of its peers counts for nothing.
 */
export function payersOf(wishes: readonly EpochWish[], nodes: ReadonlyMap<Id, Node>): Spoke[] {
  return wishes.flatMap(({ nodeId, wantsFor }) => {
    const own = spokeOf(nodes.get(nodeId));
    if (own !== undefined || wantsFor === undefined) return [own];
    return wantsFor.filter((id) => nodes.has(id)).map((id) => spokeOf(nodes.get(id)));
  });
}

/** Limits how often one spoke makes all hosts of a network change their keys. It belongs to one leadership. */
export class EpochWishes {
  readonly #pace: Pace;
  /** By network and spoke, the epoch after which it has got its last one. */
  readonly #grantedAfter = new Map<string, number>();

  constructor(clock: Clock) {
    this.#pace = new Pace(clock, (BURST - 1) * EPOCH_MS);
  }

  /** Whether the wishes of these hosts begin the epoch after this one. A wish that was granted stays so, and counts once. */
  grant(networkId: Id, epoch: number, wanting: readonly Spoke[]): boolean {
    if (wanting.includes(undefined)) return true;
    return wanting.some((spoke) => {
      const key = `${networkId} ${spoke}`;
      if (this.#grantedAfter.get(key) === epoch) return true;
      if (this.#pace.waitMs(key) > 0) return false;
      this.#pace.charge(key, EPOCH_MS);
      this.#grantedAfter.set(key, epoch);
      return true;
    });
  }
}
