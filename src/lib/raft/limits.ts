/** Times, in ticks, and bounds. The defaults suit ticks of 20 ms and managers on one network. */
export interface Limits {
  /**
   * How long a follower waits for a leader before it starts an election: a random number of ticks, from this
   * to just under 1.5 times this. A leader that has not heard a majority for this long steps down. Make it
   * several times `heartbeatTicks`.
   */
  readonly electionTicks: number;
  /** How often a leader sends heartbeats. */
  readonly heartbeatTicks: number;
  /** Maximum size of a proposed entry. */
  readonly maxEntryBytes: number;
  /**
   * Maximum size of the entries in one append, by {@linkcode entryBytes}. The transport's frames must hold
   * it.
   */
  readonly maxAppendBytes: number;
  /** Maximum number of appends under way to one member. */
  readonly maxInflight: number;
  /**
   * Maximum number of bytes under way to one member. The last append may exceed it. For a member that catches up,
   * the leader reads this much from its disk in one turn.
   */
  readonly maxInflightBytes: number;
  /** Maximum size of the proposals that are not applied yet. Further ones are refused as `overloaded`. */
  readonly maxUncommittedBytes: number;
  /**
   * Maximum size of the entries that one {@linkcode Ready} gives out to be applied, by
   * {@linkcode entryBytes}.
   */
  readonly maxApplyBytes: number;
  /** Maximum size of a piece of a snapshot. */
  readonly snapshotPartBytes: number;
}

export const DEFAULT_LIMITS: Limits = {
  electionTicks: 30,
  heartbeatTicks: 5,
  maxEntryBytes: 512 * 1024,
  maxAppendBytes: 512 * 1024,
  maxInflight: 64,
  maxInflightBytes: 1024 * 1024,
  maxUncommittedBytes: 16 * 1024 * 1024,
  maxApplyBytes: 1024 * 1024,
  snapshotPartBytes: 256 * 1024,
};

/**
 * Fills in the defaults.
 *
 * @throws {RangeError} when a limit is not a whole number from 1 on, or when the election timeout is less
 * than two heartbeats: an answer would have no time to arrive
 */
export function limitsOf(given: Partial<Limits>): Limits {
  const limits = { ...DEFAULT_LIMITS, ...given };
  for (const [name, value] of Object.entries(limits)) {
    if (!Number.isSafeInteger(value) || value < 1) {
      throw new RangeError(`Cannot use limit ${name}: ${value} is not a whole number from 1 on`);
    }
  }
  if (limits.electionTicks < 2 * limits.heartbeatTicks) {
    throw new RangeError(
      `Cannot use limit electionTicks: ${limits.electionTicks} is less than twice heartbeatTicks`,
    );
  }
  return limits;
}
