import { messageOf } from "../../base/mod.ts";
import { isReadOnly, replaceableThrough, replacementWarning } from "../../lib/layout/mod.ts";
import { newerVersionAt } from "./install.ts";
import { InstalledService } from "./installed_service.ts";
import type { ProgramFiles } from "./program_files.ts";
import { systemd } from "./systemd.ts";

/** Directories that people tidy, or that a reboot empties or does not mount. OSTree keeps some of them below /var. */
const FLEETING = /^\/(root|run|dev\/shm|media|var\/roothome|(var\/)?(home|tmp|mnt))\//;
/** Writable on systems with a read-only /usr, such as Flatcar. */
const SECOND_PREFIX = "/opt";

/** What {@linkcode lastingProgram} needs. */
export interface LastingOptions {
  /** The preferred prefix. */
  readonly prefix: string;
  /** @throws if a different program is there */
  readonly filesAt: (prefix: string) => ProgramFiles;
  /** This program's version. */
  readonly version: string;
  readonly say: (line: string) => void;
  /** Default: as the mount table says. */
  readonly isReadOnly?: (path: string) => boolean;
}

/** The path by which the service should run the program at `path`. Installs it if a reboot or another user may take it away. */
export function lastingProgram(path: string, options: LastingOptions): string {
  const program = installIfFleeting(path, options);
  const weak = replaceableThrough(program);
  if (weak !== null) options.say(`Warning: ${replacementWarning(program, weak)}`);
  return program;
}

function installIfFleeting(path: string, options: LastingOptions): string {
  const { prefix, filesAt, version, say, isReadOnly: isFixed = isReadOnly } = options;
  // An image's unit may run it from a data partition below /mnt.
  const service = InstalledService.running(systemd, path);
  if (service !== null) return service.program;
  if (!FLEETING.test(path) && replaceableThrough(path) === null) return path;
  try {
    const files = filesAt(isFixed(`${prefix}/bin`) ? SECOND_PREFIX : prefix);
    const newer = newerVersionAt(files.program, version);
    if (newer !== null) say(`Warning: replacing version ${newer} at ${files.program}`);
    files.write(path);
    say(`Installed this program as ${files.program}`);
    return files.program;
  } catch (error) {
    say(`Do not move or delete ${path}, because it could not be installed: ${messageOf(error)}`);
    return path;
  }
}
