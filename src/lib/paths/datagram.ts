/**
 * The datagrams by which hosts find paths. All numbers are big endian.
 *
 * | bytes | field                                                                       |
 * |-------|-----------------------------------------------------------------------------|
 * | 4     | {@linkcode DATAGRAM_MAGIC}                                                  |
 * | 1     | kind: 1 ping, 2 pong, 3 forward, 4 forwarded                                |
 * | 1     | flags; unknown ones are ignored. 128: the address below is IPv6             |
 * |       | 16 to 64, in a pong: the tally of received packets                          |
 * | 2 × 2 | node indexes of the sender and the receiver                                 |
 * | 2     | ping, pong: the relay, or again the receiver; forward: the final receiver   |
 * | 8     | counter                                                                     |
 * | 8     | pong only: the counter of the ping                                          |
 * | 6, 18 | pong, forwarded: IP address and port from which the datagram before came    |
 * | …     | forward, forwarded: a whole ping or pong of the two ends                    |
 * | 16    | HMAC-SHA256 of all before it, cut short                                     |
 *
 * @module
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import {
  type Bytes,
  Cidr,
  hostOf,
  IpAddress,
  type IpFamily,
  type SecretBytes,
  socketAddress,
} from "../../base/mod.ts";

/** The first four bytes. They lack VXLAN's flag for a valid VNI, so the carrier drops the datagram without an answer. */
export const DATAGRAM_MAGIC = 0x00616701;

/** An IP address in its canonical text, and a UDP port: `192.0.2.1:19998`, `[2001:db8::1]:19998`. */
export type UdpPlace = string;

/** The bits of `flags`. */
export const Flag = {
  /** Direct ping: the sender keeps this path open, so the receiver should use it, too. */
  follow: 1,
  /** Relayed ping: the receiver should ping the sender directly. That opens its NAT. */
  call: 2,
  /** Relayed ping: the sender has lost a path, so the receiver should test its own. */
  check: 4,
  /** Direct pong: the sender does not follow yet, and wants a further ping. */
  again: 8,
} as const;

/** Maximum tally in a pong. 0: its sender has no fresh reading, or is of release 0.2.0. */
export const MAX_TALLY = 7;
const TALLY_SHIFT = 4;

/** The bits of a pong's flags that have this tally. */
export function encodeTally(tally: number): number {
  return tally << TALLY_SHIFT;
}

/** The tally in a pong's flags. */
export function decodeTally(flags: number): number {
  return flags >> TALLY_SHIFT & MAX_TALLY;
}

/** What a datagram says. `via` is the index of the relay; null: it goes directly. */
export type PathMessage =
  | { readonly kind: "ping"; readonly flags: number; readonly via: number | null }
  | {
    readonly kind: "pong";
    readonly flags: number;
    readonly via: number | null;
    readonly echo: number;
    readonly seen: UdpPlace;
  }
  | { readonly kind: "forward"; readonly target: number; readonly inner: Uint8Array }
  | { readonly kind: "forwarded"; readonly seen: UdpPlace; readonly inner: Uint8Array };

/** A message with its envelope. */
export interface PathDatagram {
  /** Node index. */
  readonly sender: number;
  /** Node index. */
  readonly receiver: number;
  /** Higher than that of each earlier datagram of this sender with this key. */
  readonly counter: number;
  /** What it says. */
  readonly message: PathMessage;
}

const KINDS = ["ping", "pong", "forward", "forwarded"] as const;
const HEAD_BYTES = 20;
const ECHO_BYTES = 8;
const PLACE_BYTES = { 4: 6, 6: 18 };
const TAG_BYTES = 16;
const PING_BYTES = HEAD_BYTES + TAG_BYTES;
/** The lengths of a ping, and of a pong with a place of each family. */
const INNER_BYTES = [0, ECHO_BYTES + PLACE_BYTES[4], ECHO_BYTES + PLACE_BYTES[6]].map((more) =>
  PING_BYTES + more
);
/** Where the place is, in the kinds that have one. */
const PLACE_AT = {
  ping: null,
  pong: HEAD_BYTES + ECHO_BYTES,
  forward: null,
  forwarded: HEAD_BYTES,
};
/** The bit of the flags that belongs to the encoding. */
const SEEN_IPV6 = 128;

/** This host, its links and groups. `::/80` has the loopback address, and the IPv4 addresses in the form of IPv6. */
const NOT_REMOTE = ["0.0.0.0/8", "127.0.0.0/8", "224.0.0.0/3", "::/80", "fe80::/10", "ff00::/8"]
  .map((prefix) => Cidr.parse(prefix));

/** Encodes and authenticates a datagram. */
export function encodeDatagram(datagram: PathDatagram, key: SecretBytes): Bytes {
  const { sender, receiver, counter, message } = datagram;
  const place = "seen" in message ? encodePlace(message.seen) : new Uint8Array();
  const placeAt = PLACE_AT[message.kind] ?? HEAD_BYTES;
  const innerAt = placeAt + place.length;
  const tagAt = innerAt + ("inner" in message ? message.inner.length : 0);
  const bytes = new Uint8Array(tagAt + TAG_BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, DATAGRAM_MAGIC);
  view.setUint8(4, KINDS.indexOf(message.kind) + 1);
  const flags = "flags" in message ? message.flags : 0;
  view.setUint8(5, flags | (place.length === PLACE_BYTES[6] ? SEEN_IPV6 : 0));
  view.setUint16(6, sender);
  view.setUint16(8, receiver);
  const third = "via" in message ? message.via : "target" in message ? message.target : null;
  view.setUint16(10, third ?? receiver);
  view.setBigUint64(12, BigInt(counter));
  if ("echo" in message) view.setBigUint64(HEAD_BYTES, BigInt(message.echo));
  bytes.set(place, placeAt);
  if ("inner" in message) bytes.set(message.inner, innerAt);
  bytes.set(tagOf(bytes.subarray(0, tagAt), key), tagAt);
  return bytes;
}

/** Null unless the bytes have the form of a datagram. Believe nothing of it before {@linkcode isAuthentic}. */
export function decodeDatagram(bytes: Uint8Array): PathDatagram | null {
  if (bytes.length < PING_BYTES) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const kind = KINDS[view.getUint8(4) - 1];
  if (view.getUint32(0) !== DATAGRAM_MAGIC || kind === undefined) return null;
  const placeAt = PLACE_AT[kind];
  const placeBytes = PLACE_BYTES[view.getUint8(5) & SEEN_IPV6 ? 6 : 4];
  const innerAt = placeAt === null ? HEAD_BYTES : placeAt + placeBytes;
  const innerBytes = bytes.length - TAG_BYTES - innerAt;
  const lengths = kind === "ping" || kind === "pong" ? [0] : INNER_BYTES;
  const counter = Number(view.getBigUint64(12));
  if (!lengths.includes(innerBytes) || !Number.isSafeInteger(counter)) return null;
  const flags = view.getUint8(5) & ~SEEN_IPV6;
  const [receiver, third] = [view.getUint16(8), view.getUint16(10)];
  const via = third === receiver ? null : third;
  const inner = bytes.subarray(innerAt, innerAt + innerBytes);
  const seen = (): UdpPlace => {
    const address = IpAddress.fromBytes(bytes.subarray(innerAt - placeBytes, innerAt - 2));
    return socketAddress(`${address}`, view.getUint16(innerAt - 2)).address;
  };
  const message: PathMessage = kind === "ping"
    ? { kind, flags, via }
    : kind === "pong"
    ? { kind, flags, via, echo: Number(view.getBigUint64(HEAD_BYTES)), seen: seen() }
    : kind === "forward"
    ? { kind, target: third, inner }
    : { kind, seen: seen(), inner };
  return { sender: view.getUint16(6), receiver, counter, message };
}

/** Whether bytes that {@linkcode decodeDatagram} takes were made with this key. */
export function isAuthentic(bytes: Uint8Array, key: SecretBytes): boolean {
  const tagAt = bytes.length - TAG_BYTES;
  return timingSafeEqual(tagOf(bytes.subarray(0, tagAt), key), bytes.subarray(tagAt));
}

/** The family of a place's address. */
export function familyOfPlace(place: UdpPlace): IpFamily {
  return place.startsWith("[") ? 6 : 4;
}

/** Whether a different host can be there. A relay that lies must not aim pings at this host's own services. */
export function isRemote(place: UdpPlace): boolean {
  const address = IpAddress.parse(hostOf(place));
  return !place.endsWith(":0") && !NOT_REMOTE.some((prefix) => prefix.contains(address));
}

function encodePlace(place: UdpPlace): Uint8Array {
  const port = Number(place.slice(place.lastIndexOf(":") + 1));
  return Uint8Array.of(...IpAddress.parse(hostOf(place)).toBytes(), port >> 8, port & 255);
}

function tagOf(body: Uint8Array, key: SecretBytes): Uint8Array {
  return createHmac("sha256", key.reveal()).update(body).digest().subarray(0, TAG_BYTES);
}
