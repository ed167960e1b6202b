import type { Id } from "../base/mod.ts";
import type { CheckedPath, Line } from "../model/mod.ts";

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
  return formatRoundTrip(roundTripMs);
}

/** The loss, round trip, path type and public address of a line; null for each that is unknown. */
export function lineWords(
  line: Line | undefined,
): Readonly<Record<"loss" | "roundTrip" | "path" | "address", string | null>> {
  if (line === undefined) return { loss: null, roundTrip: null, path: null, address: null };
  return {
    loss: line.lossRatio === null ? null : `${Math.round(100 * line.lossRatio)}%`,
    roundTrip: formatRoundTrip(line.roundTripMs),
    path: line.path,
    address: line.publicAddress,
  };
}

/** `lossy, 8% loss, 612 ms, direct, from 192.0.2.7` */
export function formatLine(line: Line): string {
  const { loss, roundTrip, path, address } = lineWords(line);
  const condition = line.condition === "ok" ? null : line.condition;
  return [condition, loss && `${loss} loss`, roundTrip, path, address && `from ${address}`]
    .filter((part) => part !== null).join(", ");
}

function formatRoundTrip(ms: number): string {
  return `${ms.toFixed(ms < 10 ? 1 : 0)} ms`;
}
