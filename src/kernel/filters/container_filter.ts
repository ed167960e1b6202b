/**
 * A container can have a default route over its runtime's own bridge. If it loses its overlay interface, packets for its
 * peers take that route, and would leave the host in the clear. It can also send there with its overlay address, which
 * the runtime does not translate. So a host with containers forwards no packet with an address of their networks.
 *
 * Unlike `subnet_guard.ts`, this also closes what the host has a route to: a container means its peer by such an address.
 */
import { Cidr, IpAddress } from "../../base/mod.ts";
import {
  conntrackState,
  type NftChain,
  type NftRule,
  type NftTable,
  packetField,
  prefixSet,
} from "../../lib/netlink/mod.ts";
import { IPPROTO_UDP } from "../ipsec/mod.ts";
import type { Desired } from "../round/desired.ts";
import type { HostFilter } from "./host_table.ts";

const TABLE = { family: "ip", name: "agent_containers" } as const;

/** Docker connects a container to this bridge when none of its networks has a gateway. */
const DOCKER_WAY_OUT = "docker_gwbridge";

/** Before the chains with which the gateway counts what other programs drop. */
const PRIORITY = -220;

/** `NF_IP_PRI_NAT_SRC`. */
const SRCNAT = 100;

const { ctState, iifname, ipDaddr, ipSaddr, l4proto, oifname, thDport } = packetField;
const FROM_DOCKER = { field: iifname, is: DOCKER_WAY_OUT };
const REJECT = { reject: "admin-prohibited" } as const;

/** No packet with an overlay address leaves by the bridge of a container runtime. */
export const CONTAINER_FILTER: HostFilter = {
  table: TABLE,
  title: "the filter of containers' packets",
  build: containerTable,
  guards: ({ isContainer }) => isContainer === true,
};

function containerTable(desired: Desired): NftTable | null {
  const { networks, endpoints, gateway } = desired;
  const used = new Set(endpoints.filter((one) => one.isContainer).map((one) => one.networkId));
  if (used.size === 0) return null;
  const subnets = networks.filter(({ id }) => used.has(id))
    .map(({ nameServer: { ip, prefixLength } }) =>
      Cidr.containing(IpAddress.parse(ip), prefixLength)
    );
  const overlay = prefixSet("overlay", gateway.overlayPrefixes.map((one) => Cidr.parse(one)));
  const lans = lanParts(desired);
  const rules: readonly NftRule[] = [
    // The table of the host's links has decided on these.
    ...(gateway.routedLinks ?? []).flatMap((
      is,
    ): NftRule[] => [[{ field: iifname, is }, "accept"], [{ field: oifname, is }, "accept"]]),
    ...subnets.flatMap((
      subnet,
    ): NftRule[] => [[{ field: ipSaddr, is: subnet }, "drop"], [
      { field: ipDaddr, is: subnet },
      REJECT,
    ]]),
    // Also networks that the container has left.
    [FROM_DOCKER, { fields: [ipDaddr], in: overlay.name }, REJECT],
    ...lans.forward,
  ];
  // Docker lets containers forge a member's address.
  const vxlan = gateway.vxlanPorts.map((port): NftRule => [
    FROM_DOCKER,
    { field: l4proto, is: IPPROTO_UDP },
    { field: thDport, is: port },
    "drop",
  ]);
  return {
    ...TABLE,
    sets: [overlay, ...lans.sets],
    chains: [
      { name: "forward", hook: "forward", priority: PRIORITY, rules },
      { name: "prerouting", hook: "prerouting", priority: PRIORITY, rules: vxlan },
      ...lans.chains,
    ],
  };
}

/** Only the network's router leads to a LAN. A client there gets the bridge's address, or the answer would take that router. */
function lanParts(
  { networks, endpoints }: Desired,
): Pick<NftTable, "sets" | "chains"> & { forward: readonly NftRule[] } {
  const ofDocker = new Set(
    endpoints.filter(({ target }) => target.kind === "handover").map(({ networkId }) => networkId),
  );
  const prefixes = networks.filter(({ id }) => ofDocker.has(id)).flatMap(({ lans = [] }) => lans);
  if (prefixes.length === 0) return { sets: [], chains: [], forward: [] };
  const lans = prefixSet("lans", prefixes.map((prefix) => Cidr.parse(prefix)));
  const isNew = { field: ctState, hasAnyOf: conntrackState.new };
  const postrouting: NftChain = {
    name: "postrouting",
    type: "nat",
    hook: "postrouting",
    priority: SRCNAT,
    rules: [[
      { field: oifname, is: DOCKER_WAY_OUT },
      { fields: [ipSaddr], in: lans.name },
      "masquerade",
    ]],
  };
  return {
    sets: [lans],
    chains: [postrouting],
    forward: [[FROM_DOCKER, { fields: [ipDaddr], in: lans.name }, isNew, REJECT]],
  };
}
