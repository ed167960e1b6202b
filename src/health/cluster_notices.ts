import { plainDuration, plainTime, present } from "../base/mod.ts";
import { reportedFaults, siteOf } from "../protocol/mod.ts";
import type { NodeView } from "../protocol/schema/mod.ts";
import { accessNotices } from "./expiry/access_notices.ts";
import { trafficOutlook } from "./expiry/cut_off.ts";
import { deviceNotices } from "./device_notices.ts";
import { faultNotices } from "./fault_notices.ts";
import { packetNotices } from "./host_notices.ts";
import { networkNotices } from "./network_notices.ts";
import type { Notice, Observation } from "./notice.ts";
import { connectionLimitNotices } from "./connection_limit_notices.ts";
import { connectionLogNotices } from "./connection_log_notices.ts";
import { listingNotices } from "./listing_notices.ts";
import { contestedNotices } from "./place_notices.ts";
import { withoutSsh } from "./remote_advice.ts";
import { routeNotices } from "./route_notices.ts";
import { ruleNotices } from "./rule_notices.ts";
import { recordNotices } from "./record_notices.ts";
import { serviceNotices } from "./service_notices.ts";
import { hubNotices, quicNotices, siteNotices } from "./site_notices.ts";
import { upgradeNotices } from "./upgrade_notices.ts";
import * as say from "./wording.ts";

/** Maximum time before its end at which a certificate needs a look. */
export const CERTIFICATE_WARNING_MS = 7 * 86_400_000;
/** Maximum share of its validity that a certificate has left then. A host renews before the last fifth begins. */
const CERTIFICATE_WARNING_SHARE = 0.1;
/** How long a host may take to connect again. */
const RECONNECT_MS = 5_000;
/** Maximum number of unreachable hosts of spokes that have notices of their own. In a fleet, some are always off. */
const MAX_SILENT_BOXES = 5;
/** How long a new key may take to reach all hosts that are alive. */
const KEY_DELAY_MS = 60_000;
/** How long a root rotation may wait for a host that is alive. 1,000 hosts need about a minute. */
const ROTATION_DELAY_MS = 300_000;
/** Maximum time before its end at which the root needs a look. */
const ROOT_WARNING_MS = 60 * 86_400_000;

/** Notices about the cluster, from what the leader knows. */
export function* clusterNotices(observation: Observation): Iterable<Notice> {
  const { failure, nodes = [] } = observation;
  if (failure !== undefined) yield say.clusterUnread(failure);
  const rest = nodes.filter((node) => !isOffBox(node));
  for (const node of rest) yield* nodeNotices(node, observation);
  const unlisted = observation.unlistedHosts?.map(({ hostname, address }) => hostname ?? address);
  if (unlisted?.length) yield say.unlistedHosts(unlisted.sort());
  yield* hubNotices(observation);
  yield* managerNotices(observation);
  yield* siteNotices(observation);
  yield* quicNotices(observation);
  yield* abilityNotices(observation);
  yield* portNotices(nodes);
  yield* routeNotices({ ...observation, nodes: rest });
  yield* deviceNotices(observation);
  yield* serviceNotices(observation);
  yield* recordNotices(observation);
  yield* connectionLimitNotices(observation);
  yield* connectionLogNotices(observation);
  yield* listingNotices(observation);
  yield* observation.nodes?.flatMap(contestedNotices) ?? [];
  yield* ruleNotices(observation);
  yield* keyNotices(observation);
  for (const network of observation.networks ?? []) yield* networkNotices(network);
  yield* authorityNotices(observation);
  yield* accessNotices(observation);
  yield* upgradeNotices(nodes);
  for (const notice of offBoxNotices(observation)) yield { ...notice, subject: "spokes" };
}

function isOffBox({ isSpoke, alive }: NodeView): boolean {
  return isSpoke === true && !alive;
}

/** In a fleet, some shop is always off. All that follows from it has a subject of its own, so it hides no other fault. */
function* offBoxNotices(observation: Observation): Iterable<Notice> {
  const off = observation.nodes?.filter(isOffBox) ?? [];
  if (off.length > MAX_SILENT_BOXES) {
    yield say.silentSpokes(off.length, [...new Set(off.map(siteOf))].sort());
  } else if (off.length > 0) {
    for (const node of off) yield* nodeNotices(node, observation);
    const routes = observation.routes?.filter(({ kind }) => kind !== "pods");
    yield* routeNotices({ ...observation, nodes: off, routes });
  }
  const ids = new Set(off.map(({ id }) => id));
  const awaited = observation.authority?.pending
    .filter(({ id, reason }) => reason === "rotation" && ids.has(id)) ?? [];
  if (awaited.length > 0) yield say.rotationWaits(awaited.map(({ hostname }) => hostname));
}

function* nodeNotices(node: NodeView, observation: Observation): Iterable<Notice> {
  const { nowMs, cluster, host } = observation;
  const { hostname, lastSeenAt, certificates: [certificate] } = node;
  if (node.alive) {
    // The observer's own status is newer than its last report.
    if (node.id !== host?.nodeId) yield* nodeFaultNotices(node);
    yield* packetNotices(node);
  } else if (node.removalBlockedBy === "answering") {
    yield say.ephemeralAnswers(hostname);
  } else if (node.removalBlockedBy !== undefined) {
    yield say.ephemeralKept(hostname, node.removalBlockedBy);
  } else if (node.removeAfterMs !== undefined) {
    yield say.silentEphemeral(hostname, plainDuration(node.removeAfterMs));
  } else {
    const silentMs = lastSeenAt === null ? null : nowMs - Date.parse(lastSeenAt);
    const reconnectMs = RECONNECT_MS + (node.reportIntervalMs ?? 0);
    if (silentMs !== null && silentMs < reconnectMs) yield say.justSilent(hostname);
    else {
      const duration = silentMs === null ? null : plainDuration(silentMs);
      yield say.silentHost(hostname, duration, trafficOutlook(node, observation));
    }
  }
  if (certificate === undefined || cluster === undefined) return;
  const notAfterMs = Date.parse(certificate.notAfter);
  const overdueMs = CERTIFICATE_WARNING_SHARE * cluster.settings.certificateValidityMs;
  if (notAfterMs < nowMs) yield say.certificateEnded(hostname, plainTime(notAfterMs));
  else if (notAfterMs - nowMs < Math.min(overdueMs, CERTIFICATE_WARNING_MS)) {
    yield say.certificateEnds(hostname, plainDuration(notAfterMs - nowMs));
  }
}

/** The faults of a node, as of its last report. */
export function nodeFaultNotices(node: NodeView): readonly Notice[] {
  const host = { hostname: node.hostname, isRemote: true };
  return withoutSsh(faultNotices(reportedFaults(node), host), [node]);
}

function* managerNotices({ managers, nodes = [] }: Observation): Iterable<Notice> {
  if (managers === undefined) return;
  const { lockKey = null, pending = [] } = managers.autolock ?? {};
  for (const { id, hostname, controlAddress, heard } of managers.items) {
    const isSilent = nodes.some((node) => node.id === id && !node.alive);
    if (!heard && !isSilent) yield say.managerUnheard(hostname, controlAddress);
    if (!heard && lockKey !== null && !pending.includes(hostname)) yield say.mayBeLocked(hostname);
  }
  if (pending.length > 0) yield say.autolockPending(say.listed(pending));
  // A single manager is a choice.
  if (managers.items.length > 1 && managers.mayLose === 0) yield say.noSpareManager();
}

/** A missing ability of a kernel needs a look only if a network could use it. */
function* abilityNotices({ nodes = [], networks = [] }: Observation): Iterable<Notice> {
  if (networks.some(({ encrypted }) => encrypted)) yield* lackingNotices("encryption", nodes);
  if (networks.some(({ internal }) => !internal)) yield* lackingNotices("gateway", nodes);
}

/** One notice for each reason why nodes lack an ability: many hosts have the same kernel. */
export function lackingNotices(
  ability: "encryption" | "gateway",
  nodes: readonly NodeView[],
): readonly Notice[] {
  const word = ability === "encryption" ? say.noEncryption : say.noGateway;
  return [...Map.groupBy(nodes, (node) => node[ability])]
    .filter(([reason]) => reason !== "ok")
    .map(([reason, some]) => word(say.listed(some.map(({ hostname }) => hostname)), reason));
}

/** One notice for all hosts that lack the same ports for the same reason. */
function* portNotices(nodes: readonly NodeView[]): Iterable<Notice> {
  const all = nodes.flatMap(({ hostname, unservedPorts = [] }) =>
    unservedPorts.map(({ ports, reason }) => ({ hostname, ports: say.listed(ports), reason }))
  );
  for (const some of Map.groupBy(all, ({ ports, reason }) => `${ports} ${reason}`).values()) {
    const { ports, reason } = present(some[0], "A member of a group");
    yield say.portsUnserved(say.listed(some.map(({ hostname }) => hostname)), ports, reason);
  }
}

function* authorityNotices({ authority, nodes = [], nowMs }: Observation): Iterable<Notice> {
  if (authority === undefined) return;
  if (authority.rotation === "due") return yield say.rotationDue();
  const { since, pending, knownTo, roots: [root] } = authority;
  const isLate = nowMs - Date.parse(since) >= ROTATION_DELAY_MS;
  const off = new Set(nodes.filter(isOffBox).map(({ id }) => id));
  const awaited = pending.filter(({ id, reason, alive }) =>
    reason === "rotation" && (isLate || !alive) && !off.has(id)
  );
  if (awaited.length > 0) yield say.rotationWaits(awaited.map(({ hostname }) => hostname));
  if (knownTo.length > 0) yield say.rootKeyKnown(say.listed(knownTo));
  const endMs = Date.parse(root?.notAfter ?? "");
  if (endMs - nowMs < ROOT_WARNING_MS) yield say.rootEnds(plainTime(endMs));
}

function* keyNotices({ nodes = [], networks = [], nowMs }: Observation): Iterable<Notice> {
  const alive = new Map(nodes.filter(({ alive }) => alive).map((node) => [node.id, node.hostname]));
  for (const { name, encryption } of networks) {
    const newest = encryption?.epochs[0];
    if (newest === undefined || nowMs - Date.parse(newest.since) < KEY_DELAY_MS) continue;
    const hosts = newest.missing.flatMap((id) => alive.get(id) ?? []);
    if (hosts.length > 0) yield say.keyMissing(name, say.listed(hosts));
  }
}
