import type { Id, Slicer } from "../../base/mod.ts";
import { Connection } from "../../lib/netlink/mod.ts";
import { createOwned, deleteOwnLinks, hasName, type Host, type Namespace } from "../access/mod.ts";
import type { FarSide } from "../far/mod.ts";
import { maybeSandboxName, networkAlias } from "../round/mod.ts";
import { LiveSandbox } from "./live_sandbox.ts";
import { networkOf } from "./model.ts";
import { encryptedPort, isElsewhere } from "./plan.ts";

/** The open sandboxes of one host, by name: finds, makes and removes them. */
export class Sandboxes {
  readonly hostNamespace: Namespace;
  /** In the host's namespace. */
  readonly hostConnection: Connection;
  /** Where the second VXLAN devices are made. */
  readonly far: FarSide;
  readonly #host: Host;
  readonly #slicer: Slicer;
  readonly #open = new Map<string, LiveSandbox>();
  /** Names that no longer stood for their open sandbox when they were last checked. */
  readonly #maybeRenamed = new Set<string>();
  readonly #onChange: (name: string) => void;
  readonly #onPeerChange: (name: string, port: string) => void;

  constructor(
    host: Host,
    slicer: Slicer,
    far: FarSide,
    listener: {
      readonly onChange: (name: string) => void;
      readonly onPeerChange: (name: string, port: string) => void;
    },
  ) {
    this.#host = host;
    this.#slicer = slicer;
    this.far = far;
    this.#onChange = listener.onChange;
    this.#onPeerChange = listener.onPeerChange;
    this.hostNamespace = host.openHostNamespace();
    this.hostConnection = new Connection(host.openTransport(this.hostNamespace));
  }

  /** Those that are open. */
  get names(): readonly string[] {
    return [...this.#open.keys()];
  }

  /** UDP ports of the encrypted networks whose sandboxes are open. */
  get encryptedPorts(): ReadonlySet<number> {
    const ports = [...this.#open.values()].map(({ sandbox }) => encryptedPort(sandbox));
    return new Set(ports.filter((port) => port !== null));
  }

  /** Null when it is not open. */
  get(name: string): LiveSandbox | null {
    return this.#open.get(name) ?? null;
  }

  /** Names that may stand for sandboxes of ours, open or not. */
  list(): readonly string[] {
    const found = this.#host.listNamed().filter(maybeSandboxName);
    return [...new Set([...this.names, ...found])];
  }

  /** Names of open sandboxes that stand for a different namespace now, or for none. */
  renamed(): readonly string[] {
    const renamed = [...this.#open.values()].filter((live) => !this.#isNamed(live));
    for (const { name } of renamed) this.#maybeRenamed.add(name);
    return renamed.map(({ name }) => name);
  }

  /** Has everything read again. */
  readAllAgain(): void {
    this.renamed();
    for (const live of this.#open.values()) live.readAgain();
  }

  /**
   * The sandbox of this name, as it is now; null when there is none.
   *
   * An open sandbox that has lost its name is removed, because it cannot get the name back.
   */
  async look(name: string): Promise<LiveSandbox | null> {
    const live = this.#open.get(name) ?? null;
    if (live !== null && this.#maybeRenamed.delete(name) && !this.#isNamed(live)) {
      await this.remove(live);
      return this.look(name);
    }
    const current = live ?? this.#openNamed(name);
    if (current === null) return null;
    try {
      await current.look(this.hostNamespace, () => this.#slicer.pause());
    } catch (error) {
      if (live === null) this.#drop(current);
      throw error;
    }
    return current;
  }

  /** Makes an empty sandbox that is marked as ours. */
  make(name: string, networkId: Id): LiveSandbox {
    return this.#keep(name, createOwned(this.#host, name, networkAlias(networkId)));
  }

  /** The network whose sandbox this is; null when it is not ours. */
  owner(live: LiveSandbox): Id | null {
    return isElsewhere(live.sandbox) ? null : networkOf(live.sandbox);
  }

  /** Closes a sandbox that is not ours. */
  release(live: LiveSandbox): void {
    this.#drop(live);
  }

  /** Deletes our links in it, and its name if it still has it. */
  async remove(live: LiveSandbox): Promise<void> {
    const named = this.#isNamed(live);
    await this.#slicer.offThread(() => deleteOwnLinks(live.connection));
    this.#drop(live);
    if (named) this.#host.deleteNamed(live.name);
  }

  /** Closes all; the kernel goes on. */
  close(): void {
    for (const live of [...this.#open.values()]) this.#drop(live);
    this.hostConnection.close();
    this.hostNamespace.close();
  }

  #openNamed(name: string): LiveSandbox | null {
    const namespace = this.#host.openNamed(name);
    return namespace === null ? null : this.#keep(name, namespace);
  }

  #keep(name: string, namespace: Namespace): LiveSandbox {
    const live = new LiveSandbox(this.#host, this.far, name, namespace, {
      onChange: () => this.#onChange(name),
      onPeerChange: (port) => this.#onPeerChange(name, port),
    });
    this.#open.set(name, live);
    return live;
  }

  #drop(live: LiveSandbox): void {
    live.close();
    this.#open.delete(live.name);
  }

  #isNamed(live: LiveSandbox): boolean {
    return hasName(this.#host, live.namespace, live.name);
  }
}
