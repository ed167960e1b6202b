import { encodeUtf8, formatMac, IpAddress, parseMac } from "../../../base/mod.ts";
import { align4 } from "../align.ts";
import { checkRange } from "../attribute_writer.ts";
import { DecodeError } from "../errors.ts";

/** Type of a value, by the names that `nft` has for types. */
export type NftType =
  | "boolean"
  | "classid"
  | "ct_dir"
  | "ct_state"
  | "ct_status"
  | "ether_addr"
  | "ether_type"
  | "fib_addrtype"
  | "icmp_type"
  | "icmpv6_type"
  | "iface_index"
  | "ifname"
  | "inet_proto"
  | "inet_service"
  | "ipv4_addr"
  | "ipv6_addr"
  | "integer16"
  | "integer24"
  | "integer32"
  | "integer48"
  | "integer128"
  | "mark"
  | "tcp_flag";

/**
 * Interface names and MAC addresses are strings; all others that are not IP addresses are numbers. An `integer48` is written as
 * a MAC address, and an `integer128` as an IPv6 address.
 */
export type NftValue = number | string | IpAddress;

/**
 * A value of each type of a set's key, in their order: `["port1", "02:…:01", 10.64.0.1]`. In a map, the values of
 * its data follow those of its key.
 */
export type NftKey = readonly NftValue[];

/** `id` is the number that `nft` has for the type. The kernel stores it for `nft list` but does not use it. */
const TYPES: Readonly<Record<NftType, { readonly id: number; readonly bytes: number }>> = {
  boolean: { id: 39, bytes: 1 },
  classid: { id: 23, bytes: 4 },
  ct_dir: { id: 27, bytes: 1 },
  ct_state: { id: 26, bytes: 4 },
  ct_status: { id: 28, bytes: 4 },
  ether_addr: { id: 9, bytes: 6 },
  ether_type: { id: 10, bytes: 2 },
  fib_addrtype: { id: 38, bytes: 4 },
  icmp_type: { id: 14, bytes: 1 },
  icmpv6_type: { id: 29, bytes: 1 },
  iface_index: { id: 20, bytes: 4 },
  ifname: { id: 41, bytes: 16 },
  inet_proto: { id: 12, bytes: 1 },
  inet_service: { id: 13, bytes: 2 },
  ipv4_addr: { id: 7, bytes: 4 },
  ipv6_addr: { id: 8, bytes: 16 },
  // In `nft` these are the type `integer`, whose length a set has to state: see `NftSet.typeOf`.
  integer16: { id: 4, bytes: 2 },
  integer24: { id: 4, bytes: 3 },
  integer32: { id: 4, bytes: 4 },
  integer48: { id: 4, bytes: 6 },
  integer128: { id: 4, bytes: 16 },
  mark: { id: 19, bytes: 4 },
  tcp_flag: { id: 15, bytes: 1 },
};

/** Types that the kernel has in host byte order. */
const HOST_ORDER: readonly NftType[] = [
  "classid",
  "ct_state",
  "ct_status",
  "fib_addrtype",
  "iface_index",
  "mark",
];

/** Bits of each type in the id of a concatenated key, as `nft` builds it. */
const TYPE_BITS = 6;

/** Length of a value in a packet, in bytes. */
export function valueBytes(type: NftType): number {
  return TYPES[type].bytes;
}

/** Length of a key in bytes. In a key of several values, each value begins at a multiple of 4 bytes. */
export function keyBytes(types: readonly NftType[]): number {
  const [first] = types;
  if (first !== undefined && types.length === 1) return valueBytes(first);
  return types.reduce((bytes, type) => bytes + align4(valueBytes(type)), 0);
}

/** Whether `nft` has values of this type in host byte order. It counts names among them. */
export function isInHostOrder(type: NftType): boolean {
  return type === "ifname" || HOST_ORDER.includes(type);
}

/** The id of a key's types, for `nft list`. */
export function keyTypeId(types: readonly NftType[]): number {
  return types.reduce((id, type) => id << TYPE_BITS | TYPES[type].id, 0);
}

/**
 * A value as it is in a packet.
 *
 * @throws {RangeError} when it does not fit its type
 * @throws {TypeError} when it is of a different kind
 */
export function encodeValue(type: NftType, value: NftValue): Uint8Array {
  const { bytes } = TYPES[type];
  if (typeof value === "number") {
    if (HOST_ORDER.includes(type)) {
      checkRange(type, value, 0, 0xffffffff);
      return new Uint8Array(Uint32Array.of(value).buffer);
    }
    if (bytes <= 3 || type === "integer32") {
      checkRange(type, value, 0, 2 ** (8 * bytes) - 1);
      // No `subarray`: it would move each small array out of V8's heap.
      const encoded = new Uint8Array(bytes);
      for (let at = 0; at < bytes; at++) encoded[at] = value >>> 8 * (bytes - 1 - at);
      return encoded;
    }
  } else if (value instanceof IpAddress) {
    const address = value.toBytes();
    if (type === (value.family === 4 ? "ipv4_addr" : "ipv6_addr")) return address;
    if (type === "integer128" && value.family === 6) return address;
  } else if (type === "ether_addr" || type === "integer48") {
    return parseMac(value);
  } else if (type === "ifname") {
    const name = encodeUtf8(value);
    // The last byte is the closing zero.
    checkRange("length of an interface's name", name.length, 1, bytes - 1);
    const padded = new Uint8Array(bytes);
    padded.set(name);
    return padded;
  }
  throw new TypeError(`Cannot encode ${type}: ${value} is none`);
}

/** Encodes a key. @throws {RangeError} @throws {TypeError} */
export function encodeKey(types: readonly NftType[], key: NftKey): Uint8Array {
  if (key.length !== types.length) {
    throw new TypeError(`Cannot encode key: ${key.length} values for ${types.length} types`);
  }
  const bytes = new Uint8Array(keyBytes(types));
  let offset = 0;
  types.forEach((type, place) => {
    bytes.set(encodeValue(type, key[place] ?? ""), offset);
    offset += align4(valueBytes(type));
  });
  return bytes;
}

/** Decodes a key. @throws {DecodeError} when its length is not that of the types */
export function decodeKey(types: readonly NftType[], bytes: Uint8Array): NftKey {
  if (bytes.length !== keyBytes(types)) {
    throw new DecodeError(`A key of ${types.join(" . ")} has ${bytes.length} bytes`);
  }
  let offset = 0;
  return types.map((type) => {
    const value = bytes.subarray(offset, offset + valueBytes(type));
    offset += align4(valueBytes(type));
    return decodeValue(type, value);
  });
}

function decodeValue(type: NftType, bytes: Uint8Array): NftValue {
  if (HOST_ORDER.includes(type)) return new Uint32Array(bytes.slice().buffer)[0] ?? 0;
  switch (type) {
    case "ipv4_addr":
    case "ipv6_addr":
    case "integer128":
      return IpAddress.fromBytes(bytes);
    case "ether_addr":
    case "integer48":
      return formatMac(bytes);
    case "ifname": {
      const end = bytes.indexOf(0);
      return new TextDecoder().decode(end < 0 ? bytes : bytes.subarray(0, end));
    }
    default:
      return bytes.reduce((number, byte) => number * 256 + byte, 0);
  }
}
