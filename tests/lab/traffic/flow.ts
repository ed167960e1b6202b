import assert from "node:assert/strict";
import { pause, waitFor } from "../cluster/wait.ts";
import { MARKER } from "./frames.ts";
import { UdpSocket } from "./sockets.ts";
import type { PathEnd } from "./udp_pair.ts";

/** The first of the ports on which the workloads listen. */
const PORT = 5002;
const EVERY_MS = 20;
/** How long a packet may be on its way. */
const UNDER_WAY_MS = 5_000;

/** A sender and a receiver. */
interface Pair {
  readonly sender: UdpSocket;
  readonly receiver: UdpSocket;
  readonly ip: string;
  readonly port: number;
  readonly what: string;
  /** For each sent packet, whether it has arrived. */
  readonly arrived: boolean[];
  /** Number of the first packet that counts. */
  begin: number;
}

/**
 * Workloads that all send to each other, 50 numbered packets a second in each direction, until they are stopped.
 * They use sockets of this process, because many pings would use too much of the lab's one CPU.
 */
export class Flow {
  readonly #pairs: readonly Pair[];
  readonly #timer: ReturnType<typeof setInterval>;
  #ended = false;

  private constructor(pairs: readonly Pair[]) {
    this.#pairs = pairs;
    this.#timer = setInterval(() => this.#send(), EVERY_MS);
  }

  /** Resolves when packets arrive from every workload at every other. Earlier packets do not count. */
  static async start(workloads: readonly PathEnd[]): Promise<Flow> {
    const flow = new Flow(
      workloads.flatMap((near) =>
        workloads.filter((far) => far !== near).map((far) =>
          pairOf(near, far, PORT + workloads.indexOf(near))
        )
      ),
    );
    try {
      await flow.goesOn();
    } catch (error) {
      flow.end();
      throw error;
    }
    for (const pair of flow.#pairs) pair.begin = pair.arrived.length;
    return flow;
  }

  /** Waits until a packet that is sent from now on has arrived in each direction. */
  async goesOn(): Promise<void> {
    const before = this.#pairs.map(({ arrived }) => arrived.length);
    await waitFor("more packets to arrive", () => {
      const silent = this.#pairs.find(({ arrived }, index) =>
        arrived.lastIndexOf(true) < (before[index] ?? 0)
      );
      if (silent !== undefined) throw new Error(`${silent.what} is silent`);
      return true;
    });
  }

  /** Ends it. Returns the number of packets, and a line for each one that did not arrive. */
  async stop(): Promise<{ readonly sent: number; readonly lost: readonly string[] }> {
    try {
      await this.goesOn();
      clearInterval(this.#timer);
      const endMs = performance.now() + UNDER_WAY_MS;
      for (;;) {
        this.#receive();
        const lost = this.#pairs.flatMap(({ what, arrived, begin }) =>
          arrived.slice(begin).flatMap((there, number) =>
            there ? [] : [`${what}: packet ${number}`]
          )
        );
        const sent = this.#pairs.reduce(
          (sum, { arrived, begin }) => sum + arrived.length - begin,
          0,
        );
        if (lost.length === 0 || performance.now() > endMs) return { sent, lost };
        await pause(EVERY_MS);
      }
    } finally {
      this.end();
    }
  }

  /** Ends it and asserts that no packet was lost. Returns the number of packets. */
  async lostNothing(): Promise<number> {
    const { sent, lost } = await this.stop();
    assert.deepEqual(lost.slice(0, 20), [], `${lost.length} of ${sent} packets were lost`);
    return sent;
  }

  /** Ends it without a check. Harmless when repeated. */
  end(): void {
    clearInterval(this.#timer);
    if (this.#ended) return;
    this.#ended = true;
    for (const { sender, receiver } of this.#pairs) {
      sender.close();
      receiver.close();
    }
  }

  #send(): void {
    for (const { sender, ip, port, arrived } of this.#pairs) {
      const text = new Uint8Array(4 + MARKER.length);
      new DataView(text.buffer).setUint32(0, arrived.length);
      text.set(new TextEncoder().encode(MARKER), 4);
      // A packet that the sender's own kernel refuses counts as lost.
      sender.send(text, ip, port);
      arrived.push(false);
    }
    this.#receive();
  }

  #receive(): void {
    for (const { receiver, arrived } of this.#pairs) {
      for (const text of receiver.receive()) {
        arrived[new DataView(text.buffer, text.byteOffset).getUint32(0)] = true;
      }
    }
  }

  [Symbol.dispose](): void {
    this.end();
  }
}

function pairOf(near: PathEnd, far: PathEnd, port: number): Pair {
  const receiver = UdpSocket.open(far.netns, { ip: far.ip, port });
  const what = `${near.ip} to ${far.ip}`;
  const sender = UdpSocket.open(near.netns);
  return { sender, receiver, ip: far.ip, port, what, arrived: [], begin: 0 };
}
