import { type Clock, type Id, Pace } from "../../../base/mod.ts";

/** Maximum number of epochs of a network that may begin one right after the other. */
const BURST = 5;
/**
 * Minimum time for each epoch beyond that. A host installs an epoch and moves to it within some 300 ms, and
 * at most six live at once: so hosts that report have left an epoch before it makes room for a new one.
 */
const EPOCH_MS = 2_000;
/** Additional time for each member: an epoch costs every host two SAs a member. */
const MEMBER_MS = 10;

/**
 * Limits how often epochs begin, for whatever reason. It belongs to one leadership, and uses the monotonic
 * clock: a wall clock that was wrong once must not keep hosts from a new key.
 */
export class EpochPace {
  /** The burst depends on the number of members, so it is not in here. */
  readonly #pace: Pace;

  constructor(clock: Clock) {
    this.#pace = new Pace(clock, 0);
  }

  /** How long the next epoch of a network has to wait, in ms; 0: it may begin now. */
  waitMs(networkId: Id, members: number): number {
    return Math.max(0, this.#pace.waitMs(networkId) - (BURST - 1) * costMs(members));
  }

  /** Reserves the next turn to begin an epoch. Returns how long the caller has to wait for it, in ms. */
  take(networkId: Id, members: number): number {
    const waitMs = this.waitMs(networkId, members);
    this.#pace.charge(networkId, costMs(members));
    return waitMs;
  }
}

function costMs(members: number): number {
  return EPOCH_MS + members * MEMBER_MS;
}
