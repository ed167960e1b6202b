import { type Clock, type Id, itemOf } from "../../base/mod.ts";
import type { LeaderProjection } from "../ports.ts";

/** The newest projection that a leader has sent to this node. */
export class NewestProjection {
  readonly #clock: Clock;
  #value: LeaderProjection | null = null;
  #isKept = false;
  #revision = 0;
  readonly #waiters = new Set<() => void>();

  /** Begins without a projection. */
  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Null before the first. */
  get value(): LeaderProjection | null {
    return this.#value;
  }

  /** The revision of the cluster's state that it was made from; 0: not known. */
  get revision(): number {
    return this.#revision;
  }

  /** Whether an earlier process has received it. It may then have endpoints that are deleted, and lack some that exist. */
  get isKept(): boolean {
    return this.#isKept;
  }

  /** The projection, if this process has received it. */
  get received(): LeaderProjection | null {
    return this.#isKept ? null : this.#value;
  }

  /** Takes the projection that an earlier process has kept. */
  setKept(projection: LeaderProjection, revision = 0): void {
    this.#revision = revision;
    this.#value = projection;
    this.#isKept = true;
  }

  /** Replaces the projection. */
  set(projection: LeaderProjection, revision = 0): void {
    this.#revision = revision;
    this.#isKept = false;
    this.#value = projection;
    for (const wake of [...this.#waiters]) wake();
  }

  /** Whether the projection has this endpoint. */
  has(endpointId: Id): boolean {
    const networks = this.#value?.networks ?? [];
    return networks.some(({ endpoints }) => itemOf(endpoints, endpointId) !== null);
  }

  /**
   * Waits until the projection has all these endpoints.
   *
   * @returns false when the deadline passes first
   * @throws the signal's reason when it aborts
   */
  including(
    endpointIds: readonly Id[],
    options: { readonly deadlineMs: number; readonly signal: AbortSignal },
  ): Promise<boolean> {
    return this.until(() => endpointIds.every((id) => this.has(id)), options);
  }

  /** The same for any condition, which is checked at each new projection. */
  async until(
    holds: () => boolean,
    options: { readonly deadlineMs: number; readonly signal: AbortSignal },
  ): Promise<boolean> {
    const { deadlineMs, signal } = options;
    const endMs = this.#clock.monotonicMs() + deadlineMs;
    for (;;) {
      signal.throwIfAborted();
      if (holds()) return true;
      const leftMs = endMs - this.#clock.monotonicMs();
      if (leftMs <= 0) return false;
      await this.#change(leftMs, signal);
    }
  }

  #change(timeoutMs: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = () => {
        cancel();
        signal.removeEventListener("abort", wake);
        this.#waiters.delete(wake);
        resolve();
      };
      const cancel = this.#clock.schedule(timeoutMs, wake);
      signal.addEventListener("abort", wake);
      this.#waiters.add(wake);
    });
  }
}
