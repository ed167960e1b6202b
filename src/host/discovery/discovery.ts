import { type Id, messageOf, RepeatingTask } from "../../base/mod.ts";
import type { JoinableNetwork, KnownFault } from "../../model/mod.ts";
import { ListingDirectories, SOCKET_NAME } from "./directories.ts";
import { type Listing, listingOf } from "./listing.ts";
import { ListingServer } from "./listing_server.ts";
import { Publisher, type PublisherOptions } from "./publisher.ts";

/** How long to wait after a socket could not be opened. */
const RETRY_MS = 2_000;

/** What {@linkcode Discovery} works with. The constructor calls none of the functions. */
export interface DiscoveryOptions extends PublisherOptions {
  /** The parent of the networks' directories. */
  readonly directory: string;
  /** Which hosts answer this host's echoes. */
  readonly peers: { answers(networkId: Id, nodeId: Id): boolean };
}

/** Publishes this host's containers, and serves the listings that it may read. Without any, it has no timer, file or socket. */
export class Discovery {
  readonly #options: DiscoveryOptions;
  readonly #publisher: Publisher;
  readonly #directories: ListingDirectories;
  readonly #serving: RepeatingTask;
  /** By network. */
  readonly #servers = new Map<Id, { readonly name: string; readonly server: ListingServer }>();
  /** Why the socket of a network is not open, by its name. */
  readonly #failures = new Map<string, string>();
  readonly #closing = new Set<Promise<void>>();
  /** The networks whose names a different network still uses here. */
  readonly #successors = new Map<string, JoinableNetwork>();
  #joinable: readonly JoinableNetwork[] = [];

  /** Nothing happens before the first {@linkcode Discovery.update}. */
  constructor(options: DiscoveryOptions) {
    this.#options = options;
    this.#publisher = new Publisher(options);
    this.#directories = new ListingDirectories(options.directory);
    this.#serving = new RepeatingTask(options.clock, () => this.#serve());
  }

  /** Call it when the kernel has had a round, so that it can reach each container that is listed. */
  update(): void {
    this.#publisher.update();
    void this.#serving.want();
  }

  /** Call it when the runtime has said something new. */
  containersChanged(): void {
    this.#publisher.update();
  }

  /**
   * Call it before the runtime learns of these networks. Docker mounts a container's directories before it attaches the
   * container, so the projection tells of a network's successor too late.
   */
  noteNetworks(networks: readonly JoinableNetwork[]): void {
    if (networks === this.#joinable) return;
    this.#joinable = networks;
    const served = new Map(this.#servers.entries().map(([id, { name }]) => [name, id]));
    this.#successors.clear();
    for (const network of networks) {
      const { id, name } = network;
      if (!served.has(name)) this.#attempt(name, () => this.#directories.assign(network));
      // Either the list or the projection is outdated. The end of the served network shows which.
      else if (served.get(name) !== id) this.#successors.set(name, network);
    }
  }

  /** The containers that are not listed, the sockets that are not open, and the mounts that cannot work. */
  faults(): readonly KnownFault[] {
    const failed = [...this.#failures].map(([subject, reason]): KnownFault => (
      { code: "listing-failed", subject, arguments: { reason } }
    ));
    return [...this.#publisher.faults(), ...failed, ...this.#mountFaults()];
  }

  /** Closes the sockets. The directories stay for the next agent. */
  async close(): Promise<void> {
    this.#publisher.close();
    this.#serving.close();
    await Promise.all([
      ...this.#servers.values().map(({ server }) => server.drain()),
      ...this.#closing,
    ]);
  }

  #serve(): void {
    const { agent, peers } = this.#options;
    const projection = agent().projection();
    if (projection === null) return;
    const listings = projection.listings === undefined
      ? []
      : projection.networks.flatMap((one) =>
        listingOf(projection, one, (nodeId) => peers.answers(one.id, nodeId)) ?? []
      );
    this.#failures.clear();
    for (const id of this.#servers.keys()) {
      if (!listings.some(({ network }) => network.id === id)) this.#stop(id);
    }
    for (const listing of listings) {
      const running = this.#servers.get(listing.network.id);
      if (running !== undefined) running.server.update(listing);
      else this.#attempt(listing.network.name, () => this.#start(listing));
    }
  }

  #start(listing: Listing): void {
    const { id, name } = listing.network;
    const listen = this.#directories.listenerFor({ id, name });
    this.#servers.set(id, {
      name,
      server: new ListingServer(this.#options.clock, listing, listen),
    });
  }

  #stop(networkId: Id): void {
    const running = this.#servers.get(networkId);
    if (running === undefined) return;
    this.#servers.delete(networkId);
    const closed = running.server.close().finally(() => this.#closing.delete(closed));
    this.#closing.add(closed);
    const successor = this.#successors.get(running.name);
    this.#successors.delete(running.name);
    this.#attempt(running.name, () => {
      this.#directories.removeSocket(running.name);
      if (successor !== undefined) this.#directories.assign(successor);
    });
  }

  /** A full run directory must not stop the agent. */
  #attempt(name: string, action: () => void): void {
    try {
      action();
    } catch (error) {
      this.#failures.set(name, messageOf(error));
      this.#serving.later(RETRY_MS);
    }
  }

  #mountFaults(): readonly KnownFault[] {
    const { directory, runtime, agent } = this.#options;
    const below = (source: string): readonly string[] => {
      const path = source.replace(/^\/var\/run\//, "/run/");
      return path.startsWith(`${directory}/`) ? path.slice(directory.length + 1).split("/") : [];
    };
    const { networks = [], listings = [] } = agent().projection() ?? {};
    const isRead = (name: string): boolean =>
      listings.some(({ networkId }) =>
        networks.some((one) => one.id === networkId && one.name === name)
      );
    return runtime.mounts((source) => below(source).length > 0).flatMap(
      ({ container: subject, source }): KnownFault[] => {
        const [network = "", file] = below(source);
        if (file === SOCKET_NAME) {
          const directory = this.#directories.pathOf(network);
          return [{ code: "listing-socket-mounted", subject, arguments: { directory } }];
        }
        if (network === "" || networks.length === 0 || isRead(network)) return [];
        return [{ code: "listing-not-served", subject, arguments: { network } }];
      },
    );
  }
}
