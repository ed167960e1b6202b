/**
 * Docker 28.0 to 29.0 writes an IPv4 address from a plugin into a container's `/etc/hosts` as `::ffff:10.64.0.2` (fixed by moby
 * a2de9bb334). `hostname -i` prints that spelling, and many servers reject it. So the driver corrects the file:
 *
 * 1. dockerd calls `EndpointOperInfo` after it has written the line, and before the container's program starts.
 * 2. After `Leave`, dockerd removes only a line in its own spelling. The driver therefore removes the line that it has corrected.
 *
 * Neither call names the container, and dockerd may not answer questions yet. The files themselves show which one has the address.
 */
import { Buffer } from "node:buffer";
import type { Clock } from "../../../base/mod.ts";

/** Maximum size of a hosts file that is read. A container can write to its own. */
const MAX_BYTES = 1024 * 1024;
/** How long ago dockerd can have written the file of a container that is still joining. */
const JOINING_MS = 60_000;

/** The `/etc/hosts` files of Docker's containers. A failure leaves a file as Docker wrote it, and never fails a start. */
export class HostsFiles {
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #findDataRoot: () => Promise<string | null>;
  /** The directories of the containers whose files this process has corrected, by address. */
  readonly #corrected = new Map<string, readonly string[]>();

  /** @param findDataRoot resolves with dockerd's data directory, or with null if that is unknown */
  constructor(clock: Pick<Clock, "nowMs">, findDataRoot: () => Promise<string | null>) {
    this.#clock = clock;
    this.#findDataRoot = findDataRoot;
  }

  /** Gives the address of a container that has just joined its usual spelling. Resolves with the directories whose new file has it; never rejects. */
  async correct(ip: string): Promise<readonly string[]> {
    const mapped = `::ffff:${ip}\t`;
    const respell = (line: string): string =>
      line.startsWith(mapped) ? `${ip}\t${line.slice(mapped.length)}` : line;
    const corrected = [...this.#corrected.get(ip) ?? []];
    const sinceMs = this.#clock.nowMs() - JOINING_MS;
    const having: string[] = [];
    await Promise.all((await this.listContainers()).map(async (directory) => {
      let found: readonly string[] = [];
      const edit = (lines: readonly string[]) => found = lines.map(respell);
      if (await editContainerFile(`${directory}/hosts`, edit, sinceMs)) corrected.push(directory);
      if (found.some((line) => line.startsWith(`${ip}\t`))) having.push(directory);
    }));
    this.#corrected.set(ip, corrected);
    return having;
  }

  /** Removes the line that gives this address to a container's own hostname. Entries from `--add-host` stay. Never rejects. */
  async remove(ip: string): Promise<void> {
    // An address that is not on record was corrected by an earlier process, if at all.
    const directories = this.#corrected.get(ip) ?? await this.listContainers();
    this.#corrected.delete(ip);
    for (const directory of directories) {
      const hostname = await Deno.readTextFile(`${directory}/hostname`).catch(() => "");
      const own = `${ip}\t${hostname.trim().split(".")[0]}`;
      const isOwn = (line: string): boolean => line === own || line.startsWith(`${own}.`);
      await editContainerFile(
        `${directory}/hosts`,
        (lines) => lines.filter((line) => !isOwn(line)),
      );
    }
  }

  /** The directories of all containers. Never rejects. */
  async listContainers(): Promise<readonly string[]> {
    try {
      const root = await this.#findDataRoot();
      if (root === null) return [];
      const entries = await Array.fromAsync(Deno.readDir(`${root}/containers`));
      return entries.map(({ name }) => `${root}/containers/${name}`);
    } catch {
      return [];
    }
  }
}

/** Resolves with whether the file has changed. It skips a file that was last written before `sinceMs`. */
export async function editContainerFile(
  path: string,
  edit: (lines: readonly string[]) => readonly string[],
  sinceMs: number = -Infinity,
): Promise<boolean> {
  try {
    const { isFile, size, mtime } = await Deno.lstat(path);
    if (!isFile || size > MAX_BYTES || (mtime?.getTime() ?? Infinity) < sinceMs) return false;
    // Latin-1 preserves every byte.
    const before = Buffer.from(await Deno.readFile(path)).toString("latin1");
    const after = edit(before.split("\n")).join("\n");
    if (after === before) return false;
    // The container has this inode mounted. If it is running, it must never find the file empty.
    using file = await Deno.open(path, { write: true });
    const bytes = Buffer.from(after, "latin1");
    for (let at = 0; at < bytes.length;) at += await file.write(bytes.subarray(at));
    await file.truncate(bytes.length);
    return true;
  } catch {
    // The container was removed meanwhile, or has never started.
    return false;
  }
}
