import { encodeUtf8 } from "../../base/mod.ts";
import {
  openCurrentNamespace,
  openNamespaceOfPid,
  sameNamespace,
  writeFileDurably,
} from "../../lib/sys/mod.ts";
import { readIfThere, removeIfThere } from "../files/mod.ts";
import type { CommandResult, ServiceMachine } from "./service.ts";
import { UNIT } from "./service_unit.ts";

/** Path of the agent's unit, in the directory for an administrator's units. */
const UNIT_PATH = `/etc/systemd/system/${UNIT}`;

/** The machine's systemd. */
export const systemd: ServiceMachine = {
  hasSystemd: () => isDirectory("/run/systemd/system") && isWithFirstProcess(),
  readUnit: () => readIfThere(UNIT_PATH),
  writeUnit: (text) => writeFileDurably(UNIT_PATH, encodeUtf8(text), 0o644),
  removeUnit: () => removeIfThere(UNIT_PATH),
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
  pause: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
};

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
