import { SecretBytes } from "../../base/mod.ts";
import { AttributeReader, type Filling, type Message } from "../netlink/mod.ts";
import * as c from "./constants.ts";

/** A WireGuard link as the kernel reports it, without its private key. */
export interface WireGuardState {
  /** Null until the link has a private key. */
  readonly publicKey: string | null;
  /** The UDP port; 0 if none is set. */
  readonly port: number;
  /** Oldest first. */
  readonly peers: readonly WireGuardPeer[];
}

/** A peer as the kernel reports it. */
export interface WireGuardPeer {
  /** Identifies the peer. */
  readonly publicKey: string;
  /** Absent if it has none. */
  readonly presharedKey?: SecretBytes;
  /** The prefixes that it may send from, such as `10.63.1.1/32`. */
  readonly allowed: readonly string[];
  /** In ms since 1970, to the second; null if there was none. */
  readonly lastHandshakeMs: number | null;
  /** Bytes from the peer. */
  readonly receivedBytes: number;
  /** Bytes to the peer. */
  readonly sentBytes: number;
}

/** Joins the messages of a dump. A peer that did not fit continues in the next one, with only its key and prefixes. */
export function joinWireGuardDump(parts: readonly WireGuardState[]): WireGuardState {
  const peers = new Map<string, WireGuardPeer>();
  for (const peer of parts.flatMap((part) => part.peers)) {
    const begun = peers.get(peer.publicKey);
    peers.set(
      peer.publicKey,
      begun ? { ...begun, allowed: [...begun.allowed, ...peer.allowed] } : peer,
    );
  }
  return { publicKey: null, port: 0, ...parts[0], peers: [...peers.values()] };
}

/** Decodes one message of a dump. @throws {DecodeError} */
export function decodeState({ payload }: Message): WireGuardState {
  const state: Filling<WireGuardState> = { publicKey: null, port: 0, peers: [] };
  const reader = new AttributeReader(payload, c.GENL_HDRLEN);
  while (reader.next()) {
    if (reader.type === c.WGDEVICE_A_PUBLIC_KEY) state.publicKey = reader.bytes().toBase64();
    else if (reader.type === c.WGDEVICE_A_LISTEN_PORT) state.port = reader.u16();
    else if (reader.type === c.WGDEVICE_A_PEERS) state.peers = readList(reader.nest(), readPeer);
  }
  return state;
}

function readPeer(reader: AttributeReader): WireGuardPeer {
  const peer: Filling<WireGuardPeer> = {
    publicKey: "",
    allowed: [],
    lastHandshakeMs: null,
    receivedBytes: 0,
    sentBytes: 0,
  };
  while (reader.next()) {
    const { type } = reader;
    if (type === c.WGPEER_A_PUBLIC_KEY) peer.publicKey = reader.bytes().toBase64();
    else if (type === c.WGPEER_A_ALLOWEDIPS) peer.allowed = readList(reader.nest(), readPrefix);
    else if (type === c.WGPEER_A_RX_BYTES) peer.receivedBytes = Number(reader.u64());
    else if (type === c.WGPEER_A_TX_BYTES) peer.sentBytes = Number(reader.u64());
    else if (type === c.WGPEER_A_LAST_HANDSHAKE_TIME) {
      // `struct __kernel_timespec` begins with the seconds.
      peer.lastHandshakeMs = Number(reader.u64()) * 1000 || null;
    } else if (type === c.WGPEER_A_PRESHARED_KEY) {
      // The kernel reports a missing key as all zeros.
      const key = reader.bytes();
      if (key.some((byte) => byte !== 0)) peer.presharedKey = new SecretBytes(key);
    }
  }
  return peer;
}

function readPrefix(reader: AttributeReader): string {
  let [address, length] = ["", 0];
  while (reader.next()) {
    if (reader.type === c.WGALLOWEDIP_A_IPADDR) address = `${reader.ip()}`;
    else if (reader.type === c.WGALLOWEDIP_A_CIDR_MASK) length = reader.u8();
  }
  return `${address}/${length}`;
}

function readList<Item>(list: AttributeReader, read: (item: AttributeReader) => Item): Item[] {
  const items: Item[] = [];
  while (list.next()) items.push(read(list.nest()));
  return items;
}
