/**
 * Dropped connections are the difference of two counters, before and after other programs' chains. The kernel goes on
 * counting while they are read, so a reading gives only bounds.
 */

/** What a reading says about the number of drops. */
export interface DropBounds {
  readonly atLeast: bigint;
  readonly atMost: bigint;
}

/** The bounds that follow from three values, read in this order. */
export function boundDrops(arrived: bigint, passed: bigint, arrivedLater: bigint): DropBounds {
  // A table that was made again in between counts from zero.
  if (arrivedLater < arrived || arrivedLater < passed) return { atLeast: 0n, atMost: arrivedLater };
  return { atLeast: arrived > passed ? arrived - passed : 0n, atMost: arrivedLater - passed };
}

/** Tells new drops from earlier ones, and from packets that pass during a reading. */
export class DropCount {
  /** Maximum number of drops that are no news. Those before the first reading are of unknown age. */
  #known: bigint | null = null;
  #wasAbove = false;

  /** Takes a reading. @returns whether there are new drops */
  note(reading: DropBounds): boolean {
    const known = this.#known ?? reading.atMost;
    const isAbove = reading.atLeast > known;
    // It takes two readings: during one, a different CPU may hold a packet between the counters.
    const isNew = isAbove && this.#wasAbove;
    this.#wasAbove = isAbove && !isNew;
    this.#known = isNew || reading.atMost < known ? reading.atMost : known;
    return isNew;
  }

  /** Takes a reading whose drops have a cause that is gone. */
  dismiss({ atMost }: DropBounds): void {
    this.#known = atMost;
    this.#wasAbove = false;
  }
}
