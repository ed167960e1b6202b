/**
 * Packets on a TCP connection between a host and a relay. Each record has a kind of one byte, a length of two, and its body.
 * Numbers are big endian.
 *
 * | kind | body                                                                                        |
 * |------|---------------------------------------------------------------------------------------------|
 * | 1    | a frame of the carrier: Ethernet, IPv4 and ESP                                              |
 * | 2    | a datagram of `datagram.ts`                                                                 |
 * | 3    | four bytes: the cost of the records that were handed on since the last record of this kind  |
 *
 * @module
 */
import { type Bytes, concatBytes } from "../../base/mod.ts";
import { MAX_WINDOW_BYTES, SendWindow } from "./send_window.ts";

/** The name of this protocol in HTTP's `Upgrade` header. */
export const PACKET_PROTOCOL = "agent-carrier/1";

/** What a packet on the stream is. */
export type PacketKind = "frame" | "datagram";

/** A packet that has come on a stream. */
export interface StreamedPacket {
  /** What it is. */
  readonly kind: PacketKind;
  /** All of it. */
  readonly bytes: Uint8Array;
}

const KINDS = { frame: 1, datagram: 2, acknowledgement: 3 } as const;
const HEAD_BYTES = 3;
const ACKNOWLEDGEMENT_BYTES = 4;
const MAX_BODY_BYTES = 0xffff;
/** What a record costs beside its body. So a window does not hold countless empty ones. */
const RECORD_COST_BYTES = 64;
/** Room beyond the window. Datagrams have some: a full stream must not look dead. */
const RESERVE_BYTES = { frame: 0, datagram: 16 << 10 } as const;
/** How long the other end may send nothing. It pings at least three times as often. */
const SILENCE_MS = 70_000;

/** One end of such a connection. It keeps no queue for sending: what does not fit into the window is dropped. */
export class PacketStream {
  readonly #write: (bytes: Bytes) => void;
  readonly #window = new SendWindow();
  /** The beginning of a record whose end has not come yet. */
  #rest: Uint8Array = new Uint8Array();
  readonly #waiting: StreamedPacket[] = [];
  #waitingBytes = 0;
  #heardAtMs: number;

  /** `write` gets what has to go to the other end. */
  constructor(write: (bytes: Bytes) => void, nowMs: number) {
    this.#write = write;
    this.#heardAtMs = nowMs;
  }

  /** Whether {@linkcode PacketStream.handOn} has packets. */
  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  /** Writes those of the packets that fit, all at once. It keeps no reference to them. */
  send(kind: PacketKind, packets: readonly Uint8Array[], nowMs: number): void {
    const fitting = packets.filter((packet) =>
      packet.length <= MAX_BODY_BYTES &&
      this.#window.take(costOf(packet), RESERVE_BYTES[kind], nowMs)
    );
    if (fitting.length > 0) this.#write(encodeRecords(KINDS[kind], fitting));
  }

  /** Takes over bytes of the connection. @returns false if the other end breaks the protocol: close the connection then */
  receive(bytes: Uint8Array, nowMs: number): boolean {
    this.#heardAtMs = nowMs;
    const all = this.#rest.length === 0 ? bytes : concatBytes(this.#rest, bytes);
    const view = new DataView(all.buffer, all.byteOffset, all.length);
    let at = 0;
    while (at + HEAD_BYTES <= all.length) {
      const end = at + HEAD_BYTES + view.getUint16(at + 1);
      if (end > all.length) break;
      if (!this.#take(view.getUint8(at), all.subarray(at + HEAD_BYTES, end), nowMs)) return false;
      at = end;
    }
    this.#rest = all.subarray(at);
    return true;
  }

  /** Gives at most so many of the received packets, and lets the other end send as much again. */
  handOn(count: number): readonly StreamedPacket[] {
    const packets = this.#waiting.splice(0, count);
    if (packets.length === 0) return packets;
    const costBytes = packets.reduce((sum, { bytes }) => sum + costOf(bytes), 0);
    this.#waitingBytes -= costBytes;
    const body = new Uint8Array(ACKNOWLEDGEMENT_BYTES);
    new DataView(body.buffer).setUint32(0, costBytes);
    this.#write(encodeRecords(KINDS.acknowledgement, [body]));
    return packets;
  }

  /** Whether to give the connection up. */
  isDead(nowMs: number): boolean {
    return this.#window.isStalled(nowMs, this.#heardAtMs) || nowMs - this.#heardAtMs > SILENCE_MS;
  }

  #take(kind: number, bytes: Uint8Array, nowMs: number): boolean {
    if (kind === KINDS.acknowledgement) {
      return bytes.length === ACKNOWLEDGEMENT_BYTES &&
        this.#window.acknowledge(new DataView(bytes.buffer, bytes.byteOffset).getUint32(0), nowMs);
    }
    if (kind !== KINDS.frame && kind !== KINDS.datagram) return false;
    this.#waiting.push({ kind: kind === KINDS.frame ? "frame" : "datagram", bytes });
    this.#waitingBytes += costOf(bytes);
    return this.#waitingBytes <= MAX_WINDOW_BYTES + RESERVE_BYTES.datagram;
  }
}

function costOf({ length }: Uint8Array): number {
  return length + RECORD_COST_BYTES;
}

function encodeRecords(kind: number, bodies: readonly Uint8Array[]): Bytes {
  const bytes = new Uint8Array(bodies.reduce((sum, { length }) => sum + HEAD_BYTES + length, 0));
  const view = new DataView(bytes.buffer);
  let at = 0;
  for (const body of bodies) {
    view.setUint8(at, kind);
    view.setUint16(at + 1, body.length);
    bytes.set(body, at + HEAD_BYTES);
    at += HEAD_BYTES + body.length;
  }
  return bytes;
}
