/** The directories into which `scripts/packing/stub.sh` unpacks programs. Any of them can be unpacked again. */
import { lstatSync, readdirSync, renameSync, rmSync } from "node:fs";
import { basename, dirname } from "node:path";

const RUNTIME_NAME = /^[0-9a-f]{64}$/;

/** Removes the runtimes that no process runs. Behind a symbolic link they stay: they may be shared, and on a different disk. */
export function removeUnusedRuntimes(stateDir: string): void {
  const base = `${stateDir}/runtime`;
  if (!lstatSync(base, { throwIfNoEntry: false })?.isDirectory()) return;
  const lock = Deno.openSync(`${base}/lock`, { write: true, create: true, mode: 0o600 });
  try {
    // A stub holds this lock while it unpacks.
    if (lock.tryLockSync(true)) removeUnusedIn(base);
  } finally {
    lock.close();
  }
}

function removeUnusedIn(base: string): void {
  const used = new Set(readdirSync("/proc").filter((name) => /^\d+$/.test(name)).map(runtimeOf));
  const remove = (name: string): void => rmSync(`${base}/${name}`, { recursive: true });
  const names = readdirSync(base);
  names.filter((name) => name.startsWith("tmp.")).forEach(remove);
  for (const name of names.filter((one) => RUNTIME_NAME.test(one) && !used.has(one))) {
    // The stub would trust a half-deleted runtime that still had its name.
    renameSync(`${base}/${name}`, `${base}/tmp.unused`);
    remove("tmp.unused");
  }
}

/** Makes this process's runtime the newest. The stubs of 0.6.0 and earlier delete older ones, even if they are in use. */
export function touchOwnRuntime(): void {
  const [directory, now] = [dirname(Deno.execPath()), new Date()];
  try {
    if (RUNTIME_NAME.test(basename(directory))) Deno.utimeSync(directory, now, now);
  } catch {
    // No stub can delete from a read-only disk either.
  }
}

function runtimeOf(pid: string): string | null {
  try {
    return basename(dirname(Deno.readLinkSync(`/proc/${pid}/exe`)));
  } catch {
    // It has exited, or is a kernel thread.
    return null;
  }
}
