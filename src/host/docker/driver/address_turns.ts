/**
 * On a Docker network with IPv6, dockerd requests that address in a second call, which does not say for whom. It has to follow from
 * the IPv4 address. So the containers of a network take turns from the answer to the first call until dockerd's next one.
 */
import type { Cancel, Clock, Id } from "../../../base/mod.ts";

/** How long a turn lasts if dockerd gives the container up. It does nothing slow between the two calls. */
const TURN_MS = 2_000;

interface Turn {
  readonly attachmentId: Id;
  readonly end: Cancel;
  readonly ended: Promise<void>;
}

/** Whose turn it is, on each network. */
export class AddressTurns {
  readonly #clock: Clock;
  readonly #turns = new Map<Id, Turn>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves when the turn of this attachment begins. */
  async begin(networkId: Id, attachmentId: Id): Promise<void> {
    while (this.#turns.has(networkId)) await this.#turns.get(networkId)?.ended;
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    const end = (): void => {
      cancel();
      this.#turns.delete(networkId);
      resolve();
    };
    const cancel = this.#clock.schedule(TURN_MS, end);
    this.#turns.set(networkId, { attachmentId, end, ended });
  }

  /** The attachment whose turn it is. */
  present(networkId: Id): Id | undefined {
    return this.#turns.get(networkId)?.attachmentId;
  }

  /** Ends the turn of this attachment, if it has one. */
  end(networkId: Id, attachmentId: Id): void {
    if (this.present(networkId) === attachmentId) this.#turns.get(networkId)?.end();
  }
}
