// Boot keys on real files, with a process that can be killed at any of its writes.
import { type Bytes, encodeBase64url, type Id } from "../../base/mod.ts";
import type { Installation } from "../../lib/esp/mod.ts";
import { keepingLogger, type LogLine, testRandom } from "../../manager/cluster/testing/plane.ts";
import { RunDirectory } from "../files/mod.ts";
import { BootKeys, type RunFiles } from "../mod.ts";

export const FIRST_INCARNATION: Id = "aaaaaaaaaaaaaaaaaaaaaaaaae";
export const SECOND_INCARNATION: Id = "aaaaaaaaaaaaaaaaaaaaaaaaai";
export const NETWORK: Id = "aaaaaaaaaaaaaaaaaaaaaaaaam";
export const PEER: Id = "aaaaaaaaaaaaaaaaaaaaaaaaaq";
export const NODE: Id = "aaaaaaaaaaaaaaaaaaaaaaaaau";

/** The process was killed: nothing after this step is done. */
export class Killed extends Error {
  override name = "Killed";
}

/**
 * The files of one process, which is killed before its nth write, after it, or in the middle of an append. (A
 * replacement is atomic, by `rename`.)
 */
export class KillableFiles implements RunFiles {
  readonly #files: RunFiles;
  /** Number of writes before the process is killed. */
  left = Infinity;
  /** How much of the last write is done. */
  last: "nothing" | "half" = "nothing";
  #dead = false;

  constructor(files: RunFiles) {
    this.#files = files;
  }

  get isDead(): boolean {
    return this.#dead;
  }

  read(name: string): Bytes | null {
    return this.#files.read(name);
  }

  size(name: string): number | null {
    return this.#files.size(name);
  }

  replace(name: string, bytes: Uint8Array): void {
    this.#step(() => {});
    this.#files.replace(name, bytes);
  }

  append(name: string, bytes: Uint8Array, length: number): "appended" | "other-file" {
    this.#step(() => this.#files.append(name, bytes.subarray(0, bytes.length / 2), length));
    return this.#files.append(name, bytes, length);
  }

  remove(name: string): void {
    this.#step(() => {});
    this.#files.remove(name);
  }

  #step(half: () => void): void {
    if (this.#dead) throw new Killed();
    if (this.left-- > 0) return;
    this.#dead = true;
    if (this.last === "half") half();
    throw new Killed();
  }
}

/** A kernel's run directory, and an agent's processes that use it one after the other. */
export class TestRun implements Disposable {
  // In memory, as /run is.
  readonly #root = Deno.makeTempDirSync({ dir: "/dev/shm", prefix: "agent-boot-keys-" });
  readonly directory = `${this.#root}/agent`;
  readonly disk = new RunDirectory(this.directory);
  readonly lines: LogLine[] = [];
  bootId = "boot-1";

  /** Starts a new process. */
  start(firstReportNumber = 1000): { readonly keys: BootKeys; readonly files: KillableFiles } {
    const files = new KillableFiles(this.disk);
    const logger = keepingLogger(this.lines);
    const boot = { text: this.bootId, renew: () => {} };
    const keys = new BootKeys({ files, boot, firstReportNumber, random: testRandom, logger });
    return { keys, files };
  }

  /** Starts a new process, and makes its key usable. */
  ready(): { readonly keys: BootKeys; readonly files: KillableFiles } {
    const process = this.start();
    becomeReady(process.keys);
    return process;
  }

  wipe(): void {
    Deno.removeSync(this.directory, { recursive: true });
  }

  [Symbol.dispose](): void {
    Deno.removeSync(this.#root, { recursive: true });
  }
}

/** Plays the managers: commits the reported key, and sends it in a projection. */
export function becomeReady(keys: BootKeys, incarnation = FIRST_INCARNATION): void {
  keys.projected(projection(null, incarnation));
  const { number, bootKey } = keys.nextReport();
  keys.answered(number, { seenBefore: 0 });
  keys.projected(projection(bootKey?.publicKey ?? null, incarnation));
}

export function projection(bootKey: string | null, incarnation = FIRST_INCARNATION) {
  return { incarnation, node: { id: NODE, index: 1, vtepAddress: "192.0.2.1", bootKey } };
}

export function installation(spi: number, epoch = 1): Installation {
  const context = encodeBase64url(new Uint8Array(new Uint32Array(8).fill(spi).buffer));
  return {
    direction: "out",
    peer: PEER,
    destination: "192.0.2.2",
    network: NETWORK,
    epoch,
    spi,
    context,
  };
}

/** The reasons for which keys were made, in order. */
export function reasons(run: TestRun): unknown[] {
  return run.lines.filter(({ message }) => message === "This host has a new boot key")
    .map(({ fields }) => fields.reason);
}
