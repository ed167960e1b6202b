import {
  type Clock,
  type Id,
  isNamedAddress,
  plainDuration,
  scheduleTimeout,
} from "../../../base/mod.ts";
import { DROPPED_HANDSHAKE, TlsDialError } from "./dial_error.ts";
import type { DialRoute } from "./dial_types.ts";
import type { LookUp } from "./look_up.ts";
import { dialTargetsOf, proxySilence } from "./proxy.ts";

/** How long a server that may be the manager waits for one that certainly is. */
const GRACE_MS = 1_000;

/** Ports of {@linkcode searchAddresses}. */
export interface SearchPorts {
  readonly clock: Clock;
  readonly lookUp?: LookUp | undefined;
  /**
   * Which manager the server at an IP address claims to be, and whether a trusted root confirms that.
   *
   * @throws {TlsDialError} when it claims to be none
   */
  readonly sight: (
    address: string,
    signal: AbortSignal,
    onConnected: () => void,
  ) => Promise<{ readonly id: Id; readonly isProved: boolean }>;
}

/** Where a manager answers. */
export interface FoundAddress {
  /** An IP address with a port; through a proxy, also a name. */
  readonly address: string;
  /** False: its root is unknown, or it is an unknown manager, as after a restore. */
  readonly isCertain: boolean;
}

/**
 * Tries all addresses of a manager at once, and gives the first at which it answers. A private address may be dead
 * here, or belong to a stranger, or to a different manager: none of these delays the search.
 *
 * @throws {TlsDialError} with the reason for each address
 */
export async function searchAddresses(
  { id, addresses, isOther }: DialRoute,
  { clock, lookUp, sight }: SearchPorts,
  limits: { readonly timeoutMs: number; readonly signal: AbortSignal },
): Promise<FoundAddress> {
  const ended = new AbortController();
  const end = () => ended.abort();
  const done = new Promise((resolve) => ended.signal.addEventListener("abort", resolve));
  const cancels = [scheduleTimeout(clock, limits.timeoutMs, end)];
  /** Null: no answer yet. */
  const faults = new Map<string, TlsDialError | null>();
  const found: FoundAddress[] = [];
  const connected = new Set<string>();
  const tryIp = async (address: string) => {
    const seen = await sight(address, ended.signal, () => connected.add(address));
    connected.delete(address);
    if (ended.signal.aborted) return;
    const isWanted = id === null || seen.id === id;
    if (!isWanted && isOther?.(seen.id)) {
      throw new TlsDialError("peer-rejected", address, `A different manager answers at ${address}`);
    }
    const isCertain = isWanted && seen.isProved;
    if (isWanted) found.unshift({ address, isCertain });
    else found.push({ address, isCertain });
    if (isCertain) end();
    else cancels.push(clock.schedule(GRACE_MS, end));
  };
  const noting = async (address: string, attempt: () => Promise<unknown>) => {
    if (ended.signal.aborted) return;
    faults.set(address, null);
    await attempt().catch((error: unknown) => {
      if (!(error instanceof TlsDialError)) throw error;
      if (!ended.signal.aborted) faults.set(address, error);
    });
  };
  const tried = new Set<string>();
  const tries = addresses.map((given) =>
    noting(given, async () => {
      const ips = await dialTargetsOf(given, lookUp);
      if (ended.signal.aborted) return;
      faults.delete(given);
      const fresh = ips.filter((ip) => !tried.has(ip) && tried.add(ip));
      await Promise.all(fresh.map((ip) => noting(ip, () => tryIp(ip))));
    })
  );
  limits.signal.addEventListener("abort", end);
  if (limits.signal.aborted) end();
  try {
    await Promise.race([done, Promise.all(tries)]);
  } finally {
    end();
    limits.signal.removeEventListener("abort", end);
    for (const cancel of cancels) cancel();
  }
  if (found[0] !== undefined) return found[0];
  throw failureOf(addresses[0] ?? "", faults, connected, limits.timeoutMs);
}

/** Silence comes first: it may hide a manager, whereas a refusal proves that there is none. */
function failureOf(
  address: string,
  faults: ReadonlyMap<string, TlsDialError | null>,
  connected: ReadonlySet<string>,
  timeoutMs: number,
): TlsDialError {
  const errors = [...faults.values()];
  const code = errors.includes(null) ? "timeout" : errors[0]?.code ?? "closed";
  const silenceAt = (tried: string): string => {
    if (isNamedAddress(tried)) return `The name server did not respond to a query for ${tried}`;
    return connected.has(tried)
      ? `${tried} accepted the connection, but did not finish the TLS handshake`
      : `No response from ${tried}`;
  };
  const reasons = [...faults].map(([tried, error]) =>
    error?.message ?? proxySilence(tried, timeoutMs) ??
      `${silenceAt(tried)} within ${plainDuration(timeoutMs)}`
  );
  const isLate = [...connected].some((tried) => faults.get(tried) === null);
  if (isLate) reasons.push(`That manager is busy or has stopped, or ${DROPPED_HANDSHAKE}`);
  return new TlsDialError(code, address, reasons.join(". "), { isLate });
}
