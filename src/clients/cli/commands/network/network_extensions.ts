import {
  borderActionsOf,
  MAX_SPARES,
  MULTICAST_PACKETS_PER_SECOND,
} from "../../../../protocol/mod.ts";
import type { NetworkRequest } from "../../../../protocol/schema/mod.ts";
import { flag, option, type Results } from "../../command.ts";
import { choice, integer, text } from "../../options.ts";

/** The options for IPv6, multicast, rules, spares and the range, for creating and updating networks. */
export const extensionOptions = {
  ipv6: flag("--ipv6", "Give the network's workloads IPv6 addresses, too. That cannot be undone."),
  subnet6: option(
    "--ipv6-subnet",
    text("PREFIX"),
    "Like --ipv6, with this /64; by default the next free one of the cluster's unique local prefix.",
  ),
  multicast: flag("--multicast", "Let the network carry multicast and broadcast."),
  packetsPerSecond: option(
    "--multicast-rate",
    integer("N", MULTICAST_PACKETS_PER_SECOND.least, MULTICAST_PACKETS_PER_SECOND.most),
    `Like --multicast, with at most N packets a second from each workload; ${MULTICAST_PACKETS_PER_SECOND.usual} by default.`,
  ),
  defaultAction: option(
    "--default",
    choice("ACTION", ["allow", "count", "deny"]),
    "What happens to a connection that no rule allows: allow (as at first), count or deny.",
  ),
  egress: option(
    "--egress",
    choice("ACTION", ["allow", "count", "deny"]),
    "Like --default, for a connection from a workload to the outside.",
  ),
  ingress: option(
    "--ingress",
    choice("ACTION", ["allow", "count", "deny"]),
    "Like --default, for a connection from the outside to a published port.",
  ),
  spare: option(
    "--spare",
    integer("N", 0, MAX_SPARES),
    "Have each of its hosts keep N endpoints, so that new workloads start without a leader; 0 at first.",
  ),
  ipRange: option(
    "--ip-range",
    text("CIDR"),
    "Choose addresses only from this part of the subnet, and leave the rest to --ip; `default`: from all of it.",
  ),
};

/** Only what the options name: an older leader refuses these fields. */
export function extensionsOf(
  { ipv6, subnet6, multicast, packetsPerSecond, defaultAction, spare, ipRange, ...border }: Results<
    typeof extensionOptions
  >,
): Pick<
  NetworkRequest,
  "ipv6" | "subnet6" | "multicast" | "defaultAction" | "spare" | "egress" | "ingress" | "ipRange"
> {
  return {
    ...(ipv6 && { ipv6 }),
    ...(subnet6 !== undefined && { subnet6 }),
    ...((multicast || packetsPerSecond !== undefined) && { multicast: { packetsPerSecond } }),
    ...(defaultAction !== undefined && { defaultAction }),
    ...borderActionsOf(border),
    ...(spare !== undefined && { spare }),
    ...(ipRange !== undefined && { ipRange: ipRange === "default" ? null : ipRange }),
  };
}
