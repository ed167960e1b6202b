import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { waitFor } from "../cluster/wait.ts";
import { CommandError, type TestHost, type TestProcess } from "../hosts.ts";
import { skipDeniedSetgroups } from "./setgroups.ts";

/** A host, or the underlay between the hosts. */
type Place = Pick<TestHost, "spawn" | "output" | "path">;

/** Where and what to capture. */
export interface CapturePoint {
  readonly host: Place;
  /** Name of a network namespace on the host; the host's own by default. */
  readonly netns?: string;
  readonly device: string;
  /** `in`: only packets that are received here. */
  readonly direction?: "in";
  /** A filter expression of tcpdump; by default everything. */
  readonly filter?: string;
}

/**
 * Maximum size that is kept of a packet: more than the largest of ESP. Only packets of TCP may be larger. With
 * tcpdump's default the kernel's buffer has room for a few packets only.
 */
const SNAP_BYTES = 2048;
/** Size of that buffer. It has to last until a busy machine lets tcpdump run. */
const BUFFER_KIB = 32 * 1024;

/** A filter for all but ESP and the messages about boot keys, which a host sends whenever its leader is slow. */
export const NEITHER_ESP_NOR_KEYS = "not esp and not udp dst port 7443";

/**
 * A filter for ESP between sites: VXLAN with the VNI 1, and IPv4 with the protocol 50 in it. The pings that find paths
 * have the same port.
 */
export const CARRIED_ESP =
  "udp port 19998 and udp[8:4] = 0x08000000 and udp[12:4] = 0x100 and udp[28:2] = 0x0800 and udp[39] = 50";

/** Size of a pcap file without packets. */
const HEADER_BYTES = 24;

let captures = 0;

/**
 * Packets that tcpdump captures into a file, until {@linkcode Capture.stop}. To assert that a packet did not come,
 * first wait with {@linkcode Capture.sees} for one that was sent after it.
 *
 * No failure reads as an absence. A question throws if tcpdump fails or has ended by itself, and if the capture has no
 * packet at all: it may then be at the wrong place, or have the wrong filter.
 */
export class Capture {
  readonly #host: Place;
  readonly #file: string;
  readonly #process: TestProcess;
  readonly #said: Promise<string>;
  #isEnding = false;
  /** What tcpdump has said, once it has ended. */
  #lastWords: string | undefined;

  private constructor(host: Place, file: string, process: TestProcess, said: Promise<string>) {
    this.#host = host;
    this.#file = file;
    this.#process = process;
    this.#said = said.then((text) => this.#lastWords = text);
  }

  /** Resolves when it captures. */
  static async start(point: CapturePoint): Promise<Capture> {
    const { host, netns, device, direction, filter } = point;
    const file = `/run/capture-${captures++}.pcap`;
    const where = netns === undefined ? [] : ["ip", "netns", "exec", netns];
    skipDeniedSetgroups();
    const process = host.spawn([
      ...where,
      ...["tcpdump", "-n", "-U", "--immediate-mode", "-Z", "root"],
      ...["-s", `${SNAP_BYTES}`, "-B", `${BUFFER_KIB}`],
      ...["-i", device, "-w", file, ...(direction === undefined ? [] : ["-Q", direction])],
      ...(filter === undefined ? [] : [filter]),
    ]);
    await process.stdout.cancel();
    let said = "";
    const listening = Promise.withResolvers<void>();
    const end = (async () => {
      for await (const text of process.stderr.pipeThrough(new TextDecoderStream())) {
        said += text;
        if (/listening on/.test(said)) listening.resolve();
      }
      listening.reject(new Error(`tcpdump has ended: ${said}`));
      return said;
    })();
    await listening.promise;
    return new Capture(host, file, process, end);
  }

  /** The packets so far that match `filter`, each as a line of tcpdump. */
  async packets(filter = ""): Promise<string[]> {
    this.#assertTraffic();
    const command = [
      ...["tcpdump", "-n", "-e", "-t", "-Z", "root", "-r", this.#file],
      ...(filter === "" ? [] : [filter]),
    ];
    const mayGrow = this.#lastWords === undefined;
    const output = await this.#host.output(command);
    // tcpdump prints all complete packets before it meets the one that is being written.
    const isGrowing = mayGrow && /pcap_loop: truncated dump file/.test(output.stderr);
    if (output.status !== 0 && !isGrowing) throw new CommandError("a capture", command, output);
    return output.stdout.split("\n").filter((line) => line !== "");
  }

  /** The file so far, in pcap's format. The last packet may be incomplete. */
  bytes(): Uint8Array<ArrayBuffer> {
    this.#assertWhole();
    return Deno.readFileSync(this.#host.path(this.#file));
  }

  /** Whether any packet contains this text. */
  async contains(text: string): Promise<boolean> {
    this.#assertTraffic();
    return Buffer.from(await Deno.readFile(this.#host.path(this.#file))).includes(text);
  }

  /** Waits for a packet that matches `pattern`. */
  async sees(pattern: RegExp): Promise<void> {
    await waitFor(`a packet with ${pattern}`, async () => {
      return (await this.packets()).some((line) => pattern.test(line));
    });
  }

  /** Ends it. Fails if the kernel has dropped packets of the capture. */
  async end(): Promise<void> {
    this.#assertWhole();
    this.#isEnding = true;
    await this.#process.kill("SIGINT");
    await this.#process.status;
    assert.match(await this.#said, /^0 packets dropped by kernel$/m);
  }

  /** Ends it, and returns the packets that match `filter`. */
  async stop(filter = ""): Promise<string[]> {
    await this.end();
    return await this.packets(filter);
  }

  #assertWhole(): void {
    const hasFailed = this.#lastWords !== undefined && !this.#isEnding;
    assert(!hasFailed, `tcpdump has ended by itself: ${this.#lastWords}`);
  }

  #assertTraffic(): void {
    this.#assertWhole();
    const { size } = Deno.statSync(this.#host.path(this.#file));
    assert(size > HEADER_BYTES, "the capture has seen no packet, so it proves nothing");
  }
}
