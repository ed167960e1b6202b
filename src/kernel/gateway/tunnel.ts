/**
 * The tunnels between the gateways, for ports of every host. A connection keeps the client's address in them:
 *
 * 1. The entry host chooses a peer, and gives the connection the mark of that peer.
 * 2. It translates the destination to its own identity, and routes the packets into a tunnel by the mark.
 * 3. The peer learns the entry host from that destination. It gives the connection the mark of the entry host.
 * 4. The peer translates the destination to one of its workloads. It routes the answers into a tunnel by the mark.
 *
 * Why is the destination not the peer's address? A client may send from one port to two hosts, and both may choose the same
 * peer. That peer would see one connection, and send all answers to the first host.
 *
 * | device         | for                                 | its socket is in | identity of a host |
 * | -------------- | ----------------------------------- | ---------------- | ------------------ |
 * | `agent_tunnel` | plain networks, inside the site     | the host         | underlay address   |
 * | `agent_sealed` | encrypted networks, inside the site | the host         | far address        |
 * | `agent_sites`  | all networks, between sites         | `agent_far`      | far address        |
 *
 * An identity is always an IPv4 address. On the plain way over IPv6, it is the node's index in 240.66.0.0/16.
 *
 * The last two send on the port of the transit keys, so only in ESP. A near peer has two identities, and so two marks: an
 * answer takes the way by which its connection came. The mark of a far address never has a route by the plain device.
 *
 * `rules/tunnel_rules.ts` sets the marks. This file plans the devices, and four objects for each peer:
 *
 * ```
 * ip rule:    fwmark 0xc0000202 lookup 3221225986
 * ip route:   default via 192.0.2.2 dev agent_tunnel table 3221225986 onlink
 * ip neigh:   192.0.2.2 dev agent_tunnel lladdr 02:00:c0:00:02:02 PERMANENT
 * bridge fdb: 02:00:c0:00:02:02 dev agent_tunnel dst 192.0.2.2 self permanent
 * ```
 *
 * IPv6 passes the same devices with the same marks. It has a rule, a route and a neighbour of its own for each peer.
 */
import { formatMac, IpAddress, type MacText } from "../../base/mod.ts";
import {
  addMarkRule,
  deleteFdbEntry,
  deleteLink,
  deleteMarkRule,
  deleteNeighbour,
  deleteRoute,
  type Link,
  type MarkRule,
  type NewLink,
  replaceFdbEntry,
  replaceNeighbour,
  replaceRoute,
  type Request,
  RT_TABLE_MAIN,
} from "../../lib/netlink/mod.ts";
import {
  ANY_SOURCE_PORT,
  deletion,
  encryptedVxlan,
  followsNamespace,
  hasAddress,
  isOnlyFromOwnPort,
  LINK_GROUP,
  NOTHING,
  type ObservedNamespace,
  onlyFrom,
  planAddress,
  planDscp,
  planLink,
  planSettings,
  type RangeEnd,
  request,
  sourcePortSettings,
  withoutIpv6,
} from "../access/mod.ts";
import type { DesiredTunnel, TunnelWay } from "./desired.ts";
import {
  type Family,
  familyOf,
  gatewayAddressAt,
  identityIn,
  IPV4,
  IPV6,
} from "./families/family.ts";
import { NO_TUNNELS, type ObservedGateway, type ObservedTunnels } from "./observed.ts";
import { GATEWAY, markOf, TUNNEL_VNI, TUNNEL_WAYS, TUNNELS } from "./names.ts";
import { tunnelSettings } from "./settings.ts";
import { type GatewayStep, makeTunnel } from "./steps.ts";

/** The kernel tries rules one by one. With this first, packets without a mark skip the rules of all peers. */
const UNMARKED = { priority: 1, mark: 0, table: RT_TABLE_MAIN };

/** What the tunnels are compared with. */
type Observed = Pick<ObservedGateway, "family" | "gateway" | "tunnels" | "underlays" | "rangeEnd">;

/** Deletes the encrypted devices that must not exist now. Their connections wait: no other device takes their marks. */
export function planUnprotected({ gateway, underlays }: Observed): readonly GatewayStep[] {
  return TUNNEL_WAYS.filter((way) => way !== "plain" && !underlays.has(way))
    .flatMap((way) => planDeletion(way, gateway ?? NOTHING));
}

/** Compares the tunnels with what they should be: the steps for each device, and then those for the routing rules. */
export function planTunnels(
  desired: readonly DesiredTunnel[],
  observed: Observed,
): readonly (readonly GatewayStep[])[] {
  const family = familyOf(observed).version;
  const devices = TUNNEL_WAYS.map((way) => {
    const tunnel = desired.find((one) => one.way === way);
    if (!observed.underlays.has(way) && way !== "plain") return [];
    if (family === 6) return planIpv6(way, tunnel, observed);
    return tunnel === undefined
      ? planDeletion(way, observed.gateway ?? NOTHING)
      : planDevice(tunnel, observed);
  });
  const rules = desired.flatMap(({ peers }) => peers).map(({ identity }): MarkRule => {
    const mark = markOf(identity);
    return { family, priority: 2, mark, table: mark };
  });
  return [
    ...devices,
    planMarkRules(
      desired.length === 0 ? [] : [{ family, ...UNMARKED }, ...rules],
      observed.tunnels,
    ),
  ]
    .filter((steps) => steps.length > 0);
}

/** IPv6 on a device, which the pass of IPv4 has made. */
function planIpv6(
  way: TunnelWay,
  desired: DesiredTunnel | undefined,
  observed: Observed,
): readonly GatewayStep[] {
  const { name, index } = TUNNELS[way];
  const gateway = observed.gateway ?? NOTHING;
  const address = gatewayAddressAt(IPV6, index);
  if (desired === undefined) {
    return hasAddress(gateway, address.address, index) ? [withoutIpv6(GATEWAY, name)] : [];
  }
  return [
    ...planAddress(GATEWAY, gateway, address, name),
    ...planPeers(IPV6, desired, gateway, observed.tunnels),
  ];
}

function planDeletion(way: TunnelWay, { links }: ObservedNamespace): readonly GatewayStep[] {
  const { index } = TUNNELS[way];
  return links.has(index) ? [deletion(GATEWAY, deleteLink(index))] : [];
}

function planDevice(desired: DesiredTunnel, observed: Observed): readonly GatewayStep[] {
  const { way } = desired;
  const { index } = TUNNELS[way];
  const gateway = observed.gateway ?? NOTHING;
  const link = gateway.links.get(index);
  const { rangeEnd = "excluded" } = observed;
  // A device that was made from a former `agent_far` still has its socket there.
  const stays = link !== undefined && isRight(link, desired, rangeEnd) &&
    link.linkNamespaceId === observed.underlays.get(way)?.namespaceId;
  const kept = stays ? gateway : NOTHING;
  const make = makeTunnel(newLink(desired, rangeEnd), way);
  return [
    // Both encrypted devices have the port of the transit keys.
    ...planSettings(
      GATEWAY,
      gateway,
      way === "plain" ? [] : sourcePortSettings(desired.port, rangeEnd),
    ),
    ...(stays ? planDscp(GATEWAY, link, desired) : [...planDeletion(way, gateway), make]),
    ...planSettings(GATEWAY, kept, tunnelSettings(way)),
    // On a link without an address, a loose `rp_filter` acts as a strict one.
    ...planAddress(GATEWAY, kept, gatewayAddressAt(IPV4, index), TUNNELS[way].name),
    ...planLink(GATEWAY, kept.links.get(index), index),
    ...planPeers(IPV4, desired, kept, stays ? observed.tunnels : NO_TUNNELS),
  ];
}

function macOf(identity: string): MacText {
  return formatMac(Uint8Array.of(2, 0, ...IpAddress.parse(identity).toBytes()));
}

function newLink(
  { way, local, port, mtuBytes, copiesDscp = false }: DesiredTunnel,
  end: RangeEnd,
): NewLink {
  return {
    ...TUNNELS[way],
    address: macOf(local.identity),
    mtuBytes,
    group: LINK_GROUP,
    kind: {
      kind: "vxlan",
      vni: TUNNEL_VNI,
      port,
      local: IpAddress.parse(local.vtepAddress),
      learning: false,
      copiesDscp,
      udpChecksum: false,
      ...(way === "plain" ? { sourcePorts: ANY_SOURCE_PORT } : encryptedVxlan(onlyFrom(port, end))),
    },
  };
}

function isRight(
  { name, address, mtuBytes, info }: Link,
  desired: DesiredTunnel,
  end: RangeEnd,
): boolean {
  const { way, local, port } = desired;
  return name === TUNNELS[way].name && address === macOf(local.identity) &&
    mtuBytes === desired.mtuBytes && info?.kind === "vxlan" && info.port === port &&
    `${info.local}` === local.vtepAddress && !info.learning &&
    (way === "plain"
      ? end === "excluded" || !followsNamespace(info.sourcePorts)
      : isOnlyFromOwnPort(info, end));
}

function planPeers(
  family: Family,
  desired: DesiredTunnel,
  { neighbours }: ObservedNamespace,
  observed: ObservedTunnels,
): readonly GatewayStep[] {
  const { index } = TUNNELS[desired.way];
  const entries = observed.entries.filter((entry) => entry.index === index);
  const routes = observed.routes.filter(({ nextHops }) => nextHops[0]?.index === index);
  const peers = desired.peers.map(({ identity, vtepAddress }) => ({
    address: identityIn(family, identity),
    destination: IpAddress.parse(vtepAddress),
    mac: macOf(identity),
    table: markOf(identity),
  }));
  const state = "permanent";
  return [
    ...planDifference(
      (family.version === 4 ? peers : []).map(({ destination, mac }) => [
        `${mac} ${destination} ${state}`,
        () => replaceFdbEntry({ index, table: "self", mac, destination, state }),
      ]),
      entries.map(({ mac, destination, state }) => [
        `${mac} ${destination} ${state}`,
        () => deleteFdbEntry({ index, table: "self", mac }),
      ]),
    ),
    ...planDifference(
      peers.map((
        { address, mac },
      ) => [`${address} ${mac}`, () => replaceNeighbour({ index, address, mac, state })]),
      neighbours.filter((one) => one.index === index && one.state === state)
        .map((one) => [`${one.address} ${one.mac}`, () => deleteNeighbour(one)]),
    ),
    ...planDifference(
      peers.map(({ address, table }) => [
        `${table} ${family.anywhere} ${address}`,
        () =>
          replaceRoute({
            table,
            destination: family.anywhere,
            gateway: address,
            index,
            onLink: true,
          }),
      ]),
      routes.map(({ table, destination, metric, nextHops }) => [
        `${table} ${destination} ${nextHops[0]?.gateway}`,
        () => deleteRoute({ table, destination, metric, index }),
      ]),
    ),
  ];
}

function planMarkRules(
  wanted: readonly MarkRule[],
  { rules }: ObservedTunnels,
): readonly GatewayStep[] {
  const textOf = ({ priority, mark, table }: MarkRule) => `${priority} ${mark} ${table}`;
  return planDifference(
    wanted.map((rule) => [textOf(rule), () => addMarkRule(rule)]),
    rules.map((rule) => [textOf(rule), () => deleteMarkRule(rule)]),
  );
}

/** Objects as text, each with the request that makes it if it is wanted, or deletes it if it was observed. */
type Listing = readonly (readonly [text: string, change: () => Request])[];

function planDifference(wanted: Listing, observed: Listing): readonly GatewayStep[] {
  const [stay, exist] = [new Map(wanted), new Map(observed)];
  return [
    ...observed.filter(([text]) => !stay.has(text)).map(([, remove]) =>
      deletion(GATEWAY, remove())
    ),
    ...wanted.filter(([text]) => !exist.has(text)).map(([, make]) => request(GATEWAY, make())),
  ];
}
