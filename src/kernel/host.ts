import type { Cancel, Id } from "../base/mod.ts";
import type { NamespaceIdentity } from "../model/mod.ts";
import type { GatewayHost } from "./gateway/mod.ts";
import type { Namespace, NotificationListener } from "./ipsec/mod.ts";

export type { Namespace, NotificationListener };

/** Sends Ethernet frames out at interfaces of a namespace. */
export interface FrameSender {
  /** Sends one frame, its Ethernet header included. */
  send(interfaceIndex: number, frame: Uint8Array): void;
  /** Closing it again does nothing. */
  close(): void;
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

/** Answers the names that workloads ask for. */
export interface NameService {
  /**
   * Answers at an address of a network's sandbox.
   *
   * @returns a function that ends it
   * @throws when the address is missing or in use
   */
  open(sandbox: Namespace, networkId: Id, ip: string): Cancel;
}

/** A process, as an error names it. */
export interface ProcessName {
  /** Its number. */
  readonly pid: number;
  /** Name of its program (`/proc/<pid>/comm`). */
  readonly command: string;
}

/**
 * Everything that the overlay needs of the machine. One object is one host: a network namespace whose routes
 * are the underlay, and a set of namespace names (`/run/netns`).
 *
 * All calls are synchronous and quick. A call that fails throws an error that names the call, its object and
 * the reason.
 */
export interface Host extends GatewayHost {
  /** The name of this host for people and for the cluster. */
  hostname(): string;
  /** Identity of the namespace that has this name now, or null; quicker than opening it. */
  identifyNamed(name: string): NamespaceIdentity | null;
  /** All names that stand for a namespace. */
  listNamed(): readonly string[];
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
    what: { readonly interfaceIndex: number; readonly etherType: number },
    listener: FrameListener,
  ): FrameChannel;
  /** Numbers of the processors from which frames can be sent. */
  processors(): readonly number[];
  /** Runs a synchronous action on one of the processors. */
  onProcessor(processor: number, action: () => void): void;
  /** Processes that have a descriptor of this socket (inode of sockfs) open. */
  processesWithSocket(inode: number): readonly ProcessName[];
}
