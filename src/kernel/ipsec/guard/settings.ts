import type { IpAddress, IpFamily } from "../../../base/mod.ts";
import { type Connection, dumpAddresses, dumpLinks } from "../../../lib/netlink/mod.ts";
import type { Host, Namespace } from "../../access/mod.ts";
import type { HostSetting, SettingOperation } from "../operation.ts";

/** Settings that exempt a host or a device from IPsec. IPv6 has no `disable_xfrm`. */
const SWITCHES: Readonly<Record<IpFamily, readonly string[]>> = {
  4: ["disable_xfrm", "disable_policy"],
  6: ["disable_policy"],
};

/** The loopback link's `disable_policy` in a new network namespace. */
const LOOPBACK_DEFAULTS: Readonly<Record<IpFamily, string>> = { 4: "1", 6: "0" };

/**
 * The host's kernel settings that encryption depends on. The kernel does not notify of changes, so they are
 * read every second.
 */
export class HostSettings {
  readonly #host: Host;
  readonly #namespace: Namespace;
  /** The loopback link's settings before this agent changed them, by name. */
  readonly #loopbackBefore = new Map<string, string>();
  #loopbackSeen: string | null = null;
  /** Where the switches are read: names of devices, `all` and `default`. */
  #places: readonly string[] = ["all"];

  constructor(host: Host, namespace: Namespace) {
    this.#host = host;
    this.#namespace = namespace;
  }

  /**
   * Finds the devices whose switches matter. With the guard, these are the devices that have this host's VTEP
   * address: the guard drops packets that leave by other devices. Without the guard every device matters,
   * also future ones.
   */
  async lookAtDevices(
    connection: Connection,
    { own, isGuarded }: { readonly own: IpAddress; readonly isGuarded: boolean },
    pause: () => Promise<void>,
  ): Promise<void> {
    const links = await connection.dumpInParts(dumpLinks(), pause);
    const addresses = await connection.dumpInParts(dumpAddresses(), pause);
    const ofOwn = new Set(
      addresses.filter(({ address }) => address.equals(own)).map(({ index }) => index),
    );
    const devices = links.filter(({ index, loopback }) =>
      !loopback && (!isGuarded || ofOwn.has(index))
    );
    this.#places = [
      "all",
      ...isGuarded ? [] : ["default"],
      ...devices.map(({ name }) => name),
    ];
  }

  /** Why this host cannot encrypt networks now; null when it can. */
  refusal(family: IpFamily): string | null {
    const settings = this.#places.flatMap((where) =>
      SWITCHES[family].map((name) => `net/ipv${family}/conf/${where}/${name}`)
    );
    for (const [setting, value] of this.#host.readSysctls(this.#namespace, settings)) {
      if (value === "0") continue;
      return `the sysctl ${setting} is ${value}, so packets would bypass the IPsec policies. Set ` +
        `it to 0 (sysctl -w ${setting.replaceAll("/", ".")}=0)`;
    }
    return null;
  }

  /** Reads the loopback link's setting: about nine system calls, too many for each network of a round. */
  lookAtLoopback(family: IpFamily): void {
    this.#loopbackSeen = this.#read(loopbackSetting(family));
  }

  /**
   * The change that makes policies apply to packets over the loopback link too; null when
   * {@linkcode lookAtLoopback} found it already made.
   */
  loopbackChange(family: IpFamily): HostSetting | null {
    if (this.#loopbackSeen === null || this.#loopbackSeen === "0") return null;
    return { name: loopbackSetting(family), value: "0" };
  }

  /**
   * The change that restores the loopback link's setting after the last encrypted network; null if none is
   * due.
   */
  loopbackRestoration(
    family: IpFamily,
    found: "changed-by-us" | "unknown",
  ): HostSetting | null {
    const name = loopbackSetting(family);
    // A previous agent may have changed it. Before that it had the kernel's default.
    const before = this.#loopbackBefore.get(name) ??
      (found === "changed-by-us" ? LOOPBACK_DEFAULTS[family] : null);
    if (before === null) return null;
    const value = this.#read(name);
    return value === null || value === before ? null : { name, value: before };
  }

  /** Makes the change of {@linkcode loopbackChange} or {@linkcode loopbackRestoration}. */
  apply({ kind, name, value }: SettingOperation): void {
    const before = this.#read(name);
    this.#host.writeSysctl(this.#namespace, name, value);
    this.#loopbackSeen = value;
    if (kind === "restore-host-setting") this.#loopbackBefore.delete(name);
    else if (before !== null && !this.#loopbackBefore.has(name)) {
      this.#loopbackBefore.set(name, before);
    }
  }

  #read(name: string): string | null {
    return this.#host.readSysctls(this.#namespace, [name]).get(name) ?? null;
  }
}

function loopbackSetting(family: IpFamily): string {
  return `net/ipv${family}/conf/lo/disable_policy`;
}
