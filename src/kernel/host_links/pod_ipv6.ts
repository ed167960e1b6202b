/**
 * Pods have only IPv4, and the rules of `plan_table.ts` see nothing else. But a pod can send IPv6 by itself. With the source
 * address of a member it would pass for that host at VXLAN devices, and a node that forwards IPv6 would send it on.
 *
 * ```
 * table ip6 agent_host {
 *   chain arriving { type filter hook prerouting priority raw
 *     iifname "cni0" drop }
 * }
 * ```
 *
 * The setting `disable_ipv6` would come too late: a plugin makes the bridge together with the first pod.
 */
import type { NftTable } from "../../lib/netlink/mod.ts";
import type { HostFilter } from "../filters/host_table.ts";
import { HOST_LINK_TABLE } from "../gateway/mod.ts";
import { POD_BRIDGE } from "../names.ts";
import { PRIORITY } from "./plan_table.ts";
import { from } from "./statements.ts";

const ID = { ...HOST_LINK_TABLE, family: "ip6" } as const;

const TABLE: NftTable = {
  ...ID,
  sets: [],
  chains: [{
    name: "arriving",
    hook: "prerouting",
    priority: PRIORITY.raw,
    rules: [[from(POD_BRIDGE), "drop"]],
  }],
};

/** A node takes no IPv6 from its pods. */
export const POD_IPV6_FILTER: HostFilter = {
  table: ID,
  title: "the filter of pods' IPv6 packets",
  build: ({ hostLinks = [] }) => hostLinks.some(({ pods }) => pods !== null) ? TABLE : null,
  guards: ({ target }) => target.kind === "host" && target.hasPods,
};
