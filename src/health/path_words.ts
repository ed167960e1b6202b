import type { Id } from "../base/mod.ts";
import type { CheckedPath } from "../model/mod.ts";

/** `direct`, `relayed by cloud`, `relayed by cloud (TCP, idle)` or `no path`. */
export function wayWords(
  { way, relayId, isIdle, isByTcp }: CheckedPath & { readonly isIdle?: boolean },
  hostnameOf: (nodeId: Id) => string,
): string {
  if (way === "none") return "no path";
  const words = relayId === null ? way : `relayed by ${hostnameOf(relayId)}`;
  const notes = [...isByTcp ? ["TCP"] : [], ...isIdle ? ["idle"] : []];
  return notes.length === 0 ? words : `${words} (${notes.join(", ")})`;
}

/** `0.4 ms` or `23 ms`; null when the path has no round trip. */
export function roundTripWords({ way, roundTripMs }: CheckedPath): string | null {
  if (way === "none" || roundTripMs === null) return null;
  return `${roundTripMs.toFixed(roundTripMs < 10 ? 1 : 0)} ms`;
}
