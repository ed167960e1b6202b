/** Limits the number of requests in flight, so that a flood of requests cannot exhaust the memory. */
export class InFlightLimit {
  readonly #limit: number;
  #count = 0;
  #refused = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** How many are in flight. */
  get count(): number {
    return this.#count;
  }

  /** How many were refused. */
  get refused(): number {
    return this.#refused;
  }

  /** Admits a request, which has to end with {@linkcode leave}; false when the limit is reached. */
  enter(): boolean {
    if (this.#count >= this.#limit) {
      this.#refused++;
      return false;
    }
    this.#count++;
    return true;
  }

  /** Ends an admitted request. */
  leave(): void {
    this.#count--;
  }
}
