import type { Transport } from "../../../src/lib/netlink/mod.ts";
import { type Conversation, type Datagram, normalize, parseTranscript } from "./transcript.ts";

const PORT_ID = 4711;

/** Reads one of the recordings beside this file. */
export function readRecording(file: string): ReadonlyMap<string, Conversation> {
  const text = Deno.readTextFileSync(new URL(`./recordings/${file}.txt`, import.meta.url));
  return new Map(parseTranscript(text).map((recorded) => [recorded.command, recorded]));
}

/** A kernel that answers every request with the recording. */
export class ReplayTransport implements Transport {
  readonly portId = PORT_ID;
  /** The sent datagrams, normalised like recordings. */
  readonly sent: Datagram[] = [];
  readonly #conversation: Conversation;
  #queue: Uint8Array[] = [];

  constructor(conversation: Conversation) {
    this.#conversation = conversation;
  }

  send(datagram: Uint8Array): void {
    this.sent.push(normalize({ direction: "sent", bytes: Uint8Array.from(datagram) }));
    this.answer(datagram, this.#conversation);
  }

  /** Answers a request with what was received in this conversation. */
  protected answer(request: Uint8Array, { datagrams }: Conversation): void {
    const sequence = new DataView(request.buffer, request.byteOffset).getUint32(8, true);
    const received = datagrams.filter(({ direction }) => direction === "received");
    this.#queue = received.map(({ bytes }) => addressed(bytes, sequence));
  }

  sendOffThread(datagram: Uint8Array): Promise<void> {
    this.send(datagram);
    return Promise.resolve();
  }

  receive(): Uint8Array | null {
    return this.#queue.shift() ?? null;
  }

  visit(visit: (datagram: Uint8Array) => void): boolean {
    const datagram = this.receive();
    if (datagram !== null) visit(datagram);
    return datagram !== null;
  }

  close(): void {}
}

/** The recorded bytes with sequence numbers and port IDs put back. */
function addressed(recorded: Uint8Array, sequence: number): Uint8Array {
  const bytes = Uint8Array.from(recorded);
  const view = new DataView(bytes.buffer);
  // Tests with damaged bytes use this too, so no length can be relied on.
  for (let offset = 0; offset + 16 <= bytes.length;) {
    view.setUint32(offset + 8, sequence, true);
    view.setUint32(offset + 12, PORT_ID, true);
    offset += Math.max(16, (view.getUint32(offset, true) + 3) & ~3);
  }
  return bytes;
}
