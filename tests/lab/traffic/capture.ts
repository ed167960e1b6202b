import assert from "node:assert/strict";
import { waitFor } from "../cluster/wait.ts";
import type { TestHost, TestProcess } from "../hosts.ts";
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

let captures = 0;

/**
 * Packets that tcpdump captures into a file, until {@linkcode Capture.stop}. To assert that a packet did not come,
 * first wait with {@linkcode Capture.sees} for one that was sent after it.
 */
export class Capture {
  readonly #host: Place;
  readonly #file: string;
  readonly #process: TestProcess;
  readonly #said: Promise<string>;

  private constructor(host: Place, file: string, process: TestProcess, said: Promise<string>) {
    this.#host = host;
    this.#file = file;
    this.#process = process;
    this.#said = said;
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
    const { stdout } = await this.#host.output([
      ...["tcpdump", "-n", "-e", "-t", "-Z", "root", "-r", this.#file],
      ...(filter === "" ? [] : [filter]),
    ]);
    return stdout.split("\n").filter((line) => line !== "");
  }

  /** The file so far, in pcap's format. The last packet may be incomplete. */
  bytes(): Uint8Array<ArrayBuffer> {
    return Deno.readFileSync(this.#host.path(this.#file));
  }

  /** Whether any packet contains this text. */
  async contains(text: string): Promise<boolean> {
    const { status } = await this.#host.output(["grep", "-a", "-q", "-F", text, this.#file]);
    return status === 0;
  }

  /** Waits for a packet that matches `pattern`. */
  async sees(pattern: RegExp): Promise<void> {
    await waitFor(`a packet with ${pattern}`, async () => {
      return (await this.packets()).some((line) => pattern.test(line));
    });
  }

  /** Ends it. Fails if the kernel has dropped packets of the capture. */
  async end(): Promise<void> {
    await this.#process.kill("SIGINT");
    await this.#process.status;
    assert.match(await this.#said, /^0 packets dropped by kernel$/m);
  }

  /** Ends it, and returns the packets that match `filter`. */
  async stop(filter = ""): Promise<string[]> {
    await this.end();
    return await this.packets(filter);
  }
}
