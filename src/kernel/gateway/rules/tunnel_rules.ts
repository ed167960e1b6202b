/**
 * What the gateway's table has in addition while there is a tunnel. `tunnel.ts` explains the marks. The encrypted tunnels have
 * the same rules as the plain one, with maps of their own and this host's far address.
 *
 * The maps choose a way only for the first packet of a connection. The rules that keep encrypted networks off the plain tunnel
 * hold for every packet. So they also stop a connection that began when its port led to a plain network.
 */
import { IpAddress } from "../../../base/mod.ts";
import {
  conntrackState,
  conntrackStatus,
  type NftChain,
  type NftRule,
  type NftSet,
  type NftStatement,
  packetField,
} from "../../../lib/netlink/mod.ts";
import { HOOKS } from "../../access/mod.ts";
import type { DesiredGateway, DesiredTunnel, EncryptedIngress, MovedIngress } from "../desired.ts";
import { type Family, familyOf, identityIn, setIn } from "../families/family.ts";
import { markOf, TUNNELS, UPLINK, VERDICT_MARKS } from "../names.ts";
import {
  CHOOSE_BUCKET,
  forwardedElements,
  groupTunnels,
  INGRESS,
  PORT_AND_BUCKET,
  PROTOCOLS,
  type TunnelGroup,
} from "../port_maps.ts";
import { type GatewayRules, hostChoice } from "./host_choice.ts";

const { ctMark, ctStatus, iifname, l4proto, metaMark, oifname, thDport } = packetField;

const NONE: GatewayRules = { sets: [], chains: [], prerouting: [], forward: [] };

/** The connection's mark is that of the border, and so it uses no tunnel. */
export const HAS_VERDICT: NftStatement = {
  field: { ...ctMark, mask: VERDICT_MARKS.mask },
  is: VERDICT_MARKS.first,
};

const FROM_UPLINK = { field: iifname, is: UPLINK };
const FROM_PLAIN = { field: iifname, is: TUNNELS.plain.name };
const TO_PLAIN = { field: oifname, is: TUNNELS.plain.name };

/** All parts are empty without a tunnel, unless a port is encrypted: a plain device may still be there. */
export function tunnelRules(desired: DesiredGateway): GatewayRules {
  const { tunnels, workloads, encrypted } = desired;
  const family = familyOf(desired);
  const closed = encrypted === undefined ? NONE : closePlain(family, encrypted);
  if (tunnels.length === 0) return closed;
  const groups = groupTunnels(tunnels, family);
  const own = addressSet(family, "workloads", workloads.flatMap(({ addresses }) => addresses));
  const inEsp = tunnels.find(({ way }) => way !== "plain")?.local.identity;
  const choice = hostChoice(desired, groups);
  const moving = desired.moved === undefined ? NONE : moveToSealed(family, desired.moved);
  return {
    sets: [
      ...groups.flatMap((group) => mapsOf(desired, group)),
      own,
      ...closed.sets,
      ...moving.sets,
      ...choice.sets,
    ],
    chains: [beforeRouting(family, tunnels, own, moving.prerouting), ...choice.chains],
    prerouting: [
      ...choice.prerouting,
      ...enteringRules(groups),
      ...groups.flatMap((group) => arrivingRules(family, group)),
    ],
    forward: [
      ...closed.forward,
      ...(inEsp === undefined
        ? []
        : [[FROM_PLAIN, { field: family.saddr, is: identityIn(family, inEsp) }, "drop"] as const]),
      // Without the route to its peer, the packet would leave by the uplink.
      [{ field: metaMark, isNot: 0 }, ...isNoTunnel(oifname, tunnels), "drop"],
      ...choice.forward,
      ...tunnels.flatMap((tunnel) => passingRules(family, tunnel)),
    ],
  };
}

function addressSet({ addressType }: Family, name: string, addresses: readonly string[]): NftSet {
  const elements = addresses.map((address) => [IpAddress.parse(address)]);
  return { name, key: [addressType], counting: false, elements };
}

function isNoTunnel(
  field: typeof iifname | typeof oifname,
  tunnels: readonly DesiredTunnel[],
): readonly NftStatement[] {
  return tunnels.map(({ way }) => ({ field, isNot: TUNNELS[way].name }));
}

function mapsOf(
  desired: DesiredGateway,
  { map, peersName, local, peers }: TunnelGroup,
): readonly NftSet[] {
  if (local === null) return [];
  const family = familyOf(desired);
  return [{ ...map, counting: false, elements: forwardedElements(desired, peers) }, {
    name: peersName,
    key: [family.addressType],
    data: ["mark"],
    counting: false,
    elements: [...peers].map((peer) => [identityIn(family, peer), markOf(peer)]),
  }];
}

/** For connections from the outside. The bucket is drawn once, so that each target has its share, whatever its way. */
function enteringRules(groups: readonly TunnelGroup[]): readonly NftRule[] {
  return groups.flatMap(({ map, local }) => local === null ? [] : [{ map, local }])
    .map(({ map, local }) => [
      FROM_UPLINK,
      { set: ctMark, to: { fields: PORT_AND_BUCKET, map: map.name } },
      { dnat: { address: local } },
    ]);
}

/** For connections from peers. They lead only to workloads of this host, so no connection goes in a circle. */
function arrivingRules(family: Family, { tunnels, peersName }: TunnelGroup): readonly NftRule[] {
  return tunnels.map(({ way }) => [
    { field: iifname, is: TUNNELS[way].name },
    { set: ctMark, to: { fields: [family.daddr], map: peersName } },
    CHOOSE_BUCKET,
    { dnat: { fields: PORT_AND_BUCKET, map: setIn(family, INGRESS) } },
  ]);
}

function passingRules(
  { headerBytes }: Family,
  { way, mtuBytes, wholeBytes = mtuBytes }: DesiredTunnel,
): readonly NftRule[] {
  const { name } = TUNNELS[way];
  return [
    [
      { field: oifname, is: name },
      // The host would route the outer packet by this mark, which means something else there.
      { set: metaMark, to: 0 },
      // Many clients never get the ICMP error that says that their packet is too large.
      { field: l4proto, is: PROTOCOLS.tcp },
      { maxSegmentBytes: wholeBytes - headerBytes },
    ],
    [{ field: iifname, is: name }, "accept"],
  ];
}

function portSet(name: string, ports: EncryptedIngress["ports"]): NftSet {
  const elements = ports.map(({ protocol, hostPort }) => [PROTOCOLS[protocol], hostPort]);
  return { name, key: ["inet_proto", "inet_service"], counting: false, elements };
}

/** Gives a connection that began in the clear the mark of the same peer in the sealed tunnel. Both ends know it by its addresses. */
function moveToSealed(family: Family, { ports, addresses, peers }: MovedIngress): GatewayRules {
  const [moved, workloads] = [
    portSet("moved_ports", ports),
    addressSet(family, "moved_workloads", addresses),
  ];
  const elements = peers.map(({ plain, sealed }) => [markOf(plain), markOf(sealed)]);
  const marks: NftSet = {
    name: "moved_marks",
    key: ["mark"],
    data: ["mark"],
    counting: false,
    elements,
  };
  const move: NftStatement = { set: ctMark, to: { fields: [ctMark], map: marks.name } };
  return {
    ...NONE,
    sets: [moved, workloads, marks],
    prerouting: [
      [FROM_UPLINK, { fields: [l4proto, thDport], in: moved.name }, move],
      [{ fields: [family.saddr], in: workloads.name }, move],
    ],
  };
}

/** Keeps encrypted ports off the plain device. */
function closePlain(family: Family, { ports, addresses }: EncryptedIngress): GatewayRules {
  const workloads = addressSet(family, "encrypted_workloads", addresses);
  const closed = portSet("encrypted_ports", ports);
  return {
    ...NONE,
    sets: [closed, workloads],
    forward: [
      [FROM_UPLINK, TO_PLAIN, { fields: [l4proto, thDport], in: closed.name }, "drop"],
      [FROM_PLAIN, { fields: [family.daddr], in: workloads.name }, "drop"],
      [TO_PLAIN, { fields: [family.saddr], in: workloads.name }, "drop"],
    ],
  };
}

/** Marks packets for the tunnels. From a tunnel, it accepts only connections to ports of every host. */
function beforeRouting(
  family: Family,
  tunnels: readonly DesiredTunnel[],
  workloads: NftSet,
  moving: readonly NftRule[],
): NftChain {
  const isUntracked = { field: packetField.ctState, hasAnyOf: conntrackState.untracked };
  const rules: readonly NftRule[] = [
    [HAS_VERDICT, ...isNoTunnel(iifname, tunnels), "accept"],
    ...moving,
    [...isNoTunnel(iifname, tunnels), { set: metaMark, to: ctMark }, "accept"],
    [HAS_VERDICT, "drop"],
    // Neighbour discovery has no connection, and so no mark.
    ...(family.version === 6
      ? [[...isNoTunnel(iifname, tunnels), isUntracked, "accept"] as const]
      : []),
    // A peer must not pose as a workload. All other overlay addresses are unreachable here, so the check of sources drops them.
    [{ fields: [family.saddr], in: workloads.name }, "drop"],
    [{ field: ctMark, isNot: 0 }, { field: ctStatus, hasAnyOf: conntrackStatus.dnat }, {
      set: metaMark,
      to: 0,
    }, "accept"],
    ["drop"],
  ];
  return { ...HOOKS.gateway.beforeRouting, rules };
}
