import { O_APPEND, O_CREAT, O_WRONLY } from "./constants.ts";
import { closeDescriptor, openDescriptor } from "./descriptor.ts";
import { checkUninterrupted } from "./errors.ts";
import { libc } from "./libc.ts";

const STDOUT = 1;
const STDERR = 2;
/** The size at which a log is rotated. */
const MAX_BYTES = 8 * 1024 * 1024;
/** Number of bytes that are written between two looks at the size. */
const LOOK_BYTES = 64 * 1024;

/** A log file that no other program looks after. */
export interface LogFiles {
  /** This file is rotated only while it is this process's stderr. */
  readonly log: string;
  /** The name that a full log gets. It replaces the file of that name. */
  readonly oldLog: string;
}

/** Bounds a log by renaming it, which loses no line and needs no free space. */
export class LogRotation {
  readonly #files: LogFiles;
  #bytesUntilLook = 0;

  constructor(files: LogFiles) {
    this.#files = files;
  }

  /** Call it before each line. Never throws: after a failure the log goes on in its file, until the next look. */
  willWrite(bytes: number): void {
    this.#bytesUntilLook -= bytes;
    if (this.#bytesUntilLook >= 0) return;
    this.#bytesUntilLook = LOOK_BYTES;
    try {
      // A symbolic link is not followed, so its target is never rotated.
      const file = Deno.lstatSync(this.#files.log);
      if (file.size < MAX_BYTES || !isOpenAs(file, STDERR)) return;
      this.#rotate([STDERR, STDOUT].filter((fd) => isOpenAs(file, fd)));
    } catch {
      // There is no such file, as under systemd, or no new one can be made.
    }
  }

  #rotate(descriptors: readonly number[]): void {
    const { log, oldLog } = this.#files;
    Deno.renameSync(log, oldLog);
    let fresh: number;
    try {
      fresh = openDescriptor(log, O_WRONLY | O_CREAT | O_APPEND, 0o600);
    } catch (error) {
      Deno.renameSync(oldLog, log);
      throw error;
    }
    try {
      for (const fd of descriptors) checkUninterrupted(() => libc.dup2(fresh, fd), "dup2", log);
    } finally {
      closeDescriptor(fresh);
    }
  }
}

function isOpenAs({ dev, ino }: Deno.FileInfo, fd: number): boolean {
  const open = Deno.statSync(`/proc/self/fd/${fd}`);
  return open.dev === dev && open.ino === ino;
}
