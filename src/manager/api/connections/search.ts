/** Asks the hosts for their parts of a connection log, and says what the result lacks. The leader stores none of it. */
import { type Id, plainDuration, plainTime } from "../../../base/mod.ts";
import type { ConnectionQuery, Network, Node, OperatorLimits } from "../../../model/mod.ts";
import { compileFilter, FilterError, RowTotals } from "../../../protocol/connections/mod.ts";
import { ApiProblem } from "../../../protocol/http/mod.ts";
import { CONNECTION_SEARCH, Level } from "../../../protocol/mod.ts";
import type { ConnectionsView } from "../../../protocol/schema/mod.ts";
import { formatTime } from "../../../protocol/schema/parts.ts";
import { isAllowed } from "../../state/mod.ts";
import type { LeaderControl, View } from "../control.ts";
import { type HostGap, withAbsences } from "./absences.ts";
import { hintsOf } from "./hints.ts";
import { KnownHosts } from "./known_hosts.ts";

/** Minimum difference between a host's clock and the leader's that gets a warning. */
const SKEW_MS = 60_000;

/** @throws {ApiProblem} for a query that cannot be read, or open connections of a network without a log */
export async function search(
  leader: LeaderControl,
  network: Network,
  asked: ConnectionQuery,
  limits: OperatorLimits | undefined,
): Promise<ConnectionsView> {
  const view = leader.peek();
  const query = checkedQuery(asked, network, view.stateTimeMs());
  const members = new Set(view.state.nodesOfNetwork(network.id));
  // A host keeps its lines after its last workload has left the network.
  const nodes = [...view.state.nodes.values()].filter(({ id, facts }) =>
    members.has(id) || (query.since !== undefined && facts.featureLevel >= Level.workloads)
  );
  const hostnames = new Map(nodes.map(({ id, facts }) => [id, facts.hostname]));
  const warnings = warningsOf(view, network, query, limits);
  const names = new KnownHosts(view);
  const totals = new RowTotals();
  const gaps: HostGap[] = [];
  const problems = new Map<Id, string | undefined>();
  const { subnet, addedSubnets, subnet6 } = network;
  let truncated = false;
  await leader.askForConnections(
    nodes.filter(({ facts }) => facts.featureLevel >= Level.workloads).map(({ id }) => id),
    {
      networkId: network.id,
      networkName: network.name,
      query,
      nodeIds: { from: names.nodesOf(query.from), to: names.nodesOf(query.to) },
      subnets: { subnet, ...(addedSubnets && { addedSubnets }), ...(subnet6 && { subnet6 }) },
      ...(limits && { patterns: limits.networks }),
    },
    (nodeId, report) => {
      const host = hostnames.get(nodeId) ?? nodeId;
      problems.set(nodeId, report.problem);
      for (const row of report.rows) totals.add(row);
      truncated ||= report.truncated;
      gaps.push(...report.gaps.flatMap((gap) => {
        // A host cannot tell since when it should have logged.
        const since = gap.reason === "not-running" ? network.connectionLog?.sinceMs : undefined;
        const from = formatTime(Math.max(Date.parse(gap.from), since ?? 0));
        return from <= gap.to ? [{ host, ...gap, from }] : [];
      }));
      const skewMs = report.nowMs - view.stateTimeMs();
      const matters = query.since !== undefined && (members.has(nodeId) || report.rows.length > 0);
      if (matters && Math.abs(skewMs) >= SKEW_MS) warnings.push(skewWarning(host, skewMs));
    },
  );
  const unanswered = nodes.flatMap((node) => {
    const reason = problems.has(node.id) ? problems.get(node.id) : silenceOf(node);
    const mayHaveLines = members.has(node.id) || isAllowed(network.allowedNodes, node);
    return reason !== undefined && mayHaveLines ? [{ host: node.facts.hostname, reason }] : [];
  });
  const range = {
    sinceMs: query.since === undefined ? Infinity : Date.parse(query.since),
    untilMs: query.until === undefined ? Infinity : Date.parse(query.until),
  };
  const largest = totals.largest(CONNECTION_SEARCH.rows);
  if (largest.rows.length === 0) warnings.push(...hintsOf(view, network, query, names));
  return {
    items: largest.rows.map((row) => names.addTo(row)),
    truncated: truncated || largest.truncated,
    unanswered: unanswered.sort((one, other) => one.host < other.host ? -1 : 1),
    gaps: withAbsences(gaps, view, network, range).sort((one, other) =>
      one.from < other.from ? -1 : 1
    ),
    warnings,
  };
}

/** The query with its times in UTC, which hosts compare as text. */
function checkedQuery(asked: ConnectionQuery, network: Network, nowMs: number): ConnectionQuery {
  const refuse = (field: keyof ConnectionQuery, detail: string): never => {
    throw new ApiProblem("invalid-value", detail, { field: `/${field}` });
  };
  try {
    compileFilter(asked, network.name);
  } catch (error) {
    if (!(error instanceof FilterError)) throw error;
    refuse(error.field, error.message);
  }
  if (asked.since === undefined) {
    if (asked.until !== undefined) refuse("until", '"until" requires "since"');
    if (asked.verdict !== undefined) refuse("verdict", '"verdict" requires "since"');
    if (network.logConnections) return asked;
    throw new ApiProblem("log-unavailable", switchedOff(network));
  }
  const [sinceMs, untilMs] = [Date.parse(asked.since), asked.until && Date.parse(asked.until)];
  if (sinceMs > nowMs + SKEW_MS) {
    refuse("since", `${plainTime(sinceMs)} is in the future. It is now ${plainTime(nowMs)}`);
  }
  if (typeof untilMs !== "number") return { ...asked, since: formatTime(sinceMs) };
  if (untilMs < sinceMs) refuse("until", "The end of the range is before its start");
  return { ...asked, since: formatTime(sinceMs), until: formatTime(untilMs) };
}

function switchedOff({ name }: Network): string {
  return `The connection log of ${name} is off. To turn it on, run: ` +
    `agent network update ${name} --log-connections`;
}

function warningsOf(
  { state }: View,
  network: Network,
  { since }: ConnectionQuery,
  limits: OperatorLimits | undefined,
): string[] {
  const { name, connectionLog: log, createdAtMs } = network;
  const sinceMs = since === undefined ? Infinity : Math.max(Date.parse(since), createdAtMs);
  const removed = limits !== undefined
    ? []
    : state.events().filter(({ atMs, object, action }) =>
      object.kind === "node" && action === "removed" && atMs > Math.max(sinceMs, log?.sinceMs ?? 0)
    ).map(({ object }) => object.name);
  // A host that has joined again still has its files, and gets a gap instead.
  const gone = [...new Set(removed)].filter((host) => state.nodeByName(host) === undefined);
  return [
    ...log === undefined ? [switchedOff(network)] : [],
    ...log !== undefined && log.sinceMs > sinceMs
      ? [`The connection log of ${name} was turned on at ${plainTime(log.sinceMs)}`]
      : [],
    ...network.multicast ? [`Multicast and broadcast on ${name} are not logged`] : [],
    ...gone.length > 0
      ? [`These hosts have left the cluster, and their logs were not searched: ${gone.join(", ")}`]
      : [],
  ];
}

function silenceOf({ facts }: Node): string {
  return facts.featureLevel < Level.workloads
    ? "it needs version 0.10.0 or later to log connections"
    : "it did not answer";
}

function skewWarning(host: string, skewMs: number): string {
  return `The clock of ${host} is ${plainDuration(Math.abs(skewMs))} ${
    skewMs > 0 ? "ahead of" : "behind"
  } the leader's, and so are the times in its log`;
}
