import { isName, plainBytes, plainTime } from "../base/mod.ts";
import type { Attachment, HostStatus } from "../model/mod.ts";
import type { Notice, Observation } from "./notice.ts";
import * as say from "./wording.ts";

/** Minimum of free space that needs no look. A manager's snapshot of a large state has about 30 MB. */
const MIN_FREE_BYTES = { state: 100_000_000, run: 1_000_000 } as const;
/** Maximum share of its descriptors that an agent uses without a notice. */
const MAX_DESCRIPTOR_SHARE = 0.8;

/** Notices about the observer's own host. */
export function* hostNotices({ host, attachments = [], nowMs }: Observation): Iterable<Notice> {
  if (host === undefined) return;
  // First, because on the only manager it is the cause of the rest.
  if (host.managerFault !== undefined) yield say.storeUnusable(host.hostname, host.managerFault);
  // A wrong address is the cause of all that is wrong with other hosts, and other advice would mislead.
  if (host.addressFault === undefined) yield* contactNotices(host, nowMs);
  else yield say.wrongAddress(host.hostname, host.addressFault);
  yield* resourceNotices(host);
  if (host.metricsFault !== undefined) yield say.noMetrics(host.hostname, host.metricsFault);
  yield* host.docker?.problems.map(say.dockerProblem) ?? [];
  yield* attachments.filter(({ joinsNetworks }) => joinsNetworks).map(joining);
}

function* contactNotices(host: HostStatus, nowMs: number): Iterable<Notice> {
  const { hostname, connected, lastError, manager } = host;
  if (!connected) yield say.noContact(hostname, lastError);
  else if (lastError !== null) yield say.hostError(hostname, lastError);
  else if (!host.ready && host.faults.length === 0) yield say.notApplied(hostname);
  if (host.role === "manager" && manager === null && host.managerFault === undefined) {
    yield say.notManaging(hostname);
  }
  if (host.leaderConfirmed === false && host.leaderAddress !== null && manager?.role !== "leader") {
    yield say.leaderUnconfirmed(hostname, host.leaderAddress);
  }
  if (manager?.leaderId === null) yield say.noLeader(`${manager.voters.length}`);
  const notAfterMs = Date.parse(host.certificateNotAfter);
  if (notAfterMs < nowMs && !host.datesRefused) {
    yield say.certificateEnded(hostname, plainTime(notAfterMs));
  }
  yield* packetNotices(host);
}

/** Notices about the packets of a host. The host and the leader both know these facts. */
export function* packetNotices(
  host: Pick<HostStatus, "hostname" | "faults" | "unguarded" | "ipsec">,
): Iterable<Notice> {
  const { hostname } = host;
  for (const { outcome, text } of host.faults) {
    const isFiltered = outcome === "firewall" || outcome === "esp";
    yield say.packetsLost(isFiltered ? "ports" : outcome === "mtu" ? "mtu" : "peers", text);
  }
  for (const { networkNames, reason } of host.unguarded) {
    yield say.unguarded(hostname, say.listed(networkNames), reason);
  }
  if (host.ipsec?.unreadable) yield say.countersUnread(hostname, host.ipsec.unreadable);
  for (const { name, networkName, isRecent } of host.ipsec?.refused ?? []) {
    // The name is a worker's word, and goes into a command that root may paste.
    if (networkName === null || !isName(networkName) || isRecent !== true) continue;
    if (name === "guard-egress") yield say.cleartextStopped(hostname, networkName);
    if (name === "guard-ingress") yield say.cleartextReceived(hostname, networkName);
  }
}

function* resourceNotices({ hostname, resources }: HostStatus): Iterable<Notice> {
  if (resources === undefined) return;
  for (const { purpose, path, freeBytes } of resources.directories) {
    if (freeBytes >= MIN_FREE_BYTES[purpose]) continue;
    const full = purpose === "state" ? say.diskFull : say.runDirectoryFull;
    yield full(hostname, path, plainBytes(freeBytes));
  }
  const share = resources.openFiles / resources.maxOpenFiles;
  if (share > MAX_DESCRIPTOR_SHARE) {
    yield say.fewDescriptors(hostname, `${Math.round(100 * share)}%`);
  }
}

function joining({ netns, pid, interfaces }: Attachment): Notice {
  return say.joinsNetworks(
    netns ?? `of process ${pid}`,
    say.listed(interfaces.map(({ networkName }) => networkName)),
    netns ?? `/proc/${pid}/ns/net`,
  );
}
