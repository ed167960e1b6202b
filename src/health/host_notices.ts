import { isEndpointName, plainTime } from "../base/mod.ts";
import type { Attachment, Fault, HostStatus } from "../model/mod.ts";
import { dockerFaults, faultIf, joiningFaults, resourceFaults } from "../protocol/mod.ts";
import { faultNotices } from "./fault_notices.ts";
import type { Notice, Observation } from "./notice.ts";
import * as say from "./wording.ts";

/** Notices about the observer's own host. */
export function* hostNotices({ host, attachments = [], nowMs }: Observation): Iterable<Notice> {
  if (host === undefined) return;
  const faults = host.hostFaults ?? faultsOfOlderAgent(host, attachments);
  // The store comes first, because on the only manager it is the cause of the rest.
  const rank = ({ code }: Fault): number => code === "store-unusable" ? 0 : 1;
  const ordered = faults.toSorted((a, b) => rank(a) - rank(b));
  yield* faultNotices(ordered, { hostname: host.hostname, isRemote: false });
  // A wrong address is the cause of all that is wrong with other hosts, and other advice would mislead.
  if (host.addressFault === undefined) yield* contactNotices(host, nowMs);
}

/** The faults in the status of an agent that has no list. It still runs after a new program was installed. */
function faultsOfOlderAgent(host: HostStatus, attachments: readonly Attachment[]): Fault[] {
  const { addressFault, connected, lastError } = host;
  const code = addressFault !== undefined ? "wrong-address" : connected ? "error" : "no-contact";
  return [
    ...faultIf("store-unusable", host.managerFault),
    ...faultIf(code, addressFault ?? lastError ?? (connected ? null : "")),
    ...resourceFaults(host.resources),
    ...faultIf("no-metrics", host.metricsFault),
    ...dockerFaults(host.docker),
    ...joiningFaults(attachments),
  ];
}

function* contactNotices(host: HostStatus, nowMs: number): Iterable<Notice> {
  const { hostname, connected, lastError, manager } = host;
  if (connected && lastError === null && !host.ready && host.faults.length === 0) {
    yield say.notApplied(hostname);
  }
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
  for (const { outcome, text, command } of host.faults) {
    const isFiltered = outcome === "firewall" || outcome === "esp";
    yield say.packetsLost(
      isFiltered ? "ports" : outcome === "mtu" ? "mtu" : "peers",
      text,
      command,
    );
  }
  for (const { networkNames, reason } of host.unguarded) {
    yield say.unguarded(hostname, say.listed(networkNames), reason);
  }
  if (host.ipsec?.unreadable) yield say.countersUnread(hostname, host.ipsec.unreadable);
  for (const { name, networkName, isRecent } of host.ipsec?.refused ?? []) {
    // The name is a worker's word, and goes into a command that root may paste.
    if (networkName === null || !isEndpointName(networkName) || isRecent !== true) continue;
    if (name === "guard-egress") yield say.cleartextStopped(hostname, networkName);
    if (name === "guard-ingress") yield say.cleartextReceived(hostname, networkName);
  }
}
