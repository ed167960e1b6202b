import type { Problem } from "./result.ts";

/** What a problem is about; null as in {@linkcode Problem}. */
type Subject = Pick<Problem, "networkId" | "endpointId">;

const HOST: Subject = { networkId: null, endpointId: null };

/**
 * The current problems. A key is the name of a sandbox, the id of an endpoint, or the name of a part.
 *
 * What has a problem is tried again only in a round over everything: each attempt causes notifications, and a
 * retry for each of those would never end.
 */
export class Problems {
  readonly #all = new Map<string, Problem>();
  /** Problems of networks that work, except with some peers. */
  readonly #ofPeers = new WeakSet<Problem>();

  /** All of them. */
  get all(): readonly Problem[] {
    return [...this.#all.values()];
  }

  /** Whether the last attempt failed. */
  has(key: string): boolean {
    return this.#all.has(key);
  }

  /** Whether the last attempt failed so that nothing may be built on its result. */
  isDown(key: string): boolean {
    const problem = this.#all.get(key);
    return problem !== undefined && !this.#ofPeers.has(problem);
  }

  /** Notes that the problem of a network concerns only peers, so that the network is not down. */
  limitToPeers(key: string): void {
    const problem = this.#all.get(key);
    if (problem !== undefined) this.#ofPeers.add(problem);
  }

  /** Notes the result of an attempt to set something up: a problem, or none without failures. */
  set(key: string, what: string, failures: readonly string[], subject: Subject = HOST): void {
    const [first] = failures;
    if (first === undefined) return this.delete(key);
    const more = failures.length > 1 ? ` (and ${failures.length - 1} more like it)` : "";
    this.#all.set(key, { ...subject, message: `Cannot set up ${what}: ${first}${more}` });
  }

  /** Has it tried again in the next round. */
  delete(key: string): void {
    this.#all.delete(key);
  }

  /** Has everything tried again. */
  clear(): void {
    this.#all.clear();
  }
}
