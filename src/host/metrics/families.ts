import { checkupOf, type Observation } from "../../health/mod.ts";
import type { HostStatus } from "../../model/mod.ts";
import { CONNECTION_LIMITS } from "../../protocol/mod.ts";
import { ofAccess } from "./access_families.ts";
import { ofDevices } from "./device_families.ts";
import { family, type Sample } from "./exposition.ts";
import { MAX_NETWORKS, type Measurements } from "./measurements.ts";
import { MAX_PATH_PEERS, ofPaths } from "./path_families.ts";
import { ofRollout } from "./rollout_families.ts";
import { ofServices, ofStandbys } from "./service_families.ts";
import { ofSites } from "./site_families.ts";

/** All metrics of an agent. */
export function formatMetrics(measurements: Measurements): string {
  const { observation } = measurements;
  return [
    ...ofHost(observation.host),
    ofNotices(observation),
    ...ofTraffic(measurements),
    ...ofIpsec(observation.host),
    ofSenders(measurements),
    ofLimits(measurements),
    ...ofPaths(observation.host),
    ...ofServices(observation),
    ...ofStandbys(observation),
    ...ofWork(measurements),
    ...ofProcess(measurements),
    ...ofRaft(observation.host),
    ...ofCluster(observation),
    ...ofSites(observation),
    ...ofDevices(observation),
    ...ofAccess(observation),
    ...ofRollout(observation),
  ].join("");
}

function* ofHost(host: HostStatus): Iterable<string> {
  const { agentVersion: version, role, clusterId: cluster_id, hostname } = host;
  yield family("build_info", "Always 1.", [1, { version, role, cluster_id, hostname }]);
  yield family("ready", "1 if this host's workloads can reach their peers.", [host.ready]);
  yield family("connected", "1 if the update stream from the leader is connected.", [
    host.connected,
  ]);
  yield family("encryption_available", "1 if the kernel has IPsec.", [host.encryption === "ok"]);
  yield family("guard_active", "1 if all networks on this host are guarded.", [
    host.unguarded.length === 0,
  ]);
  const expiry = Date.parse(host.certificateNotAfter) / 1000;
  yield family("certificate_expiry_timestamp_seconds", "When the host's certificate expires.", [
    expiry,
  ]);
}

function ofNotices(observation: Observation): string {
  const samples = checkupOf(observation).flatMap(({ subject, notices }) =>
    ["bad", "warn"].map((tone): Sample => {
      return [notices.filter((one) => one.tone === tone).length, { subject, tone }];
    })
  );
  return family("notices", "Problems that need attention; `agent doctor` lists them.", ...samples);
}

function* ofTraffic({ traffic }: Measurements): Iterable<string> {
  for (const [way, peers] of [["sent", "to"], ["received", "from"]] as const) {
    for (const unit of ["Bytes", "Packets"] as const) {
      yield family(
        `network_${way}_${unit.toLowerCase()}_total`,
        `${unit} ${way} ${peers} other hosts, as counted by the network's VXLAN device.`,
        ...traffic.map((one): Sample => [one[`${way}${unit}`], { network: one.networkName }]),
      );
    }
  }
}

function* ofIpsec({ ipsec }: HostStatus): Iterable<string> {
  // A series that is absent once is harmless. A false 0 would look like a restart.
  if (ipsec === null || ipsec.unreadable !== null) return;
  const { networks, refused } = ipsec;
  const each = (count: "replays" | "integrityFailures") =>
    networks.map((one): Sample => [one[count], { network: one.networkName }]);
  yield family(
    "network_replayed_packets_total",
    "ESP packets that were replayed.",
    ...each("replays"),
  );
  yield family(
    "network_damaged_packets_total",
    "ESP packets that were modified in transit, or encrypted with a different key.",
    ...each("integrityFailures"),
  );
  // With zeros: `increase()` misses the packets with which a series begins.
  const ofGuard = networks.flatMap(({ networkName: network }) =>
    ["guard-egress", "guard-ingress"].map((reason): Sample => {
      const found = refused.find((one) => one.name === reason && one.networkName === network);
      return [found?.packets ?? 0, { reason, network }];
    })
  );
  const ofKernel = refused.filter(({ networkName }) => networkName === null)
    .map(({ name, packets }): Sample => [packets, { reason: name }]);
  const help = "Packets that the guard or IPsec has dropped.";
  yield family("refused_packets_total", help, ...ofGuard, ...ofKernel);
}

function ofSenders({ refusedFrames }: Measurements): string {
  const most = refusedFrames.toSorted((a, b) => b.frames - a.frames).slice(0, MAX_PATH_PEERS);
  return family(
    "refused_frames_total",
    "Frames from a peer with a source address that the peer does not own.",
    ...most.map(({ frames, networkName: network, peer }): Sample => [frames, { network, peer }]),
  );
}

function ofLimits({ limitedConnections }: Measurements): string {
  const most = limitedConnections.toSorted((a, b) => b.attempts - a.attempts).slice(
    0,
    MAX_NETWORKS,
  );
  return family(
    "limited_connections_total",
    "Outbound connection attempts that a network's limit has refused.",
    ...most.map((
      { attempts, networkName: network, limit },
    ): Sample => [attempts, { network, limit: CONNECTION_LIMITS[limit].label }]),
  );
}

function* ofWork({ reconciler, api }: Measurements): Iterable<string> {
  const { rounds, repairs, lastRoundMs, eventLoopDelayMs: delayMs } = reconciler;
  yield family(
    "reconcile_rounds_total",
    "Reconciliations of the kernel configuration with the desired state.",
    [rounds],
  );
  yield family(
    "reconcile_repairs_total",
    "Changes made by other programs that the agent reverted.",
    [repairs],
  );
  yield family("reconcile_last_duration_seconds", "Duration of the last reconciliation.", [
    lastRoundMs / 1000,
  ]);
  yield family("event_loop_delay_seconds", "How late the last timer was.", [delayMs / 1000]);
  const each = (count: "inFlight" | "busy" | "denied" | "failed") =>
    Object.entries(api).map(([listener, counters]): Sample => [counters[count], { listener }]);
  yield family("api_requests_in_flight", "Requests in flight.", ...each("inFlight"));
  yield family("api_busy_total", "Requests rejected because of overload.", ...each("busy"));
  yield family("api_denied_total", "Requests answered with 401 or 403.", ...each("denied"));
  yield family(
    "api_failed_total",
    "Requests that failed with an internal error.",
    ...each("failed"),
  );
}

/** These have our prefix too: node_exporter refuses a text file with the names of its own process. */
function* ofProcess({ process: own, observation }: Measurements): Iterable<string> {
  yield family("process_cpu_seconds_total", "User and system CPU time.", [own.cpuSeconds]);
  yield family("process_resident_memory_bytes", "Resident memory.", [own.residentBytes]);
  yield family("process_start_time_seconds", "When the agent started.", [own.startedAtMs / 1000]);
  const { resources } = observation.host;
  if (resources === undefined) return;
  yield family("process_open_fds", "Open file descriptors.", [resources.openFiles]);
  yield family("process_max_fds", "Maximum number of open file descriptors.", [
    resources.maxOpenFiles,
  ]);
}

function* ofRaft({ manager }: HostStatus): Iterable<string> {
  if (manager === null) return;
  yield family("raft_leader", "1 if this manager is the leader.", [manager.role === "leader"]);
  yield family("raft_has_leader", "1 while a leader is known.", [manager.leaderId !== null]);
  yield family("raft_voters", "Managers that vote.", [manager.voters.length]);
  yield family("raft_term", "The current Raft term. Each election starts a new one.", [
    manager.term,
  ]);
  yield family("raft_commit_index", "Index of the last committed log entry.", [
    manager.commitIndex,
  ]);
  yield family("raft_applied_index", "Index of the last applied log entry.", [
    manager.appliedIndex,
  ]);
}

function* ofCluster({ nodes, networks, managers }: Observation): Iterable<string> {
  if (nodes === undefined || networks === undefined || managers === undefined) return;
  const alive = new Set(nodes.filter((node) => node.alive).map(({ id }) => id));
  yield family(
    "cluster_nodes",
    "Number of members, by reachability from the leader.",
    [alive.size, { state: "alive" }],
    [nodes.length - alive.size, { state: "silent" }],
  );
  yield family("cluster_networks", "Networks.", [networks.length]);
  yield family(
    "cluster_managers_spare",
    "Number of manager failures that the cluster can tolerate.",
    [managers.mayLose],
  );
  const epochs = networks.flatMap(({ name: network, encryption }) =>
    encryption?.epochs.slice(0, 1).map(({ epoch, since, missing }) => {
      const lacking = missing.filter((id) => alive.has(id)).length;
      return { network, epoch, start: Date.parse(since) / 1000, lacking };
    }) ?? []
  ).sort((left, right) => right.lacking - left.lacking).slice(0, MAX_NETWORKS);
  const each = (field: "epoch" | "start" | "lacking") =>
    epochs.map((one): Sample => [one[field], { network: one.network }]);
  yield family("network_epoch", "The network's latest key epoch.", ...each("epoch"));
  yield family(
    "network_epoch_start_timestamp_seconds",
    "When the latest key epoch began.",
    ...each("start"),
  );
  yield family(
    "network_epoch_missing_nodes",
    "Live members that do not have the latest key epoch.",
    ...each("lacking"),
  );
}
