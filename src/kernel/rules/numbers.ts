/**
 * Numbers for things that the kernel's maps lead to. A number follows from the thing's key, so a change of other things
 * leaves its elements and counters in place, and so does a restart of the agent.
 */
export class Numbers {
  readonly #taken = new Set([0]);

  /** The number for a new key; never 0. It is the key's hash (FNV-1a), or the next free number after that. */
  add(key: string): number {
    let number = 0x811c9dc5;
    for (let place = 0; place < key.length; place++) {
      number = Math.imul(number ^ key.charCodeAt(place), 0x01000193) >>> 0;
    }
    while (this.#taken.has(number)) number = (number + 1) >>> 0;
    this.#taken.add(number);
    return number;
  }
}
