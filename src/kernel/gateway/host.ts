import type { Cancel } from "../../base/mod.ts";
import type { PublishedPort, WorkloadTarget } from "../../model/mod.ts";
import type { IpsecHost, Namespace, NotificationListener } from "../ipsec/mod.ts";

/** A port of the host, wherever it leads. */
export type HostPort = Pick<PublishedPort, "protocol" | "hostAddress" | "hostPort">;

/** A port of the host that no other program can have. */
export interface HeldPort {
  /** Gives it back. */
  close(): void;
}

/** Everything that the gateway needs of the machine. {@linkcode IpsecHost} has the rules for all calls. */
export interface GatewayHost extends IpsecHost {
  /** Null when there is no namespace of this name. */
  openNamed(name: string): Namespace | null;
  /** Null when the path does not stand for a namespace (yet), or the process has ended. */
  openTarget(target: WorkloadTarget): Namespace | null;
  /**
   * Follows multicast groups (`RTNLGRP_…`) of a namespace, and of all namespaces that have an nsid in it.
   * Callbacks come from the event loop.
   */
  watch(namespace: Namespace, groups: readonly number[], listener: NotificationListener): Cancel;
  /** Text of a file below `/proc/thread-self/net`, for the host's namespace; null: no such file. */
  readHostNetFile(name: string): string | null;
  /** Runs `firewall-cmd`, which talks to firewalld. @returns whether it succeeded */
  runFirewallCmd(...args: readonly string[]): Promise<boolean>;
  /**
   * Holds a port of the host. Packets that come to it are dropped, because rules should have led them elsewhere.
   *
   * @returns `taken` when a program has it, `no-address` when the host does not have that address
   */
  holdPort(port: HostPort): HeldPort | "taken" | "no-address";
}
