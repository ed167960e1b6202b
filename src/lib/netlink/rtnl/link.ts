import { encodeUtf8, type MacText } from "../../../base/mod.ts";
import { AttributeWriter, checkRange } from "../attribute_writer.ts";
import { NLM_F_ACK, NLM_F_CREATE, NLM_F_DUMP, NLM_F_EXCL, NLM_F_REQUEST } from "../constants.ts";
import type { Dump, Query, Request } from "../request.ts";
import { checkLinkName } from "./check.ts";
import type { Bridge } from "./bridge.ts";
import * as c from "./constants.ts";
import { encodeIfinfomsg } from "./ifinfomsg.ts";
import { type LinkKind, writeLinkKind, writeLinkKindChanges } from "./link_kind.ts";
import { decodeLink, type Link } from "./link_message.ts";
import type { VxlanChanges } from "./vxlan.ts";

/** A link by its ifindex, or by its name. */
export type LinkRef = number | string;

/** The default and the highest value of `gsoMaxSegments`. */
export const GSO_MAX_SEGS = 65_535;

/** A link to make. Omitted options have the kernel's default. */
export interface NewLink {
  /** 1 … 15 bytes. */
  readonly name: string;
  /** The kind of link, with its options. */
  readonly kind: LinkKind;
  /** A chosen ifindex, so that one batch can make a link and refer to it. */
  readonly index?: number;
  /** MAC address. Set it here: changing it later removes the device's permanent neighbours. */
  readonly address?: MacText;
  /** The longest packet that it carries, without the Ethernet header. */
  readonly mtuBytes?: number;
  /** Ifindex of the bridge it becomes a port of. */
  readonly master?: number;
  /** Group number, with which many links can be deleted at once. */
  readonly group?: number;
  /** The kernel cuts a GSO burst with more segments into packets, before the link gets it. */
  readonly gsoMaxSegments?: number | undefined;
  /** Make the link in the namespace that this file descriptor of this process refers to. */
  readonly namespaceFd?: number;
  /** Set it up at once. */
  readonly up?: boolean;
}

/** Changes of a link; omitted options stay as they are. */
export interface LinkChanges {
  /** Set it up or down. */
  readonly up?: boolean;
  /** Whether it sends and answers ARP. */
  readonly arp?: boolean;
  /** MAC address. Changing it removes the device's permanent neighbours. */
  readonly address?: MacText;
  /** The longest packet that it carries, without the Ethernet header. */
  readonly mtuBytes?: number;
  /** Ifindex of a bridge; null takes the link out of its bridge. */
  readonly master?: number | null;
  /** Group number, with which many links can be deleted at once. */
  readonly group?: number;
  /** The kernel cuts a GSO burst with more segments into packets, before the link gets it. */
  readonly gsoMaxSegments?: number;
  /** At most 255 bytes; an empty one removes it. The kernel ignores the alias when a link is made. */
  readonly alias?: string;
  /**
   * Moves the link to this namespace. It loses its addresses, its routes and its bridge, and gets a
   * different ifindex if the old one is taken there.
   */
  readonly namespaceFd?: number;
  /** Options of a VXLAN device; VNI and port cannot change. The kernel refuses them in a request that also sets the MTU. */
  readonly vxlan?: VxlanChanges;
  /** Options of a bridge. */
  readonly bridge?: Omit<Bridge, "kind">;
}

/** Limits a dump of links. */
export interface LinkFilter {
  /** Only ports of this bridge. */
  readonly master?: number;
  /** Only this kind: `vxlan`, `bridge`, `veth`, … */
  readonly kind?: string;
}

/**
 * Makes a link; `EEXIST` when the name or ifindex is taken. (Without `NLM_F_EXCL` the kernel would answer 0
 * for a name that exists, even for a link of a different kind.)
 *
 * @throws {RangeError}
 */
export function createLink(link: NewLink): Request {
  checkLinkName(link.name);
  const writer = new AttributeWriter(encodeIfinfomsg({ index: link.index, up: link.up }));
  if (link.mtuBytes !== undefined) writer.u32(c.IFLA_MTU, link.mtuBytes);
  if (link.namespaceFd !== undefined) writer.u32(c.IFLA_NET_NS_FD, link.namespaceFd);
  if (link.address !== undefined) writer.mac(c.IFLA_ADDRESS, link.address);
  if (link.master !== undefined) writer.u32(c.IFLA_MASTER, link.master);
  if (link.group !== undefined) writer.u32(c.IFLA_GROUP, link.group);
  if (link.gsoMaxSegments !== undefined) writer.u32(c.IFLA_GSO_MAX_SEGS, link.gsoMaxSegments);
  writer.string(c.IFLA_IFNAME, link.name);
  writeLinkKind(writer, link.kind);
  return {
    describe: () => `create ${link.kind.kind} link ${link.name}`,
    type: c.RTM_NEWLINK,
    flags: NLM_F_REQUEST | NLM_F_ACK | NLM_F_EXCL | NLM_F_CREATE,
    payload: writer.finish(),
  };
}

/**
 * Changes a link that exists.
 *
 * @throws {RangeError}
 */
export function setLink(link: LinkRef, changes: LinkChanges): Request {
  const { up, arp } = changes;
  const writer = new AttributeWriter(encodeIfinfomsg({ index: indexOf(link), up, arp }));
  writeName(writer, link);
  if (changes.mtuBytes !== undefined) writer.u32(c.IFLA_MTU, changes.mtuBytes);
  if (changes.namespaceFd !== undefined) writer.u32(c.IFLA_NET_NS_FD, changes.namespaceFd);
  if (changes.address !== undefined) writer.mac(c.IFLA_ADDRESS, changes.address);
  if (changes.master !== undefined) writer.u32(c.IFLA_MASTER, changes.master ?? 0);
  if (changes.group !== undefined) writer.u32(c.IFLA_GROUP, changes.group);
  if (changes.gsoMaxSegments !== undefined) writer.u32(c.IFLA_GSO_MAX_SEGS, changes.gsoMaxSegments);
  if (changes.alias !== undefined) {
    const alias = encodeUtf8(changes.alias);
    checkRange("length of alias", alias.length, 0, 255);
    writer.bytes(c.IFLA_IFALIAS, alias);
  }
  if (changes.vxlan !== undefined) writeLinkKindChanges(writer, changes.vxlan);
  if (changes.bridge !== undefined) writeLinkKind(writer, { kind: "bridge", ...changes.bridge });
  return {
    describe: () => `change ${describeLink(link)}`,
    type: c.RTM_NEWLINK,
    flags: NLM_F_REQUEST | NLM_F_ACK,
    payload: writer.finish(),
  };
}

/**
 * Deletes a link, and the peer of a veth with it. The kernel takes 16 ms or more.
 *
 * @throws {RangeError}
 */
export function deleteLink(link: LinkRef): Request {
  const writer = new AttributeWriter(encodeIfinfomsg({ index: indexOf(link) }));
  writeName(writer, link);
  return {
    describe: () => `delete ${describeLink(link)}`,
    type: c.RTM_DELLINK,
    flags: NLM_F_REQUEST | NLM_F_ACK,
    payload: writer.finish(),
  };
}

/**
 * Deletes every link of a group. It takes little longer than deleting one: 50 links in 22 ms.
 *
 * @throws {RangeError} for group 0, which has every link without a group of its own
 */
export function deleteLinkGroup(group: number): Request {
  checkRange("link group", group, 1, 0xffffffff);
  return {
    describe: () => `delete links of group ${group}`,
    type: c.RTM_DELLINK,
    flags: NLM_F_REQUEST | NLM_F_ACK,
    payload: new AttributeWriter(encodeIfinfomsg({})).u32(c.IFLA_GROUP, group).finish(),
  };
}

/**
 * Asks for one link, with its statistics.
 *
 * @throws {RangeError}
 */
export function getLink(link: LinkRef): Query<Link> {
  const writer = new AttributeWriter(encodeIfinfomsg({ index: indexOf(link) }));
  writer.u32(c.IFLA_EXT_MASK, 0);
  writeName(writer, link);
  return {
    answer: "one",
    describe: () => `get ${describeLink(link)}`,
    type: c.RTM_GETLINK,
    flags: NLM_F_REQUEST,
    payload: writer.finish(),
    decode: decodeLink,
  };
}

/**
 * Asks for all links of the namespace, filtered in the kernel.
 *
 * It leaves out counters (`RTEXT_FILTER_SKIP_STATS`: older kernels only those of IPv6) and the virtual functions of
 * network cards (`RTEXT_FILTER_VF`): the message of a card with hundreds of them does not fit a datagram of a dump.
 */
export function dumpLinks(filter: LinkFilter = {}): Dump<Link> {
  const writer = new AttributeWriter(encodeIfinfomsg({}));
  writer.u32(c.IFLA_EXT_MASK, c.RTEXT_FILTER_SKIP_STATS);
  if (filter.master !== undefined) writer.u32(c.IFLA_MASTER, filter.master);
  const { kind } = filter;
  if (kind !== undefined) {
    writer.nest(c.IFLA_LINKINFO, () => writer.bareString(c.IFLA_INFO_KIND, kind));
  }
  return {
    answer: "many",
    describe: () => "dump links",
    type: c.RTM_GETLINK,
    flags: NLM_F_REQUEST | NLM_F_DUMP,
    payload: writer.finish(),
    decode: decodeLink,
  };
}

function indexOf(link: LinkRef): number | undefined {
  return typeof link === "number" ? link : undefined;
}

function writeName(writer: AttributeWriter, link: LinkRef): void {
  if (typeof link === "number") return;
  checkLinkName(link);
  writer.string(c.IFLA_IFNAME, link);
}

function describeLink(link: LinkRef): string {
  return typeof link === "number" ? `link with ifindex ${link}` : `link ${link}`;
}
