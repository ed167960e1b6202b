/**
 * When an unreachable host loses its encrypted traffic. It gets no new key, and the hosts that reach the leader retire the
 * old one at `epoch-limit`.
 */
import { plainTime } from "../../base/mod.ts";
import type { Settings } from "../../model/mod.ts";
import { siteOf } from "../../protocol/mod.ts";
import type { EncryptionView, NodeView } from "../../protocol/schema/mod.ts";
import type { Observation } from "../notice.ts";
import { KEYS_EXPIRE, listed } from "../wording.ts";

/** What happens to the traffic of an unreachable host that is still running, in whole sentences. */
export function trafficOutlook(node: NodeView, observation: Observation): string {
  const { nowMs, cluster, networks, nodes = [] } = observation;
  if (cluster === undefined || networks === undefined) return KEYS_EXPIRE;
  const { settings } = cluster;
  const seenMs = node.lastSeenAt === null ? null : Date.parse(node.lastSeenAt);
  const ends = networks.flatMap(({ name, encryption }) =>
    encryption?.away.includes(node.id)
      ? { name, endMs: keyEndMs(node, seenMs, encryption, settings) }
      : []
  );
  const hasOtherSites = nodes.some((other) => siteOf(other) !== siteOf(node));
  const ended = ends.filter(({ endMs }) => endMs <= nowMs).map(({ name }) => name);
  const running = ends.filter(({ endMs }) => endMs > nowMs);
  const sentences = [];
  if (ended.length > 0) {
    sentences.push(
      `Its encrypted traffic on ${listed(ended)} has ended, because it missed a key rotation. ` +
        "The traffic resumes when the host reconnects.",
    );
  }
  const firstMs = Math.min(...running.map(({ endMs }) => endMs));
  if (firstMs < Infinity) {
    const names = listed(running.map(({ name }) => name));
    const verb = running.length === 1 ? "ends" : "starts to end";
    sentences.push(`Its encrypted traffic on ${names} ${verb} by ${plainTime(firstMs)}.`);
  } else if (running.length > 0 || (hasOtherSites && seenMs === null)) sentences.push(KEYS_EXPIRE);
  if (hasOtherSites && seenMs !== null) {
    // No view shows the transit keys, which rotate at the cluster's interval.
    const endMs = seenMs + settings.keyRotationIntervalMs + settings.epochLimitMs;
    sentences.push(
      `Traffic to other sites is always encrypted, and ${endMs > nowMs ? "ends" : "ended"} by ${
        plainTime(endMs)
      }.`,
    );
  }
  return sentences.join(" ") ||
    "If the host is still running, its traffic is unaffected. While its agent is stopped, its workloads cannot resolve the cluster's names.";
}

/** The latest time at which the node's newest key retires. `-Infinity`: it has retired. `Infinity`: its key is unknown. */
function keyEndMs(
  { id }: NodeView,
  seenMs: number | null,
  { epochs, rotationIntervalMs }: EncryptionView,
  { keyRotationIntervalMs, epochLimitMs }: Settings,
): number {
  // A new leader has no report of the node.
  const hasReport = epochs.some(({ installed, missing }) =>
    installed.includes(id) || missing.includes(id)
  );
  if (!hasReport && seenMs === null) return Infinity;
  const at = epochs.findIndex(({ installed, since }) =>
    hasReport ? installed.includes(id) : Date.parse(since) <= (seenMs ?? 0)
  );
  const [held, next] = [epochs[at], epochs[at - 1]];
  if (held === undefined) return -Infinity;
  const supersededMs = next === undefined
    ? Date.parse(held.since) + (rotationIntervalMs ?? keyRotationIntervalMs)
    : Date.parse(next.since);
  return supersededMs + epochLimitMs;
}
