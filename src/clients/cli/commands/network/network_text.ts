import { formatConnectionLimits } from "../../../../protocol/mod.ts";
import { formatSwitchover, lackingNotices } from "../../../../health/mod.ts";
import type {
  EncryptionView,
  EndpointView,
  NetworkView,
  NodeView,
} from "../../../../protocol/schema/mod.ts";
import { formatDurationMs } from "../../duration.ts";
import { formatFacts, formatLabels, formatTable } from "../../table.ts";
import { formatNotices } from "../host/notice_text.ts";
import type { Names } from "./endpoint_rows.ts";
import { labelSharingFacts } from "./label_sharing.ts";

/** Explains what hosts that do not report mean for the network's keys. */
export const AWAY_MEANS =
  "key rotation skips these hosts, and they get the new keys when they reconnect; remove " +
  "any that are permanently gone (agent node rm)";

/** A network as text. Hosts are shown by name if `names` has them. */
export function formatNetwork(network: NetworkView, names: Names, columns?: number): string {
  const { id, name, subnet, vni, encryption, allowedNodes, labels, createdAt } = network;
  const { unguardedNodes, internal, kubernetes, subnet6, multicast, defaultAction } = network;
  const limits = formatConnectionLimits(network);
  const own = network.operatorConnectionLimits;
  const facts = formatFacts([
    ["Network", name],
    ["Id", id],
    ["Subnet", subnet],
    ...(network.addedSubnets ? [["Added subnets", network.addedSubnets.join(", ")] as const] : []),
    ...(network.ipRange === undefined ? [] : [["Automatic addresses", network.ipRange] as const]),
    ...(subnet6 === undefined ? [] : [["IPv6 prefix", subnet6] as const]),
    ...(kubernetes === undefined
      ? []
      : [["Pod range", kubernetes.podRange], ["Service range", kubernetes.serviceRange]] as const),
    ["VNI", String(vni)],
    ["MTU", formatMtu(network)],
    ...(network.mtuReduction
      ? [["Interface MTU", formatReduction(network.mtuReduction)] as const]
      : []),
    ["Internal", internal ? "yes" : "no"],
    ...(multicast === undefined ? [] : [
      [
        "Multicast",
        `yes, at most ${multicast.packetsPerSecond} packets/s from a workload`,
      ] as const,
    ]),
    ...(defaultAction === undefined ? [] : [["Default action", defaultAction] as const]),
    ...(network.egress === undefined ? [] : [["Egress", network.egress] as const]),
    ...(limits === null ? [] : [["Egress limit", limits] as const]),
    ...(own === undefined ? [] : [
      [
        "Operator's limit",
        `${formatConnectionLimits(own)}, for workloads that are only on ${own.networks.join(", ")}`,
      ] as const,
    ]),
    ...(network.limitsIgnoredBy
      ? [["Not limited on", network.limitsIgnoredBy.join(", ")] as const]
      : []),
    ...(network.ingress === undefined ? [] : [["Ingress", network.ingress] as const]),
    ...(network.banned === undefined ? [] : [["Banned", network.banned.join(", ")] as const]),
    ...((network.egress ?? network.ingress) !== undefined
      ? [["Docker's bridges", network.guardsBridges ? "guarded" : "ignored"] as const]
      : []),
    ...(network.spare === undefined
      ? []
      : [["Spare endpoints", `${network.spare} on each host`] as const]),
    ...(network.compose ? [["In Docker", "made by Compose"] as const] : []),
    ...(network.logConnections ? [["Connection log", "on"] as const] : []),
    ...(network.logIgnoredBy ? [["Not logged on", network.logIgnoredBy.join(", ")] as const] : []),
    ...labelSharingFacts(network),
    ["Encrypted", encryption === null ? "no" : `yes, ESP around UDP port ${encryption.port}`],
    ...(network.switchover ? [["Switchover", formatSwitchover(network.switchover)] as const] : []),
    ...(encryption === null ? [] : [["New key", formatInterval(encryption)] as const]),
    ...(encryption === null || encryption.silent.length === 0
      ? []
      : [["No report from", formatNames(encryption.silent, names)] as const]),
    ...(encryption === null || encryption.away.length === 0
      ? []
      : [["Away", `${formatNames(encryption.away, names)}: ${AWAY_MEANS}`] as const]),
    ["Allowed nodes", allowedNodes === "any" ? "any" : formatAllowed(allowedNodes, names)],
    ...(unguardedNodes.length === 0
      ? []
      : [["May be unguarded on", formatNames(unguardedNodes, names)] as const]),
    ...(network.exclusiveSet ? [["Exclusive set", network.exclusiveSet] as const] : []),
    ["Labels", formatLabels(labels)],
    ["Created", createdAt],
  ], columns);
  return encryption === null ? facts : `${facts}\n${formatEpochs(encryption, names)}`;
}

/** Says which hosts of a network give its workloads no way out, although it is not internal. */
export function formatWithoutWayOut(
  { internal }: NetworkView,
  endpoints: readonly EndpointView[],
  nodes: readonly NodeView[],
  columns?: number,
): string {
  if (internal) return "";
  const hosts = new Set(endpoints.map(({ nodeId }) => nodeId));
  return formatNotices(lackingNotices("gateway", nodes.filter(({ id }) => hosts.has(id))), columns);
}

/** Names of hosts, or a dash. */
export function formatNames(ids: readonly string[], names: Names): string {
  return ids.length === 0 ? "-" : ids.map((id) => names.get(id) ?? id).sort().join(", ");
}

function formatMtu({ mtuBytes, effectiveMtuBytes: bytes }: NetworkView): string {
  const carried = "the maximum for the underlay";
  if (bytes === undefined || bytes === mtuBytes) return `${mtuBytes ?? carried}`;
  return mtuBytes === null ? `${bytes}, ${carried}` : `${bytes}, although ${mtuBytes} was chosen`;
}

function formatReduction(
  { formerMtuBytes, waitsFor }: NonNullable<NetworkView["mtuReduction"]>,
): string {
  return `${formerMtuBytes}, waiting for ${waitsFor.join(", ")}`;
}

function formatEpochs({ epochs }: EncryptionView, names: Names): string {
  return formatTable(
    ["EPOCH", "SINCE", "INSTALLED", "NOT INSTALLED", "STILL SENDING"],
    epochs.map(({ epoch, since, installed, missing, sending }) => [
      String(epoch),
      since,
      formatNames(installed, names),
      formatNames(missing, names),
      formatNames(sending, names),
    ]),
  );
}

function formatInterval({ rotationIntervalMs, rotation }: EncryptionView): string {
  const every = rotationIntervalMs === null
    ? "at the cluster's default interval"
    : `every ${formatDurationMs(rotationIntervalMs)}`;
  return rotation === "due" ? `${every}; due now because a node was removed` : every;
}

function formatAllowed(
  { ids, labels }: Exclude<NetworkView["allowedNodes"], "any">,
  names: Names,
): string {
  const parts = ids.map((id) => names.get(id) ?? id);
  if (Object.keys(labels).length > 0) parts.push(`those with ${formatLabels(labels)}`);
  return parts.join(", ") || "none";
}
