import assert from "node:assert/strict";
import { waitFor } from "../cluster/wait.ts";
import type { TestLab } from "../hosts.ts";
import { Capture } from "./capture.ts";
import {
  classify,
  contains,
  describeFrame,
  EXPERIMENT,
  type FrameKind,
  isExperiment,
  MARKER,
  parsePcap,
} from "./frames.ts";
import { FrameSocket } from "./sockets.ts";

/** The packets of an underlay. */
export interface Sighting {
  readonly counts: Readonly<Record<FrameKind, number>>;
  /** Descriptions of the packets that should not be there. */
  readonly leaks: readonly string[];
}

const CONTROL_PORT = 7443;
const PLAIN_PORT = 19999;
/** Maximum number of leaks that are reported. */
const LEAKS_TOLD = 10;

/**
 * Captures everything that the hosts of a lab send to each other. tcpdump runs on the bridge between them, so it sees
 * what has really left a host.
 */
export class UnderlayWatch {
  readonly #capture: Capture;
  readonly #lab: TestLab;
  readonly #plain: readonly number[];
  #marks = 0;

  private constructor(capture: Capture, lab: TestLab, plain: readonly number[]) {
    this.#capture = capture;
    this.#lab = lab;
    this.#plain = plain;
  }

  /** `plain`: whether there are also networks without encryption. */
  static async start(lab: TestLab, options: { plain?: boolean } = {}): Promise<UnderlayWatch> {
    const capture = await Capture.start({ host: lab.underlay, device: "underlay" });
    return new UnderlayWatch(capture, lab, options.plain ? [PLAIN_PORT] : []);
  }

  /** All frames that were sent before this call. */
  async frames(): Promise<Uint8Array<ArrayBuffer>[]> {
    const mark = `mark ${++this.#marks}`;
    const frame = new Uint8Array(60);
    new DataView(frame.buffer).setUint16(12, EXPERIMENT);
    frame.set(new TextEncoder().encode(mark), 14);
    const { netns } = this.#lab.underlay;
    {
      using socket = FrameSocket.open(netns, "underlay");
      assert(socket.send(frame));
    }
    return await waitFor("the capture to have all earlier frames", () => {
      const frames = parsePcap(this.#capture.bytes());
      const end = frames.findLastIndex((seen) => isExperiment(seen) && contains(seen, mark));
      return end >= 0 && frames.slice(0, end).filter((seen) => !isExperiment(seen));
    });
  }

  /** Number of frames so far. Give it to {@linkcode look} to see only later frames. */
  async mark(): Promise<number> {
    return (await this.frames()).length;
  }

  /** Judges the frames since a {@linkcode mark}. */
  async look(from = 0): Promise<Sighting> {
    const frames = await this.frames();
    assert(frames.length > 0, "the capture has seen no packet of a host, so it proves nothing");
    return this.#judge(frames.slice(from));
  }

  #judge(frames: readonly Uint8Array<ArrayBuffer>[]): Sighting {
    const counts = { esp: 0, control: 0, neighbours: 0, icmp: 0, vxlan: 0, cleartext: 0 };
    const leaks: string[] = [];
    for (const frame of frames) {
      const kind = classify(frame, { controlPort: CONTROL_PORT, plainPorts: this.#plain });
      counts[kind]++;
      const readable = kind !== "vxlan" && contains(frame, MARKER);
      if (kind === "cleartext" || readable) leaks.push(`${kind}: ${describeFrame(frame)}`);
    }
    return { counts, leaks: leaks.slice(0, LEAKS_TOLD) };
  }

  /** Asserts that nothing was readable, and that there were ESP packets, because silence proves nothing. */
  async assertEspOnly(
    options: { readonly from?: number; readonly atLeast: number },
  ): Promise<void> {
    const { counts, leaks } = await this.look(options.from);
    assert.deepEqual(leaks, []);
    assert(counts.esp >= options.atLeast, `${counts.esp} ESP packets, not ${options.atLeast}`);
  }

  /** Ends it. Fails if the capture has lost packets. */
  async stop(): Promise<void> {
    await this.#capture.end();
  }
}
