/**
 * Every base chain of the agent, in the order in which a packet meets them. `docs/develop/packets.md` shows the whole way.
 *
 * A verdict `accept` ends only its own chain. A chain of the type `nat` sees only the first packet of a connection. The kernel
 * runs those in their order, at its own priority for NAT, until one translates the connection.
 */
import type { NftBaseChain, NftHook } from "../../lib/netlink/mod.ts";

/** A base chain without its rules. */
export type Hook = Omit<NftBaseChain, "rules">;

/** Before the kernel puts fragments together, at −400. */
const BEFORE_DEFRAG = -450;
/** Before conntrack, at −200. So a packet that is dropped here touches no connection. */
const RAW = -300;
/** Before the counters, which thus see only what the agent has accepted. */
const OWN_FILTER = -210;
/** Other programs have their filters between these two. */
const [BEFORE_OTHERS, AFTER_OTHERS] = [-200, 200];
/** Before all chains that translate. */
const BEFORE_NAT = -150;
/** `NF_IP_PRI_NAT_DST`, `NF_IP_PRI_FILTER`, `NF_IP_PRI_NAT_SRC`. */
const [DSTNAT, FILTER, SRCNAT] = [-100, 0, 100];
/** After address translation, which may change a packet's route. Only the kernel's own hooks come later. */
const LAST = 0x7ffffffe;

function filter(hook: NftHook, priority: number, name: string = hook): Hook {
  return { name, hook, priority };
}

function nat(hook: NftHook, priority: number, name: string = hook): Hook {
  return { name, hook, priority, type: "nat" };
}

/** It drops what no rule accepts. */
function closed(hook: NftHook, priority: number, name: string = hook): Hook {
  return { name, hook, priority, policy: "drop" };
}

const ON_HOST = {
  untrackIn: filter("prerouting", RAW, "untrack_in"), // agent_vxlan
  arriving: filter("prerouting", RAW, "arriving"),
  podsBefore: nat("prerouting", BEFORE_NAT, "pods_before_others"),
  prerouting: nat("prerouting", DSTNAT),
  noRoute: nat("prerouting", FILTER, "no_route"),

  input: filter("input", OWN_FILTER),
  inputBefore: filter("input", BEFORE_OTHERS, "input_before_others"),
  vxlanInput: filter("input", FILTER), // agent_vxlan
  inputAfter: filter("input", AFTER_OTHERS, "input_after_others"),
  passedIn: filter("input", AFTER_OTHERS, "passed_in"), // agent_vxlan
  guardIn: filter("input", LAST, "ingress"), // agent_guard
  carrierIn: filter("input", LAST), // agent_carrier

  forward: filter("forward", OWN_FILTER),
  forwardBefore: filter("forward", BEFORE_OTHERS, "forward_before_others"),
  vxlanForward: filter("forward", FILTER), // agent_vxlan
  forwardAfter: filter("forward", AFTER_OTHERS, "forward_after_others"),

  // Before the counter of the next one, which would take a drop for a firewall's.
  ownSource: filter("output", RAW - 1, "own_source"), // agent_vxlan
  untrackOut: filter("output", RAW, "untrack_out"), // agent_vxlan
  // The packet is routed again, because rules of the host may choose the uplink by its new source.
  carrierOut: { ...filter("output", RAW), type: "route" }, // agent_carrier
  output: nat("output", DSTNAT),

  onlyBridged: filter("postrouting", FILTER, "only_bridged"),
  podsAfter: nat("postrouting", BEFORE_NAT, "pods_after_others"),
  // Before other programs masquerade.
  fixedSource: nat("postrouting", BEFORE_NAT + 1, "fixed_source"),
  postrouting: nat("postrouting", SRCNAT),
  // It sees only what kube-proxy has left.
  latePostrouting: nat("postrouting", SRCNAT + 1, "late_postrouting"),
  anchor: nat("postrouting", SRCNAT + 2, "anchor"), // agent_nat
  passedOut: filter("postrouting", AFTER_OTHERS, "passed_out"), // agent_vxlan
  onlyFixedSource: filter("postrouting", LAST, "only_fixed_source"),
  subnets: filter("postrouting", LAST), // agent_subnets
  guardOut: filter("postrouting", LAST, "egress"), // agent_guard

  arp: filter("input", FILTER), // arp agent_host
} satisfies Readonly<Record<string, Hook>>;

/** By namespace. On the host, a chain without a remark is in the table of `host_namespace`. */
export const HOOKS = {
  host: ON_HOST,
  network: {
    echo: filter("ingress", FILTER),
    portSecurity: filter("ingress", FILTER),
    portMulticast: filter("ingress", FILTER + 1, "groups"),
    services: filter("prerouting", RAW),
    rules: closed("forward", FILTER),
    pieces: filter("forward", FILTER + 1),
  },
  balancer: {
    choose: nat("prerouting", DSTNAT, "choose"),
    route: filter("prerouting", FILTER, "before_routing"),
    forward: closed("forward", FILTER),
    postrouting: nat("postrouting", SRCNAT),
  },
  devices: {
    prerouting: filter("prerouting", FILTER),
    input: filter("input", FILTER),
    forward: closed("forward", FILTER),
    postrouting: nat("postrouting", SRCNAT),
  },
  gateway: {
    sources: closed("prerouting", BEFORE_DEFRAG, "sources"),
    prerouting: nat("prerouting", DSTNAT),
    beforeRouting: filter("prerouting", FILTER, "before_routing"),
    input: closed("input", FILTER),
    forward: closed("forward", FILTER),
    postrouting: nat("postrouting", SRCNAT),
  },
  /** `agent_border`. It judges after all other filters, so it counts only what a rule could let pass. The gateway has only `forward`. */
  border: {
    fromPort: filter("prerouting", BEFORE_DEFRAG), // bridge
    betweenPorts: filter("forward", RAW), // bridge
    holdFrom: filter("prerouting", BEFORE_DEFRAG, "hold_from"),
    toHost: filter("input", RAW, "to_host"), // bridge
    stampFrom: filter("input", LAST, "stamp_from"), // bridge
    input: filter("input", AFTER_OTHERS + 1),
    forward: filter("forward", AFTER_OTHERS + 1),
    output: filter("output", AFTER_OTHERS + 1),
    holdTo: filter("postrouting", LAST, "hold_to"),
    toPort: filter("output", RAW), // bridge
    stampTo: filter("postrouting", LAST, "stamp_to"), // bridge
  },
  /** `agent_limits`, on the host and in the gateway. A connection that a filter refuses uses up no limit. */
  limits: { forward: filter("forward", AFTER_OTHERS + 2) },
  /** `agent_connections`, in every place. It counts only what all filters have let pass. */
  connections: {
    input: filter("input", AFTER_OTHERS + 3),
    forward: filter("forward", AFTER_OTHERS + 3),
    output: filter("output", AFTER_OTHERS + 3),
  },
  /** `agent_docker`. It checks senders before the bridge learns from a frame, and before the border sees it. */
  docker: {
    fromPort: filter("prerouting", BEFORE_DEFRAG - 1), // bridge
    pastBridge: filter("prerouting", BEFORE_DEFRAG - 1), // inet
    betweenPorts: filter("forward", RAW - 1, "between_ports"), // bridge
    toPort: filter("postrouting", RAW), // bridge
  },
  /** It also has the host's `vxlanInput`, `guardIn` and `guardOut`. These come after them, so `agent_guard` counts the cleartext of each network. */
  far: {
    ingress: closed("input", LAST + 1, "ingress"),
    forward: closed("forward", LAST + 1),
    egress: closed("postrouting", LAST + 1, "egress"),
  },
} as const;
