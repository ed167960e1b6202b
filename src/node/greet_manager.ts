import type { Incarnation } from "../model/mod.ts";
import { type Dialer, type PeerIdentity, TlsDialError } from "../tls/mod.ts";
import { isIncarnation } from "./identity.ts";

/** A manager of this cluster. */
export interface Greeting {
  readonly peer: PeerIdentity;
  /** Null when it has no state yet, or does not know this node. */
  readonly incarnation: Incarnation | null;
}

/** Asks the manager at an address what every manager answers, with or without a leader. Returns why none does. */
export async function greetManager(
  dialer: Dialer,
  address: string,
  timeoutMs: number,
): Promise<Greeting | TlsDialError> {
  try {
    // An existing connection may lead to a manager that is no longer there.
    const freshConnection = true;
    const { peer, status, json } = await dialer.request({
      method: "GET",
      path: "/v1/ca",
      address,
      timeoutMs,
      freshConnection,
    });
    const said: unknown = status === 200 ? Reflect.get(Object(json()), "incarnation") : null;
    return { peer, incarnation: isIncarnation(said) ? said : null };
  } catch (error) {
    if (error instanceof TlsDialError) return error;
    throw error;
  }
}
