import type { Cancel } from "../../base/mod.ts";
import type {
  FrameChannel,
  FrameChoice,
  FrameListener,
  FrameSender,
  HeldPort,
  Host,
  ModuleBlock,
  Namespace,
  NotificationListener,
  ProcessName,
  RelayedPort,
} from "../../kernel/mod.ts";
import { IPPROTO, type Transport } from "../../lib/netlink/mod.ts";
import {
  captureSent,
  createNamedNamespace,
  createNamespace,
  deleteNamedNamespace,
  holdPort,
  hostname,
  identifyNamedNamespace,
  inNamespace,
  listNamedNamespaces,
  namedNamespacePath,
  NetworkNamespace,
  onProcessor,
  openCurrentNamespace,
  openNamespace,
  openNetlinkSocket,
  PacketSocket,
  processors,
  RawSender,
  readSysctls,
  systemClock,
  type Watcher,
  writeSysctl,
} from "../../lib/sys/mod.ts";
import type { NamespaceIdentity, PublishedPort, WorkloadTarget } from "../../model/mod.ts";
import { EspOffload } from "./esp_offload.ts";
import { findModuleBlocks } from "./module_blocks.ts";
import { PortRelays } from "./port_relay.ts";
import { processesWith } from "./processes.ts";
import { type MachineWorkloads, nullIfAbsent } from "./workloads.ts";

/** The network namespace of this process as the overlay's host. */
export class MachineHost implements Host {
  readonly #watcher: Watcher;
  readonly #relays = new PortRelays(systemClock);
  readonly #espOffload = new EspOffload(Deno.osRelease());
  readonly #workloads: Pick<MachineWorkloads, "open">;

  /** Gets notifications through `watcher`, and namespaces of workloads from `workloads`. */
  constructor(watcher: Watcher, workloads: Pick<MachineWorkloads, "open">) {
    this.#watcher = watcher;
    this.#workloads = workloads;
  }

  /** As `gethostname(2)` gives it. */
  hostname(): string {
    return hostname();
  }

  /** What `uname -r` prints. */
  kernelRelease(): string {
    return Deno.osRelease();
  }

  /** Whether the kernel has the offload of ESP now, or may have it. */
  hasEspOffload(): Promise<boolean> {
    return this.#espOffload.isPresent();
  }

  /** What keeps the kernel from loading these modules. */
  findModuleBlocks(modules: readonly string[]): readonly ModuleBlock[] {
    return findModuleBlocks(modules);
  }

  /** The namespace whose routes are the underlay. */
  openHostNamespace(): Namespace {
    return openCurrentNamespace();
  }

  /** Null when there is no namespace of this name. */
  openNamed(name: string): NetworkNamespace | null {
    return nullIfAbsent(() => openNamespace(namedNamespacePath(name)));
  }

  /** The namespace that has this name now, or null. */
  identifyNamed(name: string): NamespaceIdentity | null {
    return identifyNamedNamespace(name);
  }

  /** Makes a namespace that exists until its name is deleted. It gets the name last, after `prepare`. */
  createNamed(name: string, prepare: (namespace: Namespace) => void): NetworkNamespace {
    return createNamedNamespace(name, prepare);
  }

  /** Makes a namespace that ends when it and its sockets are closed. */
  createUnnamed(): NetworkNamespace {
    return createNamespace();
  }

  /** Deletes a namespace by its name; does nothing when there is none. */
  deleteNamed(name: string): void {
    deleteNamedNamespace(name);
  }

  /** Names that belong to a namespace now. */
  listNamed(): readonly string[] {
    return listNamedNamespaces();
  }

  /** Null when the workload is not there, or no longer there. */
  openTarget(target: WorkloadTarget): Namespace | null {
    return this.#workloads.open(target);
  }

  /** An rtnetlink socket in a namespace that this object has opened. */
  openTransport(namespace: Namespace): Transport {
    return openNetlinkSocket({ family: "route", namespace: own(namespace) });
  }

  /** A packet socket in a namespace that this object has opened. */
  openFrameSender(namespace: Namespace): FrameSender {
    return new PacketSocket(own(namespace));
  }

  /** Sends and hears frames of one EtherType at an interface of a namespace. */
  openFrames(
    namespace: Namespace,
    what: FrameChoice,
    listener: FrameListener,
  ): FrameChannel {
    return this.#watcher.openFrames({ ...what, namespace: own(namespace) }, listener);
  }

  /** The frames of one EtherType that an interface without a queue sends during `action`. */
  captureSent(
    namespace: Namespace,
    what: { readonly interfaceIndex: number; readonly etherType: number },
    action: () => void,
  ): readonly Uint8Array[] {
    return captureSent({ ...what, namespace: own(namespace) }, action);
  }

  /** Numbers of the processors from which frames can be sent. */
  processors(): readonly number[] {
    return processors();
  }

  /** Runs a synchronous function on one of them. */
  onProcessor(processor: number, action: () => void): void {
    onProcessor(processor, action);
  }

  /** Follows multicast groups of a namespace and of all namespaces that have an nsid in it. */
  watch(namespace: Namespace, groups: readonly number[], listener: NotificationListener): Cancel {
    return this.#watcher.subscribe(
      { family: "route", groups, namespaces: "all", namespace: own(namespace) },
      listener,
    );
  }

  /** An xfrm socket in a namespace that this object has opened. */
  openXfrmTransport(namespace: Namespace): Transport {
    return openNetlinkSocket({ family: "xfrm", namespace: own(namespace) });
  }

  /** An nf_tables socket in a namespace that this object has opened. */
  openNftTransport(namespace: Namespace): Transport {
    return openNetlinkSocket({ family: "netfilter", namespace: own(namespace) });
  }

  /** A generic netlink socket in a namespace that this object has opened. */
  openGenericTransport(namespace: Namespace): Transport {
    return openNetlinkSocket({ family: "generic", namespace: own(namespace) });
  }

  /** Follows multicast groups of xfrm or nf_tables in one namespace. */
  watchOthers(
    namespace: Namespace,
    what: Parameters<Host["watchOthers"]>[1],
    listener: NotificationListener,
  ): Cancel {
    return this.#watcher.subscribe(
      { ...what, namespaces: "own", namespace: own(namespace) },
      listener,
    );
  }

  /** Reads kernel settings. Those that the kernel does not have are left out. */
  readSysctls(namespace: Namespace, names: readonly string[]): ReadonlyMap<string, string> {
    return readSysctls(own(namespace), names);
  }

  /** Changes a kernel setting. */
  writeSysctl(namespace: Namespace, name: string, value: string): void {
    writeSysctl(own(namespace), name, value);
  }

  /** Holds a port of this namespace. */
  holdPort(
    { protocol, hostAddress, hostPort }: PublishedPort,
  ): HeldPort | "taken" | "no-address" {
    const namespace = own(this.openHostNamespace());
    try {
      return holdPort({ namespace, protocol, address: hostAddress, port: hostPort });
    } finally {
      namespace.close();
    }
  }

  /** Relays a port of a namespace that this object has opened. */
  relayPort(namespace: Namespace, port: RelayedPort): HeldPort {
    return this.#relays.open(port, (open) => inNamespace(own(namespace), open));
  }

  /** As {@linkcode Host.sendTcp}. */
  sendTcp(...[namespace, { from, to }, segments]: Parameters<Host["sendTcp"]>): void {
    using sender = new RawSender(own(namespace), from, IPPROTO.tcp);
    for (const segment of segments) sender.send(segment, to);
  }

  /** Text of a file below `/proc/thread-self/net`, or null. */
  readHostNetFile(name: string): string | null {
    return readNetFile(name);
  }

  /** The same for a different namespace. */
  readNetFile(namespace: Namespace, name: string): string | null {
    return inNamespace(own(namespace), () => readNetFile(name));
  }

  /** Runs `firewall-cmd`, which talks to firewalld. */
  async runFirewallCmd(...args: readonly string[]): Promise<boolean> {
    return await outputOf("firewall-cmd", args) !== null;
  }

  /** Asks the program. */
  async nftVersion(): Promise<string | null> {
    return / v([0-9.]+)/.exec(await outputOf("nft", ["--version"]) ?? "")?.[1] ?? null;
  }

  /** Processes that have a descriptor of this socket open. */
  processesWithSocket(inode: number): readonly ProcessName[] {
    return processesWith([`socket:[${inode}]`]);
  }
}

/** The same namespace, as this machine has opened it. */
export function own(namespace: Namespace): NetworkNamespace {
  if (namespace instanceof NetworkNamespace) return namespace;
  throw new TypeError("the namespace was opened by this machine");
}

/** Of the namespace that this thread is in. */
function readNetFile(name: string): string | null {
  try {
    return Deno.readTextFileSync(`/proc/thread-self/net/${name}`);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}

/** What a program of the system prints; null if it fails. */
async function outputOf(program: string, args: readonly string[]): Promise<string | null> {
  const command = new Deno.Command(program, {
    args: [...args],
    stdin: "null",
    stderr: "null",
    // This program may have been started with an empty PATH.
    env: { PATH: "/usr/bin:/bin:/usr/sbin:/sbin" },
  });
  try {
    const { success, stdout } = await command.output();
    return success ? new TextDecoder().decode(stdout) : null;
  } catch {
    // It is not installed, or no process could be started.
    return null;
  }
}
