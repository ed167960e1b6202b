import type { MacText } from "../../base/mod.ts";
import { createLink, deleteLink, type Link } from "../../lib/netlink/mod.ts";
import {
  deletion,
  GATEWAY_LINK,
  HOST,
  LINK_GROUP,
  type ObservedNamespace,
  refusal,
  request,
  type Step,
} from "../access/mod.ts";
import { ALIAS, GATEWAY, LINK_INDEX } from "./names.ts";
import type { ObservedPeer } from "./observed.ts";

/** A link from the gateway to the host or to a workload. */
export interface Pair {
  /** Name in the gateway. */
  readonly name: string;
  /** Ifindex in the gateway; at the other end it is always {@linkcode LINK_INDEX}. */
  readonly index: number;
  /** Name at the other end. */
  readonly peerName: string;
  /** Ethernet address of the other end. */
  readonly peerMac: MacText;
}

/** The gateway's end of a link, if it leads to this peer. */
export function findLink(
  { links }: ObservedNamespace,
  { namespaceId }: ObservedPeer,
  index: number,
): Link | undefined {
  const near = links.get(index);
  const leadsThere = near?.linkIndex === LINK_INDEX && namespaceId !== null &&
    near.linkNamespaceId === namespaceId;
  return leadsThere ? near : undefined;
}

/** Makes the link, unless it exists. What is left of a former one goes first. */
export function planPair(
  where: string,
  gateway: ObservedNamespace,
  peer: ObservedPeer,
  { name, index, peerName, peerMac }: Pair,
): readonly Step[] {
  if (findLink(gateway, peer, index) !== undefined) return [];
  const there = [...peer.links.values()].filter((link) =>
    link.index === LINK_INDEX || link.name === peerName
  );
  const foreign = there.find(({ alias }) => alias !== ALIAS);
  if (foreign !== undefined) {
    const owner = where === HOST ? "this host" : "the workload";
    const reason =
      `${owner} has an interface ${foreign.name} that does not belong to the agent. Rename it`;
    return [refusal(GATEWAY, reason)];
  }
  const other = { name: peerName, index: LINK_INDEX, namespaceFd: peer.fd, address: peerMac };
  return [
    ...(gateway.links.has(index) ? [deletion(GATEWAY, deleteLink(index))] : []),
    ...there.map((link) => deletion(where, deleteLink(link.index))),
    request(
      GATEWAY,
      createLink({ name, index, group: LINK_GROUP, kind: { kind: "veth", peer: other } }),
    ),
  ];
}

/** The peer after {@linkcode planPair}: if the link is made anew, nothing of the former one is left. */
export function afterPair(
  gateway: ObservedNamespace,
  peer: ObservedPeer,
  index: number,
): ObservedPeer {
  if (findLink(gateway, peer, index) !== undefined) return peer;
  return {
    ...peer,
    links: new Map([...peer.links].filter(([key]) => key !== LINK_INDEX)),
    addresses: peer.addresses.filter((one) => one.index !== LINK_INDEX),
    routes: peer.routes.filter(({ nextHops }) => nextHops[0]?.index !== LINK_INDEX),
    marks: peer.marks.filter(({ nextHops }) => nextHops[0]?.index !== LINK_INDEX),
    settings: new Map([...peer.settings].filter(([name]) => !name.includes(`/${GATEWAY_LINK}/`))),
  };
}
