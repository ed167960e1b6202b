import {
  borderActionsOf,
  MAX_CONNECTION_LIMIT,
  MAX_SPARES,
  MULTICAST_PACKETS_PER_SECOND,
} from "../../../../protocol/mod.ts";
import type { NetworkRequest, NetworkView } from "../../../../protocol/schema/mod.ts";
import { flag, option, type Results } from "../../command.ts";
import { choice, integer, text } from "../../options.ts";
import { labelSharingOf, labelSharingOptions } from "./label_sharing.ts";

/** The options for IPv6, multicast, rules, spares, limits and the range, for creating and updating networks. */
export const extensionOptions = {
  ipv6: flag("--ipv6", "Also give workloads IPv6 addresses. This cannot be undone."),
  subnet6: option(
    "--ipv6-subnet",
    text("PREFIX"),
    "Enable IPv6 with this /64 (default for --ipv6: the next free /64 in the cluster's " +
      "unique local prefix).",
  ),
  multicast: flag("--multicast", "Enable multicast and broadcast."),
  packetsPerSecond: option(
    "--multicast-rate",
    integer("N", MULTICAST_PACKETS_PER_SECOND.least, MULTICAST_PACKETS_PER_SECOND.most),
    `Enable multicast, limited to N packets per second per workload (default: ${MULTICAST_PACKETS_PER_SECOND.usual}).`,
  ),
  defaultAction: option(
    "--default",
    choice("ACTION", ["allow", "count", "deny"]),
    "Action for connections that no rule allows (default for a new network: allow).",
  ),
  egress: option(
    "--egress",
    choice("ACTION", ["allow", "count", "deny"]),
    "Like --default, for outbound connections from workloads.",
  ),
  ingress: option(
    "--ingress",
    choice("ACTION", ["allow", "count", "deny"]),
    "Like --default, for inbound connections to published ports.",
  ),
  maxConnections: option(
    "--max-connections",
    integer("N", 0, MAX_CONNECTION_LIMIT),
    "Allow at most N open outbound connections on each host (default for a new network: 0, no " +
      "limit). Excess TCP connections are reset, and other packets are dropped. A UDP flow " +
      "counts until it has been idle for 30 to 120 seconds. A new value neither closes nor " +
      "counts the connections that are already open.",
  ),
  maxConnectionRate: option(
    "--max-connection-rate",
    integer("N", 0, MAX_CONNECTION_LIMIT),
    "Allow at most N new outbound connections per second on each host, in bursts of up to N " +
      "(default for a new network: 0, no limit).",
  ),
  spare: option(
    "--spare",
    integer("N", 0, MAX_SPARES),
    "Reserve N spare endpoints on each of the network's hosts, so that new workloads can " +
      "start without a leader (default for a new network: 0).",
  ),
  ipRange: option(
    "--ip-range",
    text("CIDR"),
    "Allocate addresses only from this part of the subnet, leaving the rest for --ip. Use " +
      "`default` for the whole subnet.",
  ),
  logConnections: flag(
    "--log-connections",
    "Log who connects to whom, for `agent connections`. On a network with --default allow, " +
      "this turns on connection tracking, which costs CPU time and is subject to nf_conntrack_max.",
  ),
  ...labelSharingOptions,
};

/** Only what the options name: an older leader refuses these fields. */
export function extensionsOf(options: Results<typeof extensionOptions>): Pick<
  NetworkRequest,
  | "ipv6"
  | "subnet6"
  | "multicast"
  | "defaultAction"
  | "spare"
  | "egress"
  | "ingress"
  | "ipRange"
  | "maxConnections"
  | "maxConnectionRate"
  | "shareLabels"
  | "labelReaders"
  | "logConnections"
> {
  const { ipv6, subnet6, multicast, packetsPerSecond, defaultAction, spare, ipRange } = options;
  const { maxConnections, maxConnectionRate } = options;
  return {
    ...(ipv6 && { ipv6 }),
    ...(subnet6 !== undefined && { subnet6 }),
    ...((multicast || packetsPerSecond !== undefined) && { multicast: { packetsPerSecond } }),
    ...(defaultAction !== undefined && { defaultAction }),
    ...borderActionsOf(options),
    ...(maxConnections !== undefined && { maxConnections }),
    ...(maxConnectionRate !== undefined && { maxConnectionRate }),
    ...(spare !== undefined && { spare }),
    ...(ipRange !== undefined && { ipRange: ipRange === "default" ? null : ipRange }),
    ...labelSharingOf(options),
    ...(options.logConnections && { logConnections: true }),
  };
}

/** What to tell someone who has just turned a connection log on. */
export function connectionLogNotes(
  { name, defaultAction, multicast, logIgnoredBy }: NetworkView,
): readonly string[] {
  return [
    ...defaultAction !== undefined ? [] : [
      `Hosts now track the connections of ${name}. Short connections take about 30% more ` +
      "CPU time in the kernel, and a host refuses new ones beyond nf_conntrack_max. " +
      "`agent doctor` warns before that.",
    ],
    ...multicast ? ["Warning: Multicast and broadcast are not logged."] : [],
    ...logIgnoredBy
      ? [`Warning: These hosts need version 0.10.0 to log connections: ${logIgnoredBy.join(", ")}`]
      : [],
  ];
}
