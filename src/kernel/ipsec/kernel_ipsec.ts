import type { Connection } from "../../lib/netlink/mod.ts";
import type { Host, Namespace } from "../access/mod.ts";
import { Guard } from "./guard/guard.ts";
import { LiveIpsec } from "./live.ts";

/** What {@linkcode openKernelIpsec} works with. */
export interface KernelIpsecOptions {
  /** The machine. */
  readonly host: Host;
  /** The host's. */
  readonly namespace: Namespace;
  /** rtnetlink in it. */
  readonly connection: Connection;
  /** Whether its kernel supports the guard. */
  readonly canGuard: () => boolean;
  /** Called when a change in the kernel makes a round necessary. */
  readonly onNews: () => void;
}

/** The host's IPsec state and the guard beside it. */
export interface KernelIpsec {
  readonly live: LiveIpsec;
  readonly guard: Guard;
}

/** @throws when the kernel has no IPsec */
export function openKernelIpsec(options: KernelIpsecOptions): KernelIpsec {
  const { host, namespace, canGuard, onNews } = options;
  const live = new LiveIpsec(host, namespace, onNews);
  try {
    return { live, guard: new Guard(host, namespace, canGuard, onNews) };
  } catch (error) {
    live.close();
    throw error;
  }
}

/** Stops watching. The kernel keeps its state. */
export function closeKernelIpsec({ live, guard }: KernelIpsec): void {
  live.close();
  guard.close();
}
