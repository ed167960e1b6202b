/** The times in which a host was not a member. It logs nothing then, but its containers can still serve their published ports. */
import type { LogGap, Network } from "../../../model/mod.ts";
import { mergeGaps } from "../../../protocol/connections/mod.ts";
import { CONNECTION_SEARCH } from "../../../protocol/mod.ts";
import { formatTime } from "../../../protocol/schema/parts.ts";
import { isAllowed } from "../../state/mod.ts";
import type { View } from "../control.ts";

/** A gap in the log of one host. */
export interface HostGap extends LogGap {
  readonly host: string;
}

/**
 * Adds a gap for each host that was removed and has joined again. The host cannot report it: to the host, its removal looks like
 * the end of its last workload on the network.
 */
export function withAbsences(
  reported: readonly HostGap[],
  { state }: View,
  network: Network,
  range: { readonly sinceMs: number; readonly untilMs: number },
): HostGap[] {
  const sinceMs = Math.max(range.sinceMs, network.connectionLog?.sinceMs ?? Infinity);
  const absences = state.events().flatMap(({ atMs, object, action }): HostGap[] => {
    if (object.kind !== "node" || action !== "removed") return [];
    const node = state.nodeByName(object.name);
    if (node === undefined || !isAllowed(network.allowedNodes, node)) return [];
    const [fromMs, toMs] = [Math.max(atMs, sinceMs), Math.min(node.joinedAtMs, range.untilMs)];
    if (fromMs > toMs) return [];
    const host = node.facts.hostname;
    return [{ host, reason: "rejoin", from: formatTime(fromMs), to: formatTime(toMs) }];
  });
  return [...Map.groupBy([...reported, ...absences], ({ host }) => host)].flatMap(([host, gaps]) =>
    mergeGaps(gaps, CONNECTION_SEARCH.gaps).map((gap) => ({ host, ...gap }))
  );
}
