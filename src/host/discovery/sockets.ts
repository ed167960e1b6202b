import { type Clock, type Id, messageOf } from "../../base/mod.ts";
import type { JoinableNetwork, KnownFault } from "../../model/mod.ts";
import type { NodeFiles } from "../mod.ts";
import type { Listing } from "./listing.ts";
import {
  type DirectoryRoots,
  ownersOfProxyDirectories,
  type SocketClient,
} from "./mounts/clients.ts";
import { NetworkDirectories } from "./mounts/network_directories.ts";
import { SavedDirectories } from "./mounts/saved_directories.ts";
import { SocketDirectories } from "./mounts/socket_directories.ts";
import { ListingServer } from "./socket/listing_server.ts";

/** What {@linkcode Sockets} works with. */
export interface SocketsOptions {
  readonly clock: Clock;
  /** The state directory. */
  readonly files: NodeFiles;
  /** The parent of the networks' directories. */
  readonly directory: string;
  /** The parent of the proxies' directories. */
  readonly proxyDirectory: string;
}

/** A socket that should be open. */
interface WantedSocket {
  readonly kind: keyof DirectoryRoots;
  readonly name: string;
  readonly listings: readonly Listing[];
}

/** The open sockets of this host, and their directories. */
export class Sockets {
  readonly roots: DirectoryRoots & { readonly network: NetworkDirectories };
  readonly #clock: Clock;
  readonly #saved: SavedDirectories;
  /** A network's socket by the network's ID, and a proxy's by its path. */
  readonly #open = new Map<
    string,
    Omit<WantedSocket, "listings"> & { readonly server: ListingServer }
  >();
  readonly #closing = new Set<Promise<void>>();
  /** The proxies whose directories exist, oldest first. */
  readonly #proxies = new Set<string>();
  /** Why a socket or its directory is not as it should be, by its name. */
  readonly #failures = new Map<string, string>();
  /** Null: no leader has named them yet. */
  #joinable: readonly JoinableNetwork[] | null = null;
  /** Whether each of those has been given its name's directory. */
  #isAssigned = false;

  constructor({ clock, files, directory, proxyDirectory }: SocketsOptions) {
    this.#clock = clock;
    this.#saved = new SavedDirectories(files);
    this.roots = {
      network: new NetworkDirectories(directory),
      proxy: new SocketDirectories(proxyDirectory),
    };
  }

  /** The networks that this host may join; null: unknown. */
  get joinable(): readonly JoinableNetwork[] | null {
    return this.#joinable;
  }

  /** Whether the last change should be tried again. */
  get hasFailed(): boolean {
    return this.#failures.size > 0;
  }

  /** Brings back the directories of the last agent. */
  restore(): void {
    const { networks, proxies } = this.#saved.read();
    this.#attempt("discovery", () => this.roots.network.restore(networks));
    for (const name of proxies) this.#provideProxy(name);
  }

  /** Gives each name's directory to the network that has the name now, and creates those of the networks that share labels. */
  noteNetworks(networks: readonly JoinableNetwork[]): void {
    this.#joinable = networks;
    this.#assign();
  }

  /**
   * Opens, updates and closes sockets, and deletes the directories that nobody needs.
   *
   * @param listings null: the host has no projection, so only directories change
   */
  update(listings: readonly Listing[] | null, clients: readonly SocketClient[]): void {
    this.#failures.clear();
    const mounted = clients.flatMap(({ directories }) => directories);
    for (const { kind, name } of mounted) if (kind === "proxy") this.#provideProxy(name);
    if (listings !== null) this.#serve(wantedSockets(listings, clients, this.roots));
    if (!this.#isAssigned) this.#assign();
    // A stopped container could not start without its directory, not even on its other networks.
    const needed = new Set(mounted.flatMap(({ kind, name }) => kind === "network" ? name : []));
    const present = this.#joinable && idsOf(this.#joinable);
    for (const { id, name } of this.roots.network.provided) {
      if (present === null || present.has(id) || this.#open.has(id) || needed.has(name)) continue;
      this.#attempt(name, () => this.roots.network.removeUnlessMounted(name));
    }
    this.#saved.save({ networks: this.roots.network.provided, proxies: [...this.#proxies] });
  }

  /** The sockets that do not work, and the containers whose labels disagree. Several sockets may show the same ones. */
  faults(): readonly KnownFault[] {
    const failed = [...this.#failures].map(([subject, reason]): KnownFault => (
      { code: "listing-failed", subject, arguments: { reason } }
    ));
    const conflicts = this.#open.values().flatMap(({ server }) => server.faults());
    return [...failed, ...new Map(conflicts.map((one) => [JSON.stringify(one), one])).values()];
  }

  /** Closes the sockets. The directories stay for the next agent. */
  async close(): Promise<void> {
    await Promise.all([
      ...this.#open.values().map(({ server }) => server.drain()),
      ...this.#closing,
    ]);
  }

  #serve(wanted: ReadonlyMap<string, WantedSocket>): void {
    for (const [key, { kind, name, server }] of this.#open) {
      if (wanted.has(key)) continue;
      this.#open.delete(key);
      const closed = server.close().finally(() => this.#closing.delete(closed));
      this.#closing.add(closed);
      this.#attempt(name, () => this.roots[kind].removeSocket(name));
    }
    for (const [key, { kind, name, listings }] of wanted) {
      const open = this.#open.get(key);
      open?.server.update(listings);
      if (open !== undefined) continue;
      this.#attempt(name, () => {
        if (kind === "network") this.roots.network.provide({ id: key, name });
        const server = new ListingServer(
          this.#clock,
          name,
          listings,
          this.roots[kind].listenerFor(name),
        );
        this.#open.set(key, { kind, name, server });
      });
    }
  }

  #assign(): void {
    const served = new Map(
      this.#open.entries().flatMap(([id, { kind, name }]) =>
        kind === "network" ? [[name, id]] : []
      ),
    );
    this.#isAssigned = true;
    for (const network of this.#joinable ?? []) {
      const { id, name, shareLabels } = network;
      // Either the list or the projection is outdated. The end of the served network shows which.
      const isDone = (served.get(name) ?? id) === id &&
        this.#attempt(name, () => this.roots.network[shareLabels ? "provide" : "assign"](network));
      this.#isAssigned &&= isDone;
    }
  }

  #provideProxy(name: string): void {
    if (this.#proxies.has(name)) return;
    if (this.#attempt(name, () => this.roots.proxy.create(name))) this.#proxies.add(name);
  }

  /** A full run directory must not stop the agent. Returns whether the action has succeeded. */
  #attempt(name: string, action: () => void): boolean {
    try {
      action();
      return true;
    } catch (error) {
      this.#failures.set(name, messageOf(error));
      return false;
    }
  }
}

const joinableIds = new WeakMap<readonly JoinableNetwork[], ReadonlySet<Id>>();

function idsOf(networks: readonly JoinableNetwork[]): ReadonlySet<Id> {
  return joinableIds.getOrInsertComputed(networks, () => new Set(networks.map(({ id }) => id)));
}

/** One for each listing, and a merged one for each running proxy. That has only the networks which the proxy has joined. */
function wantedSockets(
  all: readonly Listing[],
  clients: readonly SocketClient[],
  roots: DirectoryRoots,
): ReadonlyMap<string, WantedSocket> {
  const wanted = new Map<string, WantedSocket>();
  for (const listing of all) {
    wanted.set(listing.network.id, {
      kind: "network",
      name: listing.network.name,
      listings: [listing],
    });
  }
  for (const [name, { networkIds }] of ownersOfProxyDirectories(clients)) {
    const listings = all.filter(({ network }) => networkIds.has(network.id));
    wanted.set(roots.proxy.pathOf(name), { kind: "proxy", name, listings });
  }
  return wanted;
}
