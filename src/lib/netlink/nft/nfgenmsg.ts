import { headView } from "../attribute_reader.ts";
import type { Message } from "../message.ts";
import * as c from "./constants.ts";

/**
 * Packets that a table sees: `inet` those of IPv4 and IPv6, `bridge` the frames that a bridge forwards, `netdev` the
 * frames of single interfaces.
 */
export type NftFamily = "arp" | "bridge" | "inet" | "ip" | "ip6" | "netdev";

/** Identifies a table. */
export interface NftTableId {
  /** Tables of different families may have the same name. */
  readonly family: NftFamily;
  /** Its name in the family. */
  readonly name: string;
}

/**
 * `struct nfgenmsg`:
 *
 * | offset | bytes | field                                                  |
 * |--------|-------|--------------------------------------------------------|
 * | 0      | 1     | family                                                 |
 * | 1      | 1     | version, 0                                             |
 * | 2      | 2     | resource, in network order: of a batch the subsystem   |
 */
export const NFGENMSG_BYTES = 4;

const FAMILIES: Readonly<Record<NftFamily, number>> = {
  arp: c.NFPROTO_ARP,
  inet: c.NFPROTO_INET,
  ip: c.NFPROTO_IPV4,
  bridge: c.NFPROTO_BRIDGE,
  ip6: c.NFPROTO_IPV6,
  netdev: c.NFPROTO_NETDEV,
};

/** Encodes the struct. */
export function encodeNfgenmsg(family: NftFamily): Uint8Array {
  return Uint8Array.of(FAMILIES[family], 0, 0, 0);
}

/** The family of a message; null for an unknown family. @throws {DecodeError} */
export function decodeFamily({ payload }: Message): NftFamily | null {
  const family = headView(payload, NFGENMSG_BYTES, "nfgenmsg").getUint8(0);
  const known: readonly NftFamily[] = ["inet", "ip", "bridge", "ip6", "netdev", "arp"];
  return known.find((name) => FAMILIES[name] === family) ?? null;
}

/** For errors: `table inet agent`. */
export function describeTable({ family, name }: NftTableId): string {
  return `table ${family} ${name}`;
}
