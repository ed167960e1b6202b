import type { Bytes } from "../../../base/mod.ts";
import { MSG_DONTWAIT } from "../constants.ts";
import { addressOf, libc, pinnedBytes } from "../libc.ts";
import {
  HEADER_BYTES,
  IOVEC,
  IOVEC_BYTES,
  IOVEC_COUNT,
  IOVEC_LENGTH,
  NAMELEN,
  RECEIVED,
} from "./mmsghdr.ts";

/** Maximum number of datagrams per system call. */
export const BATCH_DATAGRAMS = 32;
/** struct sockaddr_in: u16 family, u16be port, 4 bytes address, 8 bytes padding. */
export const SOCKADDR_IN_BYTES = 16;

/** Longer than any datagram. Pages that are never written take no memory. */
const SLOT_BYTES = 1 << 16;

const NO_HEAD = new Uint8Array();

const IOVECS = BATCH_DATAGRAMS * HEADER_BYTES;
const PEERS = IOVECS + BATCH_DATAGRAMS * IOVEC_BYTES;
const SLOTS = PEERS + BATCH_DATAGRAMS * SOCKADDR_IN_BYTES;

/** The memory of `recvmmsg(2)` or `sendmmsg(2)` for IPv4 datagrams. One batch serves one of the two. */
export class DatagramBatch {
  /** All in one buffer: memory that only a raw address refers to would be garbage collected. */
  readonly #memory = pinnedBytes(SLOTS + BATCH_DATAGRAMS * SLOT_BYTES);
  readonly #view = new DataView(this.#memory.buffer);
  #queued = 0;

  /** @param peers `none`: the socket is connected, or its senders do not matter */
  constructor(peers: "each" | "none" = "each") {
    const base = addressOf(this.#memory);
    const point = (at: number, to: number) => this.#view.setBigUint64(at, base + BigInt(to), true);
    for (let slot = 0; slot < BATCH_DATAGRAMS; slot++) {
      const [header, iovec] = [slot * HEADER_BYTES, IOVECS + slot * IOVEC_BYTES];
      if (peers === "each") {
        point(header, PEERS + slot * SOCKADDR_IN_BYTES);
        this.#view.setUint32(header + NAMELEN, SOCKADDR_IN_BYTES, true);
      }
      point(header + IOVEC, iovec);
      this.#view.setUint32(header + IOVEC_COUNT, 1, true);
      point(iovec, SLOTS + slot * SLOT_BYTES);
      this.#view.setUint32(iovec + IOVEC_LENGTH, SLOT_BYTES, true);
    }
  }

  /** Replaces the content with datagrams that are queued on a socket, and returns their number; −1 with an errno. */
  receive(fd: number): number {
    return libc.recvmmsg(fd, this.#memory, BATCH_DATAGRAMS, MSG_DONTWAIT, null);
  }

  /** A copy of a received datagram. */
  datagram(slot: number): Bytes {
    return this.peek(slot).slice();
  }

  /** A received datagram, which the next {@linkcode receive} overwrites. */
  peek(slot: number): Bytes {
    const start = SLOTS + slot * SLOT_BYTES;
    return this.#memory.subarray(
      start,
      start + this.#view.getUint32(slot * HEADER_BYTES + RECEIVED, true),
    );
  }

  /** The sender of a received datagram: its IPv4 address as a number, and its port. */
  sender(slot: number): { readonly ip: number; readonly port: number } {
    const peer = PEERS + slot * SOCKADDR_IN_BYTES;
    return { ip: this.#view.getInt32(peer + 4), port: this.#view.getUint16(peer + 2) };
  }

  /** Queues a reply to a datagram of a received batch, and sends a full batch. Flush before a different socket uses it. */
  queue(fd: number, datagram: Uint8Array, received: DatagramBatch, place: number): void {
    const [from, to] = [
      PEERS + place * SOCKADDR_IN_BYTES,
      PEERS + this.#queued * SOCKADDR_IN_BYTES,
    ];
    // Family and port, then the address.
    this.#view.setInt32(to, received.#view.getInt32(from));
    this.#view.setInt32(to + 4, received.#view.getInt32(from + 4));
    this.queueParts(fd, NO_HEAD, datagram);
  }

  /** The same for a connected socket, and a datagram in two parts. */
  queueParts(fd: number, head: Uint8Array, body: Uint8Array): void {
    const length = head.length + body.length;
    if (length > SLOT_BYTES) return;
    const slot = this.#queued++;
    if (head.length > 0) this.#memory.set(head, SLOTS + slot * SLOT_BYTES);
    this.#memory.set(body, SLOTS + slot * SLOT_BYTES + head.length);
    this.#view.setUint32(IOVECS + slot * IOVEC_BYTES + IOVEC_LENGTH, length, true);
    if (this.#queued === BATCH_DATAGRAMS) this.flush(fd);
  }

  /** Sends what is queued, and drops each datagram that the kernel refuses. */
  flush(fd: number): void {
    for (let done = 0; done < this.#queued;) {
      const rest = done === 0 ? this.#memory : this.#memory.subarray(done * HEADER_BYTES);
      done += Math.max(1, libc.sendmmsg(fd, rest, this.#queued - done, MSG_DONTWAIT));
    }
    this.#queued = 0;
  }
}
