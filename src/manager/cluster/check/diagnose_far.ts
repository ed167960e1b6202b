import type { Id } from "../../../base/mod.ts";
import type {
  CheckedPath,
  CheckedPeer,
  DirectionVerdict,
  Fault,
  ProbeSize,
  ProbeVerdict,
} from "../../../model/mod.ts";
import { CARRIER_PORT, isRelay, siteMtuBytesOf } from "../../../protocol/mod.ts";
import { type ClusterState, hasIpv6Underlay, lackForSites } from "../../state/mod.ts";
import { hostnameOf } from "../nodes/lookup.ts";
import { apart, blame, type CheckedEnd, clipped, notChecked, OK } from "./diagnose_pair.ts";

/** What the leader knows beside the reports of a check. */
export interface FarSurroundings {
  /** The setting. */
  readonly siteMtuBytes: number;
  /** Whether the network has keys of its own. */
  readonly encrypted: boolean;
  readonly hostnameOf: (nodeId: Id) => string;
  /** Whether a host reports that no UDP of the carrier passes its network. */
  readonly isUdpBlocked: (nodeId: Id) => boolean;
  /** The relay that gets a host's pings, and whose answers do not arrive there; null: none reports that. */
  readonly unheardRelayOf: (nodeId: Id) => string | null;
  readonly hasIpv6Underlay: (nodeId: Id) => boolean;
  /** Why a host can have no far peers, in words that follow its name; null: it can. */
  readonly lackOf: (nodeId: Id) => string | null;
}

/** What both ends have seen of each other. */
interface Pair {
  readonly from: CheckedEnd;
  readonly to: CheckedEnd;
  readonly sender: CheckedPeer;
  readonly receiver: CheckedPeer;
  readonly around: FarSurroundings;
}

/** Maximum time between the reports of two far hosts. They try for six seconds when they do not hear each other. */
const MAX_APART_MS = 4_000;

/** Reads the surroundings of a network's check. */
export function farSurroundings(
  state: ClusterState,
  networkId: Id,
  hostFaults: (nodeId: Id) => readonly Fault[],
): FarSurroundings {
  return {
    siteMtuBytes: siteMtuBytesOf(state.settings),
    encrypted: (state.networks.get(networkId)?.keys ?? null) !== null,
    hostnameOf: (nodeId) => hostnameOf(state, nodeId),
    isUdpBlocked: (nodeId) => hostFaults(nodeId).some(({ code }) => code === "udp-blocked"),
    unheardRelayOf: (nodeId) => {
      const isOfHost = ({ code, subject }: Fault) =>
        code === "answers-lost" && subject === hostnameOf(state, nodeId);
      const relays = [...state.nodes.values()].filter(isRelay);
      return relays.find(({ id }) => hostFaults(id).some(isOfHost))?.facts.hostname ?? null;
    },
    hasIpv6Underlay: (nodeId) =>
      hasIpv6Underlay(state.nodes.get(nodeId)?.facts ?? { vtepAddress: "" }),
    lackOf: (nodeId) => {
      const facts = state.nodes.get(nodeId)?.facts;
      return facts === undefined ? null : lackForSites(facts);
    },
  };
}

/**
 * Tells whether frames from a host reach one of a different site, and names the cause if they do not. Their own addresses,
 * routes and IP protocol 50 play no part between sites. Pure.
 */
export function diagnoseFar(
  from: CheckedEnd,
  to: CheckedEnd,
  around: FarSurroundings,
): DirectionVerdict {
  const lacking = [from, to].find(({ nodeId }) => around.lackOf(nodeId) !== null);
  if (lacking !== undefined && from.isConnected && to.isConnected) {
    const lack = clipped(around.lackOf(lacking.nodeId) ?? "");
    const verdict = blame("esp", `${lacking.hostname} cannot reach other sites because it ${lack}`);
    const path = { way: "none", relayId: null, roundTripMs: null } as const;
    return { from: from.nodeId, to: to.nodeId, small: verdict, full: verdict, path };
  }
  const path = from.peers.get(to.nodeId)?.far?.path;
  return {
    from: from.nodeId,
    to: to.nodeId,
    small: verdictOf({ from, to, around }, "small"),
    full: verdictOf({ from, to, around }, "full"),
    ...(path !== undefined && { path }),
  };
}

function verdictOf(ends: Pick<Pair, "from" | "to" | "around">, size: ProbeSize): ProbeVerdict {
  const { from, to } = ends;
  const sender = from.peers.get(to.nodeId);
  const receiver = to.peers.get(from.nodeId);
  const arrived = (one: ProbeSize): boolean =>
    sender?.answered[one] === "all" || receiver?.heard[one] === "all";
  if (arrived(size)) return OK;
  if (sender?.far === undefined) return notChecked(from);
  if (receiver?.far === undefined) return notChecked(to);
  const laterMs = from.reportedAtMs - to.reportedAtMs;
  if (Math.abs(laterMs) > MAX_APART_MS) return laterMs > 0 ? apart(from, to) : apart(to, from);
  const pair = { ...ends, sender, receiver };
  if (size === "full" && arrived("small")) return tooNarrow(pair);
  if (sender.far.path.way === "none") return noPath(pair);
  return whyNoKey(pair) ?? (receiver.far.path.way === "none" ? noPath(pair) : lostOnPath(pair));
}

function tooNarrow({ from, to, sender, around }: Pair): ProbeVerdict {
  const lost = `small packets from ${from.hostname} reach ${to.hostname}, but large ones do not`;
  const path = pathWords(sender.far?.path, around);
  const fittingBytes = sender.far?.fittingMtuBytes ?? null;
  // Only a lower size that passes later shows that the line was still up.
  if (fittingBytes === null) {
    return blame(
      "route",
      `${lost}, whatever their size: ${path} probably dropped out during the check. ` +
        "If the next check finds the same, look for a link that drops large packets",
    );
  }
  // The value may exceed the link's MTU by the 20 bytes that the setting reserves for IPv6, and by ESP's padding.
  return {
    ...blame(
      "mtu",
      `${lost}: ${path} has an MTU below the site-mtu setting of ${around.siteMtuBytes} bytes. ` +
        `They get through with a setting of ${fittingBytes}`,
    ),
    command: `agent settings set site-mtu=${fittingBytes}`,
  };
}

function noPath({ from, to, around }: Pair): ProbeVerdict {
  for (const { nodeId, hostname } of [from, to]) {
    const relay = around.unheardRelayOf(nodeId);
    if (relay === null) continue;
    return blame(
      "firewall",
      `pings from ${hostname} reach the relay ${relay}, but the replies are lost. ` +
        `Allow outbound UDP from port ${CARRIER_PORT} on ${relay}'s network, and inbound replies ` +
        `on ${hostname}'s network`,
    );
  }
  const blocked = [from, to].find(({ nodeId }) => around.isUdpBlocked(nodeId))?.hostname;
  if (blocked !== undefined) {
    return blame(
      "firewall",
      `UDP is blocked between ${blocked} and the relays, although TCP reaches the leader. ` +
        `Allow UDP port ${CARRIER_PORT} from the network of ${blocked} to the relays`,
    );
  }
  // The same words for both directions.
  const [one, other] = [from.hostname, to.hostname].sort();
  if (around.hasIpv6Underlay(from.nodeId) !== around.hasIpv6Underlay(to.nodeId)) {
    return blame(
      "route",
      `${one} and ${other} have no direct path and no common relay. ` +
        "One has an IPv4 underlay and the other IPv6. Make a dual-stack host a relay (agent node " +
        `update HOST --relay --public NAME), and open UDP port ${CARRIER_PORT} to it over both ` +
        "IPv4 and IPv6",
    );
  }
  return blame(
    "route",
    `${one} and ${other} have no direct path and no common relay. ` +
      `Open UDP port ${CARRIER_PORT} to a manager or to either host, or set up a relay that ` +
      "both can reach (agent node update HOST --relay)",
  );
}

function whyNoKey({ from, to, sender, receiver, around }: Pair): ProbeVerdict | null {
  const [sent, received] = [sender.esp, receiver.esp];
  const remedy = around.encrypted
    ? "run agent network rotate to issue new keys"
    : "run agent doctor on both hosts to see what they are waiting for";
  const lack = (what: string): ProbeVerdict => blame("key", `${what}: ${remedy}`);
  if (sent === null || sent.outPackets === 0) {
    return lack(`${from.hostname} has no key for sending to ${to.hostname}`);
  }
  if (received === null || !sent.outEpochs.some((epoch) => received.inEpochs.includes(epoch))) {
    return lack(
      `${to.hostname} has no key for traffic from ${from.hostname} (epoch ${
        sent.outEpochs.join(", ")
      })`,
    );
  }
  const refused = received.integrityFailures + received.replays;
  if (refused === 0) return null;
  return lack(
    `${to.hostname} rejects ESP from ${from.hostname} as corrupt or replayed (${refused} packets)`,
  );
}

function lostOnPath({ from, to, sender, receiver, around }: Pair): ProbeVerdict {
  const path = sender.far?.path;
  if ((receiver.esp?.inPackets ?? 0) > 0) {
    return blame(
      "route",
      `ESP from ${from.hostname} reaches ${to.hostname}, but some frames are lost: either ` +
        `${pathWords(path, around)} drops packets, or the network is not fully set up on one ` +
        "host. Run agent doctor on both",
    );
  }
  const relay = path?.relayId ? `, and run agent doctor on ${around.hostnameOf(path.relayId)}` : "";
  return blame(
    "firewall",
    `packets leave ${from.hostname} but do not reach ${to.hostname}, although pings over ` +
      `${pathWords(path, around)} succeeded. ` +
      `Check for a firewall that filters UDP port ${CARRIER_PORT}${relay}`,
  );
}

function pathWords(path: CheckedPath | undefined, around: FarSurroundings): string {
  if (path?.relayId) return `the path through the relay ${around.hostnameOf(path.relayId)}`;
  return path?.way === "direct" ? "the direct path" : "the path";
}
