/**
 * Temporary directories that do not pile up. If the owner was killed before it could remove its directory,
 * the next directory of the same kind removes it. A lock shows whether the owner lives. Its process number
 * would not, because numbers differ between process namespaces.
 *
 * @module
 */

/** Makes `/tmp/PREFIX.…`, and removes those of the same prefix whose owners have ended. */
export class RunDirectory implements Disposable {
  readonly path: string;
  readonly #lock: Deno.FsFile;

  constructor(prefix: string) {
    for (const { name } of Deno.readDirSync("/tmp")) {
      if (name.startsWith(`${prefix}.`)) removeIfAbandoned(`/tmp/${name}`);
    }
    this.path = Deno.makeTempDirSync({ dir: "/tmp", prefix: `${prefix}.` });
    // The lock file gets its name only when it is locked. A directory without one is still being made, and is
    // left alone.
    const making = `${this.path}/lock.new`;
    this.#lock = Deno.openSync(making, { create: true, write: true });
    this.#lock.lockSync(true);
    Deno.renameSync(making, `${this.path}/lock`);
  }

  [Symbol.dispose](): void {
    Deno.removeSync(this.path, { recursive: true });
    this.#lock.close();
  }
}

function removeIfAbandoned(path: string): void {
  let lock: Deno.FsFile;
  try {
    lock = Deno.openSync(`${path}/lock`, { write: true });
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return;
    // It belongs to a different user.
    if (error instanceof Deno.errors.PermissionDenied) return;
    throw error;
  }
  try {
    if (lock.tryLockSync(true)) Deno.removeSync(path, { recursive: true });
  } catch (error) {
    // Its owner, or a concurrent sweep, removed it first.
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  } finally {
    lock.close();
  }
}
