/**
 * The tunnel between the gateways, for ports of every host. A connection keeps the client's address in it:
 *
 * 1. The entry host chooses a peer, and gives the connection the mark of that peer.
 * 2. It translates the destination to its own underlay address, and routes the packets into the tunnel by the mark.
 * 3. The peer learns the entry host from that destination. It gives the connection the mark of the entry host.
 * 4. The peer translates the destination to one of its workloads. It routes the answers into the tunnel by the mark.
 *
 * Why is the destination not the peer's address? A client may send from one port to two hosts, and both may choose the same
 * peer. That peer would see one connection, and send all answers to the first host.
 *
 * `tunnel_rules.ts` sets the marks. This file plans the device, and four objects for each peer:
 *
 * ```
 * ip rule:    fwmark 0xc0000202 lookup 3221225986
 * ip route:   default via 192.0.2.2 dev agent_tunnel table 3221225986 onlink
 * ip neigh:   192.0.2.2 dev agent_tunnel lladdr 02:00:c0:00:02:02 PERMANENT
 * bridge fdb: 02:00:c0:00:02:02 dev agent_tunnel dst 192.0.2.2 self permanent
 * ```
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
import { LINK_GROUP } from "../access/mod.ts";
import { deletion, planAddress, planLink, planSettings, request } from "./compare.ts";
import type { DesiredTunnel } from "./desired.ts";
import { type FoundNamespace, type FoundTunnel, NO_TUNNEL, NOTHING } from "./found.ts";
import { ANYWHERE, GATEWAY_ADDRESS, markOf, TUNNEL, TUNNEL_INDEX, TUNNEL_VNI } from "./names.ts";
import { TUNNEL_SETTINGS } from "./settings.ts";
import type { Step } from "./step.ts";

/** The kernel tries rules one by one. With this first, packets without a mark skip the rules of all peers. */
const UNMARKED: MarkRule = { family: 4, priority: 1, mark: 0, table: RT_TABLE_MAIN };

const index = TUNNEL_INDEX;

/** Compares the tunnel with what it should be. */
export function planTunnel(
  desired: DesiredTunnel | null,
  gateway: FoundNamespace,
  found: FoundTunnel,
): readonly Step[] {
  const link = gateway.links.get(index);
  const removal = link === undefined ? [] : [deletion("gateway", deleteLink(index))];
  if (desired === null) return [...planMarkRules([], found), ...removal];
  const stays = link !== undefined && isRight(link, desired);
  const kept = stays ? gateway : NOTHING;
  const rules = desired.peers.map(markOf).map((mark): MarkRule => ({
    family: 4,
    priority: 2,
    mark,
    table: mark,
  }));
  return [
    ...(stays ? [] : [...removal, { kind: "make-tunnel", link: newLink(desired) } as const]),
    ...planSettings("gateway", kept, TUNNEL_SETTINGS),
    // On a link without an address, a loose `rp_filter` acts as a strict one.
    ...planAddress("gateway", kept, { index, address: GATEWAY_ADDRESS, prefixLength: 32 }),
    ...planLink("gateway", kept.links.get(index), index),
    ...planPeers(desired, kept, stays ? found : NO_TUNNEL),
    ...planMarkRules([UNMARKED, ...rules], found),
  ];
}

function macOf(host: string): MacText {
  return formatMac(Uint8Array.of(2, 0, ...IpAddress.parse(host).toBytes()));
}

function newLink({ local, port, mtuBytes }: DesiredTunnel): NewLink {
  return {
    name: TUNNEL,
    index,
    address: macOf(local),
    mtuBytes,
    group: LINK_GROUP,
    kind: {
      kind: "vxlan",
      vni: TUNNEL_VNI,
      port,
      local: IpAddress.parse(local),
      learning: false,
      udpChecksum: false,
    },
  };
}

function isRight({ name, address, mtuBytes, info }: Link, desired: DesiredTunnel): boolean {
  return name === TUNNEL && address === macOf(desired.local) && mtuBytes === desired.mtuBytes &&
    info?.kind === "vxlan" && info.port === desired.port && `${info.local}` === desired.local &&
    !info.learning;
}

function planPeers(
  desired: DesiredTunnel,
  { neighbours }: FoundNamespace,
  { entries, routes }: FoundTunnel,
): readonly Step[] {
  const peers = desired.peers.map((peer) => ({
    address: IpAddress.parse(peer),
    mac: macOf(peer),
    table: markOf(peer),
  }));
  const state = "permanent";
  return [
    ...planDifference(
      peers.map(({ address, mac }) => [
        `${mac} ${address} ${state}`,
        () => replaceFdbEntry({ index, table: "self", mac, destination: address, state }),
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
        `${table} ${ANYWHERE} ${address}`,
        () => replaceRoute({ table, destination: ANYWHERE, gateway: address, index, onLink: true }),
      ]),
      routes.map(({ table, destination, metric, nextHops }) => [
        `${table} ${destination} ${nextHops[0]?.gateway}`,
        () => deleteRoute({ table, destination, metric, index }),
      ]),
    ),
  ];
}

function planMarkRules(wanted: readonly MarkRule[], { rules }: FoundTunnel): readonly Step[] {
  const textOf = ({ priority, mark, table }: MarkRule) => `${priority} ${mark} ${table}`;
  return planDifference(
    wanted.map((rule) => [textOf(rule), () => addMarkRule(rule)]),
    rules.map((rule) => [textOf(rule), () => deleteMarkRule(rule)]),
  );
}

/** Objects as text, each with the request that makes it if it is wanted, or deletes it if it was found. */
type Listing = readonly (readonly [text: string, change: () => Request])[];

function planDifference(wanted: Listing, found: Listing): readonly Step[] {
  const [stay, exist] = [new Map(wanted), new Map(found)];
  return [
    ...found.filter(([text]) => !stay.has(text)).map(([, remove]) => deletion("gateway", remove())),
    ...wanted.filter(([text]) => !exist.has(text)).map(([, make]) => request("gateway", make())),
  ];
}
