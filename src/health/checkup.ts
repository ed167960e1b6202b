import { plainBytes, plainDuration } from "../base/mod.ts";
import type { HostStatus } from "../model/mod.ts";
import { siteOf } from "../protocol/mod.ts";
import { deviceNotes, deviceSummary } from "./device_notices.ts";
import { faultNotes } from "./fault_notices.ts";
import type { CheckupNote, HealthSubject, Notice, Observation } from "./notice.ts";
import { noticesOf } from "./notices.ts";
import { oldHostNotes } from "./quantum_notes.ts";

/** The state of one subject. */
export interface CheckupLine {
  /** What it is about. */
  readonly subject: HealthSubject;
  /** The tone of its worst notice. `unknown`: the observation says nothing about it. */
  readonly state: "ok" | "unknown" | Notice["tone"];
  /** What was found to be well; null unless the state is `ok`. */
  readonly summary: string | null;
  /** Why the state is `unknown`, and how to find out. Absent: there is no such advice. */
  readonly hint?: string;
  /** What needs a look. */
  readonly notices: readonly Notice[];
  /** Information that does not affect the state. Absent if there is none. */
  readonly notes?: readonly CheckupNote[];
}

/** For each subject: what to say when it has no notice; nothing when it was not observed. */
const SUMMARIES: readonly [HealthSubject, (observation: Observation) => string | undefined][] = [
  ["managers", ({ managers, host }) => {
    if (managers === undefined) return host && `Connected to the leader at ${host.leaderAddress}`;
    const { mayLose, items: { length } } = managers;
    return length === 1
      ? "The only manager is reachable"
      : `The cluster can lose ${mayLose} of ${length} managers`;
  }],
  ["hosts", ({ nodes, host }) => {
    if (nodes !== undefined) {
      return `${nodes.filter(({ alive }) => alive).length} of ${nodes.length} reachable`;
    }
    return host?.ready ? "This host is in sync with the cluster" : undefined;
  }],
  ["addresses", ({ host }) => host && `${host.controlAddress}; packets use ${host.vtepAddress}`],
  ["peers", ifChecked("No network check has failed")],
  ["ports", ifChecked("No check was blocked by a firewall")],
  ["mtu", ifChecked("No check lost full-size packets")],
  ["kernel", ({ host }) => host && abilitiesOf(host)],
  ["workloads", ({ attachments }) => attachments && `${attachments.length} on this host`],
  ["keys", ({ networks, host }) => {
    if (networks === undefined) return host && "No cleartext was dropped recently";
    const isUsed = networks.some(({ encrypted }) => encrypted);
    return isUsed ? "All reachable hosts have current keys" : "No network is encrypted";
  }],
  ["certificates", ({ nodes = [], host, nowMs }) => {
    const ends = [host?.certificateNotAfter, ...nodes.map((node) => node.certificates[0]?.notAfter)]
      .flatMap((end) => end === undefined ? [] : Date.parse(end));
    return ends.length === 0 ? undefined : `Valid for ${plainDuration(Math.min(...ends) - nowMs)}`;
  }],
  ["access", () => undefined],
  ["clock", (seen) => hearsLeader(seen) ? "No clock skew from the leader detected" : undefined],
  ["disk", ({ host }) =>
    host?.resources?.directories
      .map(({ path, freeBytes }) => `${plainBytes(freeBytes)} free in ${path}`).join(", ")],
  [
    "limits",
    ({ host }) =>
      host?.resources && `${host.resources.openFiles} of ${host.resources.maxOpenFiles} open files`,
  ],
  [
    "versions",
    ({ nodes: [node] = [], host, cluster }) =>
      node
        ? `All hosts run ${node.agentVersion}${
          cluster?.level === undefined ? "" : `, at format level ${cluster.level}`
        }`
        : host && `This host runs ${host.agentVersion}`,
  ],
  ["spokes", ({ nodes = [], waitingHosts = 0 }) => {
    const { size } = new Set(nodes.filter(({ isSpoke }) => isSpoke).map(siteOf));
    const waiting = waitingHosts === 0 ? "" : `. Hosts awaiting approval: ${waitingHosts}`;
    return `${size} of ${size} reachable${waiting}`;
  }],
  ["devices", deviceSummary],
];

/** A line for each subject, always in the same order. Spokes and devices have one only where they exist, and access only with a notice. */
export function checkupOf(observation: Observation): readonly CheckupLine[] {
  const all = noticesOf(observation);
  const allNotes = [
    ...oldHostNotes(observation),
    ...deviceNotes(observation),
    ...faultNotes(observation),
  ];
  // A wrong address hides the host's other notices, so their absence proves nothing.
  const seen = observation.host?.addressFault === undefined
    ? observation
    : { ...observation, host: undefined };
  const hasSpokes = observation.nodes?.some(({ isSpoke }) => isSpoke) || !!observation.waitingHosts;
  const isShown: Partial<Record<HealthSubject, boolean>> = {
    access: all.some(({ subject }) => subject === "access"),
    spokes: hasSpokes,
    devices: !!observation.devices?.length || all.some(({ subject }) => subject === "devices"),
  };
  return SUMMARIES.filter(([subject]) => isShown[subject] ?? true).map(
    ([subject, summaryOf]) => {
      const notices = all.filter((notice) => notice.subject === subject);
      const summary = notices.length === 0 ? summaryOf(seen) ?? null : null;
      const state = notices[0]?.tone ?? (summary === null ? "unknown" : "ok");
      const hint = subject === "peers" && state === "unknown" ? uncheckedHint(seen) : undefined;
      const notes = allNotes.filter((note) => note.subject === subject);
      return {
        subject,
        state,
        summary,
        notices,
        ...(hint && { hint }),
        ...(notes.length > 0 && { notes }),
      };
    },
  );
}

/** If a network needs a missing ability, there is a notice. So this only names the ability. */
function abilitiesOf(host: HostStatus): string {
  const lacks = (["encryption", "gateway"] as const).filter((ability) => host[ability] !== "ok");
  if (lacks.length === 0) return "The kernel supports encryption and published ports";
  return `The kernel supports this host's networks, but has no ${
    lacks.join(" and no ")
  }. See \`agent status\``;
}

/** The leader has the results of checks. Where one fault stops the packets, a second one may be behind it. */
function ifChecked(summary: string): (observation: Observation) => string | undefined {
  return (observation) => {
    if (uncheckedHint(observation) !== undefined) return undefined;
    const { nodes, host } = observation;
    const known = nodes ?? (host?.connected ? [host] : undefined);
    return known?.every(({ faults }) => faults.length === 0) ? summary : undefined;
  };
}

/** Undefined if every reachable host has a recent result on each of its networks. */
function uncheckedHint({ nodes, host }: Observation): string | undefined {
  const known = nodes?.filter(({ alive }) => alive) ?? (host?.connected ? [host] : []);
  const networks = known.flatMap(({ uncheckedNetworks }) => uncheckedNetworks?.[0] ?? []);
  if (networks.length === 0) return undefined;
  const command = `\`agent network check ${networks[0]}\``;
  return nodes === undefined
    ? `This host has not been checked recently. Run ${command} on a manager`
    : `No recent check for ${networks.length} of ${nodes.length} hosts. Run ${command}`;
}

function hearsLeader({ nodes, host }: Observation): boolean {
  return nodes !== undefined || host?.connected === true;
}
