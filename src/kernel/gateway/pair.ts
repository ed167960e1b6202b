import type { MacText } from "../../base/mod.ts";
import { createLink, deleteLink, type Link } from "../../lib/netlink/mod.ts";
import { LINK_GROUP } from "../access/mod.ts";
import { deletion, request } from "./compare.ts";
import type { FoundNamespace, FoundPeer } from "./found.ts";
import { ALIAS, HOST_LINK, LINK_INDEX } from "./names.ts";
import type { Step, StepPlace } from "./step.ts";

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
  { links }: FoundNamespace,
  { namespaceId }: FoundPeer,
  index: number,
): Link | undefined {
  const near = links.get(index);
  const leadsThere = near?.linkIndex === LINK_INDEX && namespaceId !== null &&
    near.linkNamespaceId === namespaceId;
  return leadsThere ? near : undefined;
}

/** Makes the link, unless it exists. What is left of a former one goes first. */
export function planPair(
  place: StepPlace,
  gateway: FoundNamespace,
  peer: FoundPeer,
  { name, index, peerName, peerMac }: Pair,
): readonly Step[] {
  if (findLink(gateway, peer, index) !== undefined) return [];
  const there = [...peer.links.values()].filter((link) =>
    link.index === LINK_INDEX || link.name === peerName
  );
  const foreign = there.find(({ alias }) => alias !== ALIAS);
  if (foreign !== undefined) {
    const where = place === "host" ? "this host" : "the workload";
    const reason = `${where} has an interface ${foreign.name} that is not the agent's: rename it`;
    return [{ kind: "refuse", reason }];
  }
  const other = { name: peerName, index: LINK_INDEX, namespaceFd: peer.fd, address: peerMac };
  return [
    ...(gateway.links.has(index) ? [deletion("gateway", deleteLink(index))] : []),
    ...there.map((link) => deletion(place, deleteLink(link.index))),
    request(
      "gateway",
      createLink({ name, index, group: LINK_GROUP, kind: { kind: "veth", peer: other } }),
    ),
  ];
}

/** The peer after {@linkcode planPair}: if the link is made anew, nothing of the former one is left. */
export function afterPair(gateway: FoundNamespace, peer: FoundPeer, index: number): FoundPeer {
  if (findLink(gateway, peer, index) !== undefined) return peer;
  return {
    ...peer,
    links: new Map([...peer.links].filter(([key]) => key !== LINK_INDEX)),
    addresses: peer.addresses.filter((one) => one.index !== LINK_INDEX),
    routes: peer.routes.filter(({ nextHops }) => nextHops[0]?.index !== LINK_INDEX),
    marks: peer.marks.filter(({ nextHops }) => nextHops[0]?.index !== LINK_INDEX),
    settings: new Map([...peer.settings].filter(([name]) => !name.includes(`/${HOST_LINK}/`))),
  };
}
