import assert from "node:assert/strict";
import { pause, waitFor } from "../cluster/wait.ts";
import { MARKER } from "./frames.ts";
import { LATE_MS, PATIENT_MS, TcpPair, UdpSocket } from "./sockets.ts";

/** One end of a path between workloads. */
export interface PathEnd {
  /** Its network namespace. */
  readonly netns: string;
  readonly ip: string;
}

const PORT = 5000;
/** Nothing listens here. */
const CLOSED_PORT = 5001;
/** Maximum number of datagrams on their way: a receiver's buffer surely holds them. */
const BURST = 50;
/** How long {@linkcode UdpPair.send} waits for the next datagram. */
const SEND_MS = 20;

/** Number of the next datagram; each datagram of any pair has a number of its own. */
let next = 0;

/**
 * A sender and a receiver in two workloads. Each datagram contains the marker, and a number that tells late
 * datagrams from repeated ones. The datagrams that were sent are counted, because silence on the underlay
 * proves nothing if nothing was sent.
 */
export class UdpPair implements Disposable {
  /** Number of datagrams that the sender's kernel has accepted. */
  sent = 0;
  readonly #from: PathEnd;
  readonly #to: PathEnd;
  readonly #text: Uint8Array<ArrayBuffer>;
  readonly #sender: UdpSocket;
  readonly #receiver: UdpSocket;
  readonly #first = next;
  readonly #received = new Set<number>();
  #newest = -1;
  #repeated = 0;

  /** `textBytes`: size of a datagram; above the MTU it leaves in fragments. */
  constructor(from: PathEnd, to: PathEnd, { textBytes = 64 } = {}) {
    this.#from = from;
    this.#to = to;
    this.#text = new TextEncoder().encode(MARKER.repeat(textBytes / MARKER.length));
    this.#sender = UdpSocket.open(from.netns);
    this.#receiver = UdpSocket.open(to.netns, { ip: to.ip, port: PORT });
  }

  /** Sends datagrams; returns how many of them arrived at once. */
  send(count: number, patienceMs = SEND_MS): number {
    let arrived = 0;
    for (let left = count; left > 0; left -= BURST) {
      const burst = Math.min(BURST, left);
      const first = next;
      for (let i = 0; i < burst; i++) this.#send(PORT);
      let missing = burst;
      do missing -= this.#receive(first); while (missing > 0 && this.#receiver.hasSome(patienceMs));
      arrived += burst - missing;
    }
    return arrived;
  }

  /** Sends datagrams, which must all arrive. */
  deliver(count: number): void {
    assert.equal(this.send(count, PATIENT_MS), count, "every datagram arrives");
  }

  /**
   * How many datagrams have arrived a second time. Waits long for the `expected` ones, and briefly for more.
   */
  repeated(expected = 0): number {
    const patienceMs = () => this.#repeated < expected ? PATIENT_MS : LATE_MS;
    do this.#receive(next); while (this.#receiver.hasSome(patienceMs()));
    return this.#repeated;
  }

  /** Sends to a port that nothing listens to, which is answered by ICMP errors. */
  provoke(count: number): void {
    for (let i = 0; i < count; i++) this.#send(CLOSED_PORT);
  }

  /** Sends until one of the datagrams has arrived. */
  async getsThrough(patienceMs?: number): Promise<void> {
    const first = next;
    await waitFor("packets to get through", () => {
      this.send(1);
      return this.#newest >= first;
    }, patienceMs);
  }

  /** Sends every few milliseconds, until the returned function is called. */
  keepSending(everyMs = 4): () => void {
    const timer = setInterval(() => void this.send(1), everyMs);
    return () => clearInterval(timer);
  }

  /** Sends this many bytes over TCP, and waits until they have arrived. */
  async stream(bytes: number): Promise<void> {
    using pair = TcpPair.connect(this.#from.netns, this.#to.netns, this.#to.ip, PORT);
    const text = new TextEncoder().encode(MARKER.repeat(1024));
    let arrived = 0;
    await waitFor(`${bytes} bytes to arrive over TCP`, async () => {
      // Acknowledgements may be waiting for a timer of the kernel, so go on as long as something arrives.
      for (let more = -1; more !== 0 && arrived < bytes; arrived += more) more = pair.push(text);
      if (arrived < bytes) await pause(1);
      return arrived >= bytes;
    });
  }

  #send(port: number): void {
    new DataView(this.#text.buffer).setUint32(0, next++);
    if (this.#sender.send(this.#text, this.#to.ip, port)) this.sent++;
  }

  /** Takes what has arrived; returns how many datagrams from this number on arrived for the first time. */
  #receive(from: number): number {
    let count = 0;
    for (const text of this.#receiver.receive()) {
      const number = new DataView(text.buffer, text.byteOffset).getUint32(0);
      // A datagram of an earlier pair was recorded, and sent again.
      if (number < this.#first || this.#received.has(number)) this.#repeated++;
      else if (number >= from) count++;
      this.#received.add(number);
      this.#newest = Math.max(this.#newest, number);
    }
    return count;
  }

  [Symbol.dispose](): void {
    this.#sender.close();
    this.#receiver.close();
  }
}
