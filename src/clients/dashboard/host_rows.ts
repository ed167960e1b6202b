import { type Id, plainDuration, plainTime } from "../../base/mod.ts";
import { listed, type Notice, noticesOf } from "../../health/mod.ts";
import type { HostStatus, Timestamp } from "../../model/mod.ts";
import { DEFAULT_SITE, siteOf } from "../../protocol/mod.ts";
import type { NodeView } from "../../protocol/schema/mod.ts";
import type { Sight } from "./lookout.ts";
import { hasSites } from "./path_rows.ts";
import type { HostRow, Remark, ShownTime } from "./summary.ts";
import { clipped, compareNames, someLabels } from "./words.ts";

const WORST_FIRST = ["bad", "warn", "ok"];

/** A row for each node, by id. */
export function hostRows(sight: Sight): ReadonlyMap<Id, HostRow> {
  const { nowMs, cluster, managers, nodes = [], details } = sight;
  const endpointsOf = Map.groupBy(details?.endpoints ?? [], ({ nodeId }) => nodeId);
  // A node's notices are those of a cluster with only this node, minus those of a cluster without nodes.
  const noticesWith = (...nodes: NodeView[]) => noticesOf({ nowMs, cluster, nodes });
  const general = new Set(noticesWith().map(({ title }) => title));
  const showsSites = hasSites(nodes);
  return new Map(nodes.map((node) => [node.id, {
    name: node.hostname,
    address: node.vtepAddress,
    ...(showsSites && { site: siteOf(node) }),
    state: stateOf(node.hostname, noticesWith(node).find(({ title }) => !general.has(title))),
    role: node.id === managers?.leaderId ? "leader" : node.role,
    labels: someLabels(node.labels, node.claimedLabels),
    workloads: namesOf(endpointsOf.get(node.id)?.filter(({ isSpare }) => !isSpare) ?? []),
    version: node.agentVersion,
    certificate: endOf(node.certificates[0]?.notAfter, nowMs),
  }]));
}

/** The row of a host that knows only itself. */
export function ownRow(host: HostStatus, { nowMs, attachments = [] }: Sight): HostRow {
  return {
    name: host.hostname,
    address: host.vtepAddress,
    ...(host.paths !== undefined && { site: host.site ?? DEFAULT_SITE }),
    state: stateOf(host.hostname, noticesOf({ nowMs, host, attachments })[0]),
    role: host.role,
    labels: [],
    workloads: namesOf(attachments),
    version: host.agentVersion,
    certificate: endOf(host.certificateNotAfter, nowMs),
  };
}

/** Hosts with a fault first, then managers, then by name. */
export function compareHosts(a: HostRow, b: HostRow): number {
  return WORST_FIRST.indexOf(a.state.tone) - WORST_FIRST.indexOf(b.state.tone) ||
    Number(a.role === "worker") - Number(b.role === "worker") || compareNames(a.name, b.name);
}

/** The title of the notice without the host's name: `Unreachable`. */
function stateOf(hostname: string, worst: Notice | undefined): Remark {
  if (worst === undefined) return { tone: "ok", text: "Healthy" };
  const { tone, title } = worst;
  const subject = [`${hostname} is `, `${hostname} `].find((words) => title.startsWith(words));
  const place = ` on ${hostname}`;
  const rest = title.slice(subject?.length, title.endsWith(place) ? -place.length : undefined);
  return { tone, text: clipped(rest.charAt(0).toUpperCase() + rest.slice(1)) };
}

function namesOf(workloads: readonly { readonly name: string | null }[]): string {
  const names = workloads.flatMap(({ name }) => name ?? []);
  const unnamed = workloads.length - names.length;
  return listed([...new Set(names.sort()), ...(unnamed === 0 ? [] : [`${unnamed} unnamed`])]);
}

function endOf(notAfter: Timestamp | undefined, nowMs: number): ShownTime | null {
  if (notAfter === undefined) return null;
  const atMs = Date.parse(notAfter);
  const text = atMs < nowMs ? "expired" : `${plainDuration(atMs - nowMs)} left`;
  return { text, exact: plainTime(atMs) };
}
