/**
 * The files that keep the host's other services from disturbing the agent's service. None of those services is reloaded for
 * them, because that would also apply whatever else has changed in its configuration.
 */
import { dirname } from "node:path";
import { encodeUtf8, messageOf } from "../../base/mod.ts";
import { isReadOnly } from "../../lib/layout/mod.ts";
import { writeFileDurably } from "../../lib/sys/mod.ts";
import type { Directories } from "../../model/mod.ts";
import { isThere, readIfThere, removeIfEmpty, removeIfThere } from "../files/mod.ts";
import { Service } from "./service.ts";
import { UNIT } from "./service_unit.ts";
import { systemd } from "./systemd.ts";

/** The first line of each file. A file without it is the administrator's, and stays as it is. */
const MARK = "# Written by `agent`. To keep your own changes, remove this line.\n";

/** Patterns for the names of the agent's interfaces in the host's namespace. */
export const OWN_LINKS = ["agent0", "ag-*"] as const;

const NETWORKD_PROGRAMS = ["/usr/lib/systemd/systemd-networkd", "/lib/systemd/systemd-networkd"];

/** A file, and what follows its mark. */
interface SettingFile {
  readonly path: string;
  readonly text: string;
}

/**
 * A `.network` file for all Ethernet interfaces also matches ours. networkd would then erase their DNS settings, and wait for them
 * to come online. It uses the first file that matches, and netplan's names begin with `10-`.
 */
const UNMANAGED = `[Match]
Name=${OWN_LINKS.join(" ")}
Driver=veth

[Link]
Unmanaged=yes
`;
const NETWORK_FILE = { path: "/etc/systemd/network/05-agent.network", text: UNMANAGED };
/** For a read-only /etc. */
const VOLATILE_NETWORK_FILE = { path: "/run/systemd/network/05-agent.network", text: UNMANAGED };

/** networkd reads its files only when it starts, but udev notices a new rule. From systemd 255 on, this has the same effect. */
const UDEV_RULE = {
  path: "/run/udev/rules.d/90-agent.rules",
  text: `SUBSYSTEM=="net", ACTION!="remove", KERNEL=="${OWN_LINKS.join("|")}", ` +
    'ENV{ID_NET_DRIVER}=="veth", ENV{ID_NET_MANAGED_BY}="agent"\n',
};

/** It is written even without needrestart, whose first run follows its installation at once. */
const NEEDRESTART_FILE = {
  path: "/etc/needrestart/conf.d/agent.conf",
  text: `# A restart would lock this manager until someone runs \`agent unlock\`.
$nrconf{override_rc}{qr(^${UNIT.replace(".", "\\.")}$)} = 0;
`,
};

/** The settings of networkd and needrestart that concern the agent. A failure is only a warning. */
export class OtherServices {
  readonly #warn: (line: string) => void;
  readonly #root: string;

  /** @param root the prefix of all paths, for tests */
  constructor(warn: (line: string) => void, root = "") {
    this.#warn = warn;
    this.#root = root;
  }

  /** Null unless the agent with these directories is this host's service. */
  static ofService(directories: Directories, warn: (line: string) => void): OtherServices | null {
    return new Service(systemd, directories).isInstalled() ? new OtherServices(warn) : null;
  }

  /** Has networkd leave the agent's interfaces alone. Call it before they are created. */
  excludeLinks(): void {
    if (!NETWORKD_PROGRAMS.some((path) => isThere(this.#root + path))) return;
    const isFixed = isReadOnly(this.#root + NETWORK_FILE.path);
    this.#write(isFixed ? VOLATILE_NETWORK_FILE : NETWORK_FILE);
    this.#write(UDEV_RULE);
  }

  /** Has needrestart skip the agent while a restart would lock it. */
  followAutolock({ isLockable }: { readonly isLockable: boolean }): void {
    if (isLockable) return this.#write(NEEDRESTART_FILE);
    if (!this.#remove(NEEDRESTART_FILE)) return;
    // The package of needrestart has files in both directories.
    const directory = dirname(this.#root + NEEDRESTART_FILE.path);
    for (const path of [directory, dirname(directory)]) removeIfEmpty(path);
  }

  /** Removes all the files, except those of a read-only image. */
  remove(): void {
    this.followAutolock({ isLockable: false });
    for (const file of [NETWORK_FILE, VOLATILE_NETWORK_FILE, UDEV_RULE]) this.#remove(file);
    for (const { path } of [VOLATILE_NETWORK_FILE, UDEV_RULE]) {
      removeIfEmpty(dirname(this.#root + path));
    }
  }

  #write({ path, text }: SettingFile): void {
    this.#change(path, (file, found) => {
      if (found === MARK + text || (found !== null && !found.startsWith(MARK))) return false;
      Deno.mkdirSync(dirname(file), { recursive: true, mode: 0o755 });
      writeFileDurably(file, encodeUtf8(MARK + text), 0o644);
      return true;
    });
  }

  /** Returns whether it has removed the file. */
  #remove({ path }: SettingFile): boolean {
    return this.#change(path, (file, found) => {
      if (!found?.startsWith(MARK)) return false;
      removeIfThere(file);
      return true;
    });
  }

  #change(path: string, change: (file: string, found: string | null) => boolean): boolean {
    const file = this.#root + path;
    try {
      return !isReadOnly(file) && change(file, readIfThere(file));
    } catch (error) {
      this.#warn(`Cannot update ${path}: ${messageOf(error)}`);
      return false;
    }
  }
}
