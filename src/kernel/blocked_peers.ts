import { Cidr, type Clock, IpAddress } from "../base/mod.ts";
import type { KnownFault } from "../model/mod.ts";
import type { Host } from "./access/mod.ts";
import { prefixFinder } from "./filters/mod.ts";
import { readSockets } from "./prefix_uses.ts";
import type { Reconciler } from "./reconciler.ts";
import { hostInterfaces, outsideOverlay } from "./route.ts";

/** Minimum time between two readings of the sockets, each of which walks the kernel's whole table. */
const READING_INTERVAL_MS = 2_000;
/** Maximum number of lost connections that are reported. */
const MAX_CONNECTIONS = 8;

/** What {@linkcode BlockedPeers} needs. */
export interface BlockedPeersOptions {
  readonly host: Host;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly overlay: Pick<Reconciler, "closedPrefixes">;
  readonly nameServers: () => readonly string[];
}

/**
 * Reports the name servers and connections that a host has lost, because they are in a blocked subnet. It reads the
 * sockets only after the blocked subnets have changed. A peer stays reported after its connection has timed out.
 */
export class BlockedPeers {
  readonly #options: BlockedPeersOptions;
  #peers: readonly IpAddress[] = [];
  #readFor: readonly Cidr[] = [];
  #readAtMs = -Infinity;

  constructor(options: BlockedPeersOptions) {
    this.#options = options;
  }

  faults(): readonly KnownFault[] {
    const { clock, nameServers } = this.#options;
    if (clock.monotonicMs() - this.#readAtMs >= READING_INTERVAL_MS) this.#readPeers();
    // An address with a zone is link-local.
    const servers = this.#blocked(
      nameServers().filter((text) => !text.includes("%")).map((text) => IpAddress.parse(text)),
    );
    this.#peers = this.#blocked(this.#peers).slice(0, MAX_CONNECTIONS);
    const peers = this.#peers.filter((peer) => !servers.some((server) => server.equals(peer)));
    return [
      ...servers.map((
        ip,
      ) => ({ code: "name-server-blocked", subject: `${ip}`, arguments: {} } as const)),
      ...peers.map((ip) => ({ code: "peer-blocked", subject: `${ip}`, arguments: {} } as const)),
    ];
  }

  #readPeers(): void {
    const { host, clock, overlay } = this.#options;
    const [before, closed] = [this.#readFor, overlay.closedPrefixes(4)];
    this.#readFor = closed;
    if (closed === before || closed.length === 0 || `${closed}` === `${before}`) return;
    this.#readAtMs = clock.monotonicMs();
    const isClosed = prefixFinder(closed);
    const sockets = readSockets(host).filter(({ remote }) => isClosed(new Cidr(remote, 32)));
    if (sockets.length === 0) return;
    const own = new Set(
      hostInterfaces(host).flatMap(({ addresses }) => addresses.map(({ address }) => address)),
    );
    const lost = sockets.filter(({ local }) => own.has(`${local}`)).map(({ remote }) => remote);
    this.#peers = [...this.#peers, ...lost];
  }

  /** It asks the kernel only if one of these addresses is in a blocked subnet, which is rare. */
  #blocked(addresses: readonly IpAddress[]): readonly IpAddress[] {
    const { host, overlay } = this.#options;
    const inside = [...new Map(addresses.map((ip) => [`${ip}`, ip])).values()]
      .filter((ip) => overlay.closedPrefixes(ip.family).some((prefix) => prefix.contains(ip)));
    return inside.length === 0 ? [] : outsideOverlay(host, inside);
  }
}
