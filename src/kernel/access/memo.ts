/**
 * Keeps the elements of one plan for the next. An element that stays is then the same object, so it is neither made nor
 * compared again.
 */
export class Memo<Value> {
  #before = new Map<string, Value>();
  #now = new Map<string, Value>();

  /** Begins a plan, and forgets what the last one has not used. */
  begin(): void {
    this.#before = this.#now;
    this.#now = new Map();
  }

  /** @param key has all that the value depends on */
  of(key: string, make: () => Value): Value {
    const value = this.#now.get(key) ?? this.#before.get(key) ?? make();
    this.#now.set(key, value);
    return value;
  }
}
