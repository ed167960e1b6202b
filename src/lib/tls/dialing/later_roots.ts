import { type Bytes, type Clock, equalBytes } from "../../../base/mod.ts";
import { PeerRejectedError, successorsOf, type Trust } from "../../ca/mod.ts";
import { TlsDialError } from "./dial_error.ts";
import { decodeShownRoots, fetchRootUnverified } from "./root_fetch.ts";

const FETCH_TIMEOUT_MS = 3_000;
/** Maximum number of servers whose roots are remembered. */
const MAX_SERVERS = 16;

/** Whether a dial has failed because none of the trusted roots signed the server's certificate. */
export function isUnknownRoot(error: unknown): error is TlsDialError {
  const cause = error instanceof TlsDialError ? error.cause : null;
  // Two roots from outside may have the same name.
  return cause instanceof PeerRejectedError &&
    ["unknown-issuer", "bad-signature"].includes(cause.code);
}

/**
 * Roots that servers have shown as successors of the trusted ones, for a client that has missed a root rotation.
 *
 * A former manager can show a successor of its own making. So these roots are only added, only in memory, and
 * separately for each server: a false one takes nothing away from the true managers.
 */
export class LaterRoots {
  readonly #trust: Trust;
  readonly #clock: Clock;
  readonly #byAddress = new Map<string, readonly Bytes[]>();

  constructor(trust: Trust, clock: Clock) {
    this.#trust = trust;
    this.#clock = clock;
  }

  /** The trusted roots and their successors. */
  get trust(): Trust {
    const later = [...this.#byAddress.values()].flat()
      .filter((root, index, all) => all.findIndex((other) => equalBytes(other, root)) === index);
    return { ...this.#trust, roots: [...this.#trust.roots, ...later] };
  }

  /** Asks the server at this address, without a certificate. Resolves with whether it has shown a successor. */
  async ask(address: string, signal: AbortSignal): Promise<boolean> {
    const options = { address, signal, timeoutMs: FETCH_TIMEOUT_MS, clock: this.#clock };
    const shown = await fetchRootUnverified(options).then(
      ({ body }) => decodeShownRoots(body),
      () => null,
    );
    const later = shown === null ? [] : successorsOf(this.#trust, shown);
    if (later.length === 0) return false;
    this.#byAddress.set(address, later);
    for (const oldest of [...this.#byAddress.keys()].slice(0, -MAX_SERVERS)) {
      this.#byAddress.delete(oldest);
    }
    return true;
  }
}
