/**
 * Whether this process can make the lab's hosts. It is tried, because capabilities, seccomp, security modules and
 * covered files of /proc can each forbid it.
 *
 * @module
 */
import { existsSync } from "node:fs";

/** `root`: it can. `user-namespace`: it can as root of a new user namespace. */
export type Privileges = "root" | "user-namespace" | "none";

/** Capabilities that the trial does not use, by their bits in linux/capability.h: CAP_NET_ADMIN and CAP_NET_RAW. */
const NETWORK_CAPABILITIES = 1n << 12n | 1n << 13n;

/** The options of `unshare` that make a user namespace. */
export const USER_NAMESPACE: readonly string[] = ["--user", "--map-root-user"];

function canMakeHost(options: readonly string[]): boolean {
  const namespaces = ["--net", "--ipc", "--uts", "--pid", "--fork", "--mount-proc"];
  const script = "mount -t sysfs sysfs /sys && cat /proc/self/status";
  const args = [...options, ...namespaces, "sh", "-c", script];
  const status = new TextDecoder().decode(
    new Deno.Command("unshare", { args }).outputSync().stdout,
  );
  const effective = BigInt(`0x${status.match(/^CapEff:\s*(\w+)$/m)?.[1] ?? 0}`);
  return (effective & NETWORK_CAPABILITIES) === NETWORK_CAPABILITIES;
}

/** Root of a user namespace, as in LXC, is not: the kernel refuses it some rules of nftables. */
function isRootOfMachine(): boolean {
  const map = "/proc/self/uid_map";
  return Deno.uid() === 0 &&
    (!existsSync(map) || Deno.readTextFileSync(map).includes("4294967295"));
}

function tryPrivileges(): Privileges {
  if (isRootOfMachine() && canMakeHost([])) return "root";
  return canMakeHost(USER_NAMESPACE) ? "user-namespace" : "none";
}

let known: Privileges | undefined;

export const privileges = (): Privileges => known ??= tryPrivileges();

/** The root of a usual container is not. */
export const isPrivileged = (): boolean => privileges() === "root";
