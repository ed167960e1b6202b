import type { Cancel, IpAddress } from "../../base/mod.ts";
import type { Transport } from "../../lib/netlink/mod.ts";
import type { NamespaceIdentity, PublishedPort, WorkloadTarget } from "../../model/mod.ts";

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

/** A port of the host, wherever it leads. */
export type HostPort = Pick<PublishedPort, "protocol" | "hostAddress" | "hostPort">;

/** A port of the host that no other program can have. */
export interface HeldPort {
  /** Gives it back. */
  close(): void;
}

/** A port whose IPv6 clients this process connects with an IPv4 server. */
export interface RelayedPort {
  /** TCP or UDP. */
  readonly protocol: HostPort["protocol"];
  /** The same at both addresses. */
  readonly port: number;
  /** The IPv6 address at which it listens. */
  readonly from: string;
  /** The IPv4 address of the server, which the host's namespace reaches. */
  readonly to: string;
}

/** The addresses of a packet, both of one family. */
export interface PacketEnds {
  /** An address of the namespace that sends it. */
  readonly from: IpAddress;
  /** Its destination. */
  readonly to: IpAddress;
}

/** Sends Ethernet frames out at interfaces of a namespace. */
export interface FrameSender {
  /** Sends one frame, its Ethernet header included. */
  send(interfaceIndex: number, frame: Uint8Array): void;
  /** Closing it again does nothing. */
  close(): void;
}

/** Which frames of an interface to receive, and how to send. */
export interface FrameChoice {
  readonly interfaceIndex: number;
  readonly etherType: number;
  /** Frames of any type with this source address are received, too. */
  readonly orSource?: Uint8Array | undefined;
  /** Whether each frame has a `struct virtio_net_hdr` before it. */
  readonly hasVirtioHeader?: boolean;
}

/** An interface that is open for frames. */
export interface FrameChannel {
  /** Sends one frame, its Ethernet header included. @throws when the interface is down */
  send(frame: Uint8Array): void;
  /** Takes some ms. Closing it again does nothing. */
  close(): void;
}

/** Receives the frames of an interface. */
export interface FrameListener {
  /** A frame has come in, with its Ethernet header. */
  onFrame(frame: Uint8Array): void;
  /** The interface is gone, or down: no more frames will come. */
  onLost(): void;
}

/** A setting that keeps the kernel from loading a module. */
export interface ModuleBlock {
  readonly module: string;
  /** The path of a file, or "the kernel command line". */
  readonly source: string;
}

/** A process, as an error names it. */
export interface ProcessName {
  /** Its number. */
  readonly pid: number;
  /** Name of its program (`/proc/<pid>/comm`). */
  readonly command: string;
}

/**
 * Everything that the kernel side needs of the machine. One object is one host: a network namespace whose routes
 * are the underlay, and a set of namespace names (`/run/netns`).
 *
 * All calls are synchronous and quick. A call that fails throws an error that names the call, its object and
 * the reason.
 */
export interface Host {
  /** The name of this host for people and for the cluster. */
  hostname(): string;
  /** What `uname -r` prints, for a message about what this kernel lacks. */
  kernelRelease(): string;
  /** Whether the kernel has `esp4_offload` or `esp6_offload` now, loaded or built in. True when that cannot be ruled out. */
  hasEspOffload(): Promise<boolean>;
  /** What keeps the kernel from loading these modules. Never throws. */
  findModuleBlocks(modules: readonly string[]): readonly ModuleBlock[];

  /** The namespace whose routes are the underlay. */
  openHostNamespace(): Namespace;
  /**
   * Makes a namespace that lives as long as its name. It gets the name last: if this process is killed, there
   * is either no namespace of that name, or one that is prepared.
   *
   * @throws when the name is taken
   */
  createNamed(name: string, prepare: (namespace: Namespace) => void): Namespace;
  /** Makes a namespace that ends when it and its sockets are closed. */
  createUnnamed(): Namespace;
  /** Does nothing when the name is gone already. */
  deleteNamed(name: string): void;
  /** Null when there is no namespace of this name. */
  openNamed(name: string): Namespace | null;
  /** Identity of the namespace that has this name now, or null; quicker than opening it. */
  identifyNamed(name: string): NamespaceIdentity | null;
  /** All names that stand for a namespace. */
  listNamed(): readonly string[];
  /** Null when the path does not stand for a namespace (yet), or the process has ended. */
  openTarget(target: WorkloadTarget): Namespace | null;

  /** An rtnetlink socket. */
  openTransport(namespace: Namespace): Transport;
  /** An xfrm socket. @throws when the kernel has no IPsec */
  openXfrmTransport(namespace: Namespace): Transport;
  /** An nf_tables socket. @throws when the kernel has no nfnetlink */
  openNftTransport(namespace: Namespace): Transport;
  /** A generic netlink socket. */
  openGenericTransport(namespace: Namespace): Transport;
  /**
   * Follows multicast groups (`RTNLGRP_…`) of a namespace, and of all namespaces that have an nsid in it.
   * Callbacks come from the event loop.
   */
  watch(namespace: Namespace, groups: readonly number[], listener: NotificationListener): Cancel;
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
  /** Text of a file below `/proc/thread-self/net`, for the host's namespace; null: no such file. */
  readHostNetFile(name: string): string | null;
  /** The same for a different namespace. */
  readNetFile(namespace: Namespace, name: string): string | null;
  /** The version of the program `nft`, such as `1.0.6`; null: it is not installed. */
  nftVersion(): Promise<string | null>;
  /** Runs `firewall-cmd`, which talks to firewalld. @returns whether it succeeded */
  runFirewallCmd(...args: readonly string[]): Promise<boolean>;
  /**
   * Holds a port of the host. Packets that come to it are dropped, because rules should have led them elsewhere.
   *
   * @returns `taken` when a program has it, `no-address` when the host does not have that address
   */
  holdPort(port: HostPort): HeldPort | "taken" | "no-address";
  /** Relays a port of a namespace. Closing it ends its connections. @throws when it cannot listen there */
  relayPort(namespace: Namespace, port: RelayedPort): HeldPort;

  /** Sends whole TCP segments from a namespace, and keeps no socket. */
  sendTcp(namespace: Namespace, ends: PacketEnds, segments: readonly Uint8Array[]): void;

  /** Opens a socket that sends frames from a namespace. */
  openFrameSender(namespace: Namespace): FrameSender;
  /**
   * Opens an interface to send frames, and to receive those of one EtherType. If the interface is a port of a
   * bridge, frames are received before the bridge takes them. Callbacks come from the event loop.
   *
   * @throws when there is no such interface
   */
  openFrames(
    namespace: Namespace,
    what: FrameChoice,
    listener: FrameListener,
  ): FrameChannel;
  /** The frames of one EtherType that an interface without a queue sends during `action`. Takes some ms. */
  captureSent(
    namespace: Namespace,
    what: { readonly interfaceIndex: number; readonly etherType: number },
    action: () => void,
  ): readonly Uint8Array[];
  /** Numbers of the processors from which frames can be sent. */
  processors(): readonly number[];
  /** Runs a synchronous action on one of the processors. */
  onProcessor(processor: number, action: () => void): void;
  /** Processes that have a descriptor of this socket (inode of sockfs) open. */
  processesWithSocket(inode: number): readonly ProcessName[];
}
