import { type Cidr, IpAddress } from "../../../base/mod.ts";
import type { AttributeWriter } from "../attribute_writer.ts";
import * as c from "./constants.ts";
import { writeBitwise, writeConstant, writeExpression } from "./expression.ts";
import { type NftField, registerAt, writeLoad } from "./field.ts";
import { writeLookup } from "./lookup.ts";
import type { NftSetId } from "./set.ts";
import { encodeValue, valueBytes } from "./value.ts";

/** What an address of a connection is translated to. */
export type NftNatTarget =
  /** This address, and this port. Without a port, that of the connection stays if it is free. */
  | { readonly address: IpAddress; readonly port?: number }
  /**
   * What a map has for these fields: an address, or an address and a port. A packet whose fields the map lacks is not
   * translated, and the rule ends for it.
   */
  | { readonly fields: readonly NftField[]; readonly map: NftSetId }
  /** The address of this prefix that has the same last bits as this field. */
  | { readonly prefix: Cidr; readonly lastBitsOf: NftField };

/**
 * Translates a connection.
 *
 * @param type `NFT_NAT_…`
 * @throws {TypeError} when the data of the map are of other types
 */
export function writeNat(writer: AttributeWriter, type: number, target: NftNatTarget): void {
  const { family, portRegister } = "map" in target
    ? writeMapped(writer, target)
    : "prefix" in target
    ? writeIntoPrefix(writer, target)
    : writeConstants(writer, target);
  writeExpression(writer, "nat", () => {
    writer.u32be(c.NFTA_NAT_TYPE, type).u32be(c.NFTA_NAT_FAMILY, family)
      .u32be(c.NFTA_NAT_REG_ADDR_MIN, c.NFT_REG_1);
    if (portRegister !== null) writer.u32be(c.NFTA_NAT_REG_PROTO_MIN, portRegister);
  });
}

/** The address is in the first register. */
interface Written {
  /** `NFPROTO_…` of the address. */
  readonly family: number;
  readonly portRegister: number | null;
}

function writeConstants(
  writer: AttributeWriter,
  { address, port }: Extract<NftNatTarget, { address: IpAddress }>,
): Written {
  writeConstant(writer, c.NFT_REG_1, address.toBytes());
  const portRegister = port === undefined ? null : c.NFT_REG_1 + 1;
  if (port !== undefined) {
    writeConstant(writer, c.NFT_REG_1 + 1, encodeValue("inet_service", port));
  }
  return { family: address.family === 4 ? c.NFPROTO_IPV4 : c.NFPROTO_IPV6, portRegister };
}

/** `ip daddr & 0.0.0.255 | 192.168.1.0`. Unlike `prefix to`, it needs no flag of the expression `nat`. */
function writeIntoPrefix(
  writer: AttributeWriter,
  { prefix: { family, address, size }, lastBitsOf }: Extract<NftNatTarget, { prefix: Cidr }>,
): Written {
  writeLoad(writer, lastBitsOf, c.NFT_REG_1);
  writeBitwise(writer, c.NFT_REG_1, new IpAddress(family, size - 1n).toBytes(), address.toBytes());
  return { family: family === 4 ? c.NFPROTO_IPV4 : c.NFPROTO_IPV6, portRegister: null };
}

function writeMapped(
  writer: AttributeWriter,
  { fields, map }: Extract<NftNatTarget, { map: NftSetId }>,
): Written {
  const [address, port, ...others] = map.data ?? [];
  const isAddress = address === "ipv4_addr" || address === "ipv6_addr";
  const isPort = port === undefined || port === "inet_service";
  if (!isAddress || !isPort || others.length > 0) {
    throw new TypeError(
      `Cannot encode translation: the data of ${map.name} are no address and port`,
    );
  }
  writeLookup(writer, fields, map.name, c.NFT_REG_1);
  return {
    family: address === "ipv4_addr" ? c.NFPROTO_IPV4 : c.NFPROTO_IPV6,
    portRegister: port === undefined ? null : registerAt(valueBytes(address)),
  };
}
