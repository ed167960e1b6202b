import { encodeUtf8 } from "../../base/mod.ts";
import { isReadOnly } from "../../lib/layout/mod.ts";
import {
  fsyncDirectory,
  openCurrentNamespace,
  openNamespaceOfPid,
  sameNamespace,
  SyscallError,
  writeFileDurably,
} from "../../lib/sys/mod.ts";
import { isThere, readIfThere, removeIfEmpty, removeIfThere } from "../files/mod.ts";
import { readyDeadlineMs } from "./ready_deadline.ts";
import type { CommandResult, ServiceMachine } from "./service.ts";
import { UNIT } from "./service_unit.ts";

/** Path of the agent's unit, in the directory for an administrator's units. */
export const UNIT_PATH: string = `/etc/systemd/system/${UNIT}`;
const WANTS_PATH = "/etc/systemd/system/multi-user.target.wants";
const SUSPENSION_PATH = `${UNIT_PATH}.d/package-removed.conf`;
/** Path of the drop-in of `agent install --service`. */
export const PREINSTALLED_PATH: string = `${UNIT_PATH}.d/preinstalled.conf`;

/** The machine's systemd. */
export const systemd: ServiceMachine = {
  hasSystemd: () => isDirectory("/run/systemd/system") && isWithFirstProcess(),
  isReadOnly: () => isReadOnly(UNIT_PATH),
  readUnit: () => readIfThere(UNIT_PATH),
  writeUnit: (text) => writeFileDurably(UNIT_PATH, encodeUtf8(text), 0o644),
  syncEnabled() {
    for (const directory of [WANTS_PATH, `${WANTS_PATH}/..`]) {
      try {
        fsyncDirectory(directory);
      } catch (error) {
        // Read-only file systems such as SquashFS have no fsync.
        const isNeedless = error instanceof SyscallError &&
          ["EINVAL", "EROFS", "ENOENT"].includes(error.errnoName);
        if (!isNeedless) throw error;
      }
    }
  },
  removeUnit: () => removeIfThere(UNIT_PATH),
  isSuspended: () => isThere(SUSPENSION_PATH),
  setSuspension: (text) => setDropIn(SUSPENSION_PATH, text),
  isPreinstalled: () => isThere(PREINSTALLED_PATH),
  setPreinstalled: (text) => setDropIn(PREINSTALLED_PATH, text),
  async systemctl(...args): Promise<CommandResult> {
    const command = new Deno.Command("systemctl", {
      args: [...args],
      stdin: "null",
      stdout: "piped",
      stderr: "piped",
      // This program may have been started with an empty PATH.
      env: { PATH: "/usr/bin:/bin:/usr/sbin:/sbin", SYSTEMD_PAGER: "" },
    });
    const { code, stdout, stderr } = await command.output();
    const decoder = new TextDecoder();
    return { status: code, text: decoder.decode(stdout) + decoder.decode(stderr) };
  },
  readyDeadlineMs,
  pause: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
};

function setDropIn(path: string, text: string | null): void {
  if (text !== null) {
    Deno.mkdirSync(`${UNIT_PATH}.d`, { recursive: true, mode: 0o755 });
    writeFileDurably(path, encodeUtf8(text), 0o644);
  } else if (isThere(path)) {
    removeIfThere(path);
    removeIfEmpty(`${UNIT_PATH}.d`);
  }
}

/** sd_booted(3): systemd makes this directory, and only when it is the first process. */
function isDirectory(path: string): boolean {
  try {
    return Deno.statSync(path).isDirectory;
  } catch {
    return false;
  }
}

/** Whether this program has the namespaces of the first process, in which a service would run. */
function isWithFirstProcess(): boolean {
  try {
    using own = openCurrentNamespace();
    using first = openNamespaceOfPid(1);
    const mounts = (pid: string) => Deno.readLinkSync(`/proc/${pid}/ns/mnt`);
    return sameNamespace(own.identity, first.identity) && mounts("self") === mounts("1");
  } catch {
    return false;
  }
}
