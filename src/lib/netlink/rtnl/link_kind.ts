import type { MacText } from "../../../base/mod.ts";
import type { AttributeReader } from "../attribute_reader.ts";
import type { AttributeWriter } from "../attribute_writer.ts";
import { type Bridge, type BridgeInfo, readBridge, writeBridge } from "./bridge.ts";
import { checkLinkName } from "./check.ts";
import * as c from "./constants.ts";
import { encodeIfinfomsg } from "./ifinfomsg.ts";
import {
  readVxlan,
  type Vxlan,
  type VxlanChanges,
  type VxlanInfo,
  writeVxlan,
  writeVxlanChanges,
} from "./vxlan.ts";

/** What kind of link to make, with the options of that kind. */
export type LinkKind = Veth | Bridge | Vxlan | { readonly kind: "wireguard" };

/** A pair of links: packets that enter one end leave the other. */
export interface Veth {
  /** The kernel's name of the kind. */
  readonly kind: "veth";
  /** The other end. */
  readonly peer: VethPeer;
}

/**
 * The other end of a {@linkcode Veth}, in a different namespace if `namespaceFd` is set. The same message
 * cannot set it up: the kernel would open it before it has its partner (`ENOTCONN`).
 */
export interface VethPeer {
  /** 1 … 15 bytes. */
  readonly name: string;
  /** A chosen ifindex, so that one batch can make a link and refer to it. */
  readonly index?: number;
  /** File descriptor of its namespace, in this process. By default the peer is in the socket's namespace. */
  readonly namespaceFd?: number;
  /** MAC address; by default the kernel makes a random one. */
  readonly address?: MacText;
  /** By default the MTU of the first end. */
  readonly mtuBytes?: number;
}

/** A link's kind, with its options, as the kernel describes it. */
export type LinkInfo = VethInfo | BridgeInfo | VxlanInfo | OtherInfo;

/** An end of a pair. `linkIndex` of the link is its peer, in the namespace `linkNamespaceId`. */
export interface VethInfo {
  /** The kernel's name of the kind. */
  readonly kind: "veth";
}

/** A kind that is not decoded. */
export interface OtherInfo {
  /** Tells it from the kinds that are decoded. */
  readonly kind: "other";
  /** The kernel's name of the kind: `dummy`, `wireguard`, … */
  readonly name: string;
}

/** Writes `IFLA_LINKINFO`. */
export function writeLinkKind(writer: AttributeWriter, kind: LinkKind): void {
  writer.nest(c.IFLA_LINKINFO, () => {
    writer.bareString(c.IFLA_INFO_KIND, kind.kind);
    if (!hasData(kind)) return;
    writer.nest(c.IFLA_INFO_DATA, () => {
      switch (kind.kind) {
        case "veth":
          return writeVeth(writer, kind);
        case "bridge":
          return writeBridge(writer, kind);
        case "vxlan":
          return writeVxlan(writer, kind);
      }
    });
  });
}

/** Writes `IFLA_LINKINFO` for a VXLAN device that exists. */
export function writeLinkKindChanges(writer: AttributeWriter, changes: VxlanChanges): void {
  writer.nest(c.IFLA_LINKINFO, () => {
    writer.bareString(c.IFLA_INFO_KIND, "vxlan");
    writer.nest(c.IFLA_INFO_DATA, () => writeVxlanChanges(writer, changes));
  });
}

/** An empty nest is left out, as iproute2 does. */
function hasData(kind: LinkKind): boolean {
  return Object.keys(kind).length > 1;
}

function writeVeth(writer: AttributeWriter, { peer }: Veth): void {
  checkLinkName(peer.name);
  writer.nest(c.VETH_INFO_PEER, () => {
    writer.raw(encodeIfinfomsg({ index: peer.index }));
    if (peer.mtuBytes !== undefined) writer.u32(c.IFLA_MTU, peer.mtuBytes);
    if (peer.namespaceFd !== undefined) writer.u32(c.IFLA_NET_NS_FD, peer.namespaceFd);
    if (peer.address !== undefined) writer.mac(c.IFLA_ADDRESS, peer.address);
    writer.string(c.IFLA_IFNAME, peer.name);
  });
}

/**
 * Decodes `IFLA_INFO_DATA`; attributes of newer kernels are skipped.
 *
 * @param data null when the kernel sent none
 * @throws {DecodeError}
 */
export function readLinkInfo(name: string, data: AttributeReader | null): LinkInfo {
  switch (name) {
    case "veth":
      return { kind: "veth" };
    case "bridge":
      return readBridge(data);
    case "vxlan":
      return readVxlan(data);
    default:
      return { kind: "other", name };
  }
}
