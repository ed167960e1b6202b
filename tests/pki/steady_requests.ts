import assert from "node:assert/strict";
import type { ClusterHost } from "../lab/cluster/cluster.ts";

const INTERVAL_MS = 20;
/** Every fifth request is a write. */
const WRITE_EVERY = 5;

/**
 * Makes 50 requests a second through the sockets of some hosts, in turn. Each goes to the leader with the host's
 * certificate. None waits for an earlier one, and the test repeats none. Writes make endpoints on the network `load`.
 */
export class SteadyRequests implements Disposable {
  readonly #answers: Promise<unknown>[] = [];
  readonly #failures: string[] = [];
  readonly #timer: ReturnType<typeof setInterval>;

  constructor(hosts: readonly ClusterHost[]) {
    const beganMs = performance.now();
    this.#timer = setInterval(() => {
      while (this.#answers.length < (performance.now() - beganMs) / INTERVAL_MS) {
        const number = this.#answers.length;
        const host = hosts[number % hosts.length];
        assert(host !== undefined);
        const answer = number % WRITE_EVERY === 0
          ? host.socket.post("/v1/networks/load/endpoints", {})
          : host.socket.get(`/v1/nodes/${host.name}/networks`);
        this.#answers.push(answer.catch((error) => this.#failures.push(`${host.name}: ${error}`)));
      }
    }, INTERVAL_MS);
  }

  /** Waits for all answers, none of which may be a failure. Returns their number. */
  async stop(): Promise<number> {
    clearInterval(this.#timer);
    await Promise.all(this.#answers);
    assert.deepEqual(
      [...new Set(this.#failures)],
      [],
      `${this.#failures.length} failed: ${this.#failures[0]}`,
    );
    return this.#answers.length;
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }
}
