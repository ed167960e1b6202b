import { type Id, RepeatingTask } from "../../base/mod.ts";
import type { DockerFault, JoinableNetwork, KnownFault, Projection } from "../../model/mod.ts";
import { type Listing, listingOf } from "./listing.ts";
import {
  type AttachedWorkload,
  dockerClients,
  namedClients,
  type SocketClient,
} from "./mounts/clients.ts";
import { dockerReaderFaults } from "./mounts/docker_readers.ts";
import { mountFaults } from "./mounts/mount_faults.ts";
import { inspectPodmanLabels, PodmanLabels } from "./podman_labels.ts";
import { Publisher, type PublisherOptions } from "./publisher.ts";
import { Sockets, type SocketsOptions } from "./sockets.ts";
import { unreadNetworks } from "./unread_networks.ts";
import { unsharedLabelFaults } from "./unshared_labels.ts";

/** How long to wait after a socket could not be opened. */
const RETRY_MS = 2_000;
/** How long to wait before another attempt to delete a directory that is still mounted. No event tells of an unmount. */
const UNMOUNT_MS = 30_000;
/** How long a fault of a mount or a label must last before it is reported. */
const SETTLING_MS = 2_000;

/** What {@linkcode Discovery} works with. The constructor calls none of the functions. */
export interface DiscoveryOptions extends PublisherOptions, SocketsOptions {
  /** Which hosts answer this host's echoes. */
  readonly peers: { answers(networkId: Id, nodeId: Id): boolean };
  /** Those of all runtimes. */
  readonly attachments: () => readonly AttachedWorkload[];
  /** The problems that Docker has with the cluster's networks. */
  readonly dockerFaults: () => readonly DockerFault[];
  /** Absent: it runs Podman's command. */
  readonly inspectPodman?: typeof inspectPodmanLabels;
}

/** Publishes this host's containers, and serves the listings that it may read. Without any, it has no timer, file or socket. */
export class Discovery {
  readonly #options: DiscoveryOptions;
  readonly #publisher: Publisher;
  readonly #sockets: Sockets;
  readonly #podman: PodmanLabels;
  readonly #serving: RepeatingTask;
  /** As of the kernel's last round. Null: the host has no projection. */
  #listings: readonly Listing[] | null = null;
  #clients: readonly SocketClient[] = [];
  /** When each fault of a mount or a label was first seen. */
  #seenSinceMs = new Map<string, number>();

  /** Nothing happens before the first call. */
  constructor(options: DiscoveryOptions) {
    this.#options = options;
    this.#publisher = new Publisher(options);
    this.#sockets = new Sockets(options);
    this.#podman = new PodmanLabels(options.inspectPodman ?? inspectPodmanLabels, options.logger);
    this.#serving = new RepeatingTask(options.clock, () => this.#serve());
  }

  /** Brings back the directories after a boot. Call it before any runtime may start containers. */
  restoreDirectories(): void {
    this.#sockets.restore();
  }

  /** Call it when the kernel has had a round, so that it can reach each container that is listed. */
  update(): void {
    const { agent, peers } = this.#options;
    const projection = agent().projection();
    if (projection !== null) {
      this.#listings = (projection.listings === undefined ? [] : projection.networks).flatMap((
        one,
      ) => listingOf(projection, one, (nodeId) => peers.answers(one.id, nodeId)) ?? []);
    }
    this.containersChanged();
  }

  /** Call it when the runtime has said something new. */
  containersChanged(): void {
    this.#publisher.update();
    void this.#serving.want();
  }

  /**
   * Call it before the runtime learns of these networks. Docker mounts a container's directories before it attaches the
   * container, so the projection tells of a network's successor too late.
   */
  noteNetworks(networks: readonly JoinableNetwork[]): void {
    if (networks === this.#sockets.joinable || this.#serving.isClosed) return;
    this.#sockets.noteNetworks(networks);
    void this.#serving.want();
  }

  /** The containers that are not listed, the sockets that are not open, and the mounts that cannot work. */
  faults(): readonly KnownFault[] {
    const [projection, listings] = [this.#options.agent().projection(), this.#listings];
    const own = [...this.#publisher.faults(), ...this.#sockets.faults()];
    if (projection === null || listings === null) return own;
    const served = { projection, listings, roots: this.#sockets.roots };
    const mounts = [
      ...mountFaults(this.#clients, served),
      ...dockerReaderFaults(this.#options.runtime, this.#clients, served),
    ];
    return [...own, ...this.#lasting([...mounts, ...this.#labelFaults(projection)])];
  }

  /** Whether the workload with this name reads a merged socket. It then finds the containers of its networks by their addresses. */
  isProxy(name: string): boolean {
    return this.#clients.some((one) =>
      one.name.toLowerCase() === name && one.directories.some(({ kind }) => kind === "proxy")
    );
  }

  /** Closes the sockets. The directories stay for the next agent. */
  async close(): Promise<void> {
    this.#publisher.close();
    this.#podman.close();
    this.#serving.close();
    await this.#sockets.close();
  }

  #serve(): void {
    const { agent, runtime, attachments } = this.#options;
    const { roots } = this.#sockets;
    const names = this.#listings?.length
      ? roots.proxy.entries().flatMap(({ name, isDirectory }) =>
        isDirectory && /^\w/.test(name) ? name : []
      )
      : [];
    this.#clients = [
      ...dockerClients(runtime, roots, agent().projection()),
      ...names.length > 0 ? namedClients(attachments(), names) : [],
    ];
    this.#sockets.update(this.#listings, this.#clients);
    if (this.#sockets.hasFailed) this.#serving.later(RETRY_MS);
    if (roots.network.isWaiting) this.#serving.later(UNMOUNT_MS);
  }

  /** While a container starts or stops, the runtime and the agent disagree about its networks for a moment. */
  #lasting(faults: readonly KnownFault[]): readonly KnownFault[] {
    const [before, nowMs] = [this.#seenSinceMs, this.#options.clock.monotonicMs()];
    this.#seenSinceMs = new Map();
    return faults.filter(({ code, subject }) => {
      const sinceMs = before.get(`${code} ${subject}`) ?? nowMs;
      this.#seenSinceMs.set(`${code} ${subject}`, sinceMs);
      return nowMs - sinceMs >= SETTLING_MS;
    });
  }

  #labelFaults(projection: Projection): readonly KnownFault[] {
    const { runtime, attachments, dockerFaults } = this.#options;
    const sharing = projection.networks.filter(({ shareLabels }) => shareLabels);
    const onSharing = sharing.length === 0
      ? []
      : attachments().filter(({ interfaces }) =>
        interfaces.some(({ networkId }) => sharing.some(({ id }) => id === networkId))
      );
    const all = [...sharing, ...this.#sockets.joinable ?? []];
    const faults = unsharedLabelFaults({
      projection,
      prefixes: [...new Set(all.flatMap(({ shareLabels = [] }) => shareLabels))],
      runtime,
      hasClients: this.#clients.some(({ isRunning }) => isRunning),
      unread: unreadNetworks(sharing, {
        nodeId: projection.node.id,
        listings: this.#listings ?? [],
        runtime,
        roots: this.#sockets.roots,
      }),
      podman: this.#podman.of(onSharing),
    });
    if (faults.length === 0) return faults;
    // A container that has lost a network already has a fault, with the advice that works.
    const disconnected = new Set(
      dockerFaults().flatMap(({ code, containers }) =>
        code.startsWith("container-network-") || code === "sidecar-detached" ? containers : []
      ),
    );
    return faults.filter(({ subject }) => !disconnected.has(subject ?? ""));
  }
}
