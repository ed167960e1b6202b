import { type Bytes, concatBytes } from "../../base/mod.ts";

/** A DNS message as it is sent by TCP: its length in two bytes comes first (RFC 1035 section 4.2.2). */
export function withLength(message: Uint8Array): Bytes {
  return concatBytes(Uint8Array.of(message.length >> 8, message.length & 255), message);
}

/** Cuts the bytes of a TCP connection into DNS messages. */
export class MessageReader {
  #rest: Bytes = new Uint8Array();

  /** The messages that these bytes complete. */
  *push(part: Uint8Array): Generator<Bytes> {
    this.#rest = concatBytes(this.#rest, part);
    for (;;) {
      const [high = 0, low = 0] = this.#rest;
      const end = 2 + high * 256 + low;
      if (this.#rest.length < Math.max(end, 2)) return;
      const message = this.#rest.slice(2, end);
      this.#rest = this.#rest.slice(end);
      yield message;
    }
  }
}
