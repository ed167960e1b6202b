import { isRoot } from "./process.ts";

/** The capabilities that the agent uses. */
export type Capability =
  | "CAP_DAC_READ_SEARCH"
  | "CAP_NET_BIND_SERVICE"
  | "CAP_NET_BROADCAST"
  | "CAP_NET_ADMIN"
  | "CAP_NET_RAW"
  | "CAP_SYS_CHROOT"
  | "CAP_SYS_PTRACE"
  | "CAP_SYS_ADMIN";

/** The bits of linux/capability.h. */
const BITS: Readonly<Record<Capability, bigint>> = {
  CAP_DAC_READ_SEARCH: 2n,
  CAP_NET_BIND_SERVICE: 10n,
  CAP_NET_BROADCAST: 11n,
  CAP_NET_ADMIN: 12n,
  CAP_NET_RAW: 13n,
  CAP_SYS_CHROOT: 18n,
  CAP_SYS_PTRACE: 19n,
  CAP_SYS_ADMIN: 21n,
};
/** Without these, the agent never becomes ready. */
const ESSENTIAL = ["CAP_NET_ADMIN", "CAP_NET_BROADCAST", "CAP_SYS_ADMIN"] as const;

/** Whether this process has a capability in its own user namespace. */
export function hasCapability(name: Capability): boolean {
  const effective = Deno.readTextFileSync("/proc/self/status").match(/^CapEff:\s*(\w+)$/m)?.[1];
  return (BigInt(`0x${effective ?? 0}`) >> BITS[name] & 1n) === 1n;
}

/** Why this process cannot make networks, and what to do; null if it can. */
export function privilegeProblem(): string | null {
  if (!isRoot()) {
    return "Only root can create networks. Run this command as root, for example with sudo";
  }
  const lacking = ESSENTIAL.filter((one) => !hasCapability(one));
  if (lacking.length === 0) return null;
  const names = lacking.join(", ");
  return `Cannot create networks: root lacks ${names} here. Run this command on the host, or grant ` +
    "the container each capability with --cap-add";
}
