import type { Cancel } from "../../base/mod.ts";
import type { Transport } from "../../lib/netlink/mod.ts";
import type { NamespaceIdentity } from "../../model/mod.ts";

/** An open network namespace. It lives at least until this is closed. */
export interface Namespace {
  /** A descriptor of this process, for requests that name a namespace by it. */
  readonly fd: number;
  /** Equal for all descriptors and paths of one namespace. */
  readonly identity: NamespaceIdentity;
  /** Closing it again does nothing. */
  close(): void;
}

/** Receives the kernel's notifications. */
export interface NotificationListener {
  /**
   * Something has changed.
   *
   * @param datagram one or more netlink messages
   * @param nsid id of the namespace where it happened, or null for the watched one itself
   */
  onDatagram(datagram: Uint8Array, nsid: number | null): void;
  /** Notifications were lost: the state has to be dumped again. */
  onOverrun(): void;
}

/**
 * Everything that encryption needs of the machine. One object is one host: a network namespace whose routes
 * are the underlay, and a set of namespace names (`/run/netns`).
 *
 * All calls are synchronous and quick. A call that fails throws an error that names the call, its object and
 * the reason.
 */
export interface IpsecHost {
  /** The namespace whose routes are the underlay. */
  openHostNamespace(): Namespace;
  /**
   * Makes a namespace that lives as long as its name. It gets the name last: if this process is killed, there
   * is either no namespace of that name, or one that is prepared.
   *
   * @throws when the name is taken
   */
  createNamed(name: string, prepare: (namespace: Namespace) => void): Namespace;
  /** Does nothing when the name is gone already. */
  deleteNamed(name: string): void;
  /** An rtnetlink socket. */
  openTransport(namespace: Namespace): Transport;
  /** An xfrm socket. @throws when the kernel has no IPsec */
  openXfrmTransport(namespace: Namespace): Transport;
  /** An nf_tables socket. @throws when the kernel has no nfnetlink */
  openNftTransport(namespace: Namespace): Transport;
  /**
   * Follows multicast groups (`XFRMNLGRP_…`, `NFNLGRP_NFTABLES`) of one namespace, except for changes that
   * the socket with the port ID `notCausedBy` has made. Callbacks come from the event loop.
   */
  watchOthers(
    namespace: Namespace,
    what: {
      readonly family: "xfrm" | "netfilter";
      readonly groups: readonly number[];
      readonly notCausedBy: number;
    },
    listener: NotificationListener,
  ): Cancel;
  /** By name, as `net/ipv4/ip_forward`; settings that the kernel does not have are left out. */
  readSysctls(namespace: Namespace, names: readonly string[]): ReadonlyMap<string, string>;
  /** Sets what {@linkcode readSysctls} reads. */
  writeSysctl(namespace: Namespace, name: string, value: string): void;
}
