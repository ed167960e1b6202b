import assert from "node:assert/strict";
import type { Workload } from "../cluster/cluster.ts";
import { waitFor } from "../cluster/wait.ts";
import type { TestProcess } from "../hosts.ts";
import { MARKER } from "./frames.ts";

/** What the ping of iputils or of BusyBox says when no packet was answered. */
export const NO_REPLY = /, 0 (packets )?received/;

/** For ping's `-p`. */
export const MARKER_HEX = new TextEncoder().encode(MARKER).toHex();

/** A ping 100 times a second until it is stopped. Every packet is filled with the marker. */
export class Pinger {
  readonly #process: TestProcess;
  readonly #reading: Promise<void>;
  readonly #answered = new Set<number>();

  private constructor(process: TestProcess) {
    this.#process = process;
    this.#reading = readAnswers(process.stdout, this.#answered);
  }

  /** Resolves when the first ping is answered. */
  static async start(
    from: Pick<Workload, "spawn">,
    ip: string,
    { perSecond = 100 } = {},
  ): Promise<Pinger> {
    const process = from.spawn(`ping -i ${1 / perSecond} -p ${MARKER_HEX} ${ip} 2>&1`);
    await process.stderr.cancel();
    const pinger = new Pinger(process);
    await pinger.goesOn();
    return pinger;
  }

  /** Number of answered pings. */
  get answered(): number {
    return this.#answered.size;
  }

  /** Waits until one more is answered. */
  async goesOn(): Promise<void> {
    const before = this.answered;
    await waitFor("one more ping to be answered", () => this.answered > before);
  }

  /**
   * Ends it. Returns the pings without an answer that were sent before the last answered one. Later ones may still be
   * on their way.
   */
  async stop(): Promise<{ readonly answered: number; readonly lost: readonly number[] }> {
    await this.goesOn();
    await this.#process.kill("SIGINT");
    await this.#reading;
    await this.#process.status;
    const last = Math.max(...this.#answered);
    assert(last < 65_000, "sequence numbers of ping count to 65535");
    const all = Array.from({ length: last }, (_, index) => index + 1);
    return {
      answered: this.answered,
      lost: all.filter((sequence) => !this.#answered.has(sequence)),
    };
  }
}

/** Adds the sequence number of each ping that is answered, until the output of the program ends. */
export async function readAnswers(
  output: ReadableStream<Uint8Array<ArrayBuffer>>,
  answered: Set<number>,
): Promise<void> {
  let rest = "";
  for await (const text of output.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + text).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      const sequence = /bytes from .*icmp_seq=(\d+)/.exec(line)?.[1];
      if (sequence !== undefined) answered.add(Number(sequence));
    }
  }
}
