/**
 * The ports that attached containers have on `docker_gwbridge`. The kernel says whose a port is, and dockerd says which addresses
 * it gave that container. Nothing is read inside a container, which could have changed it.
 */
import { type Cancel, type Clock, IpAddress, RepeatingTask } from "../../base/mod.ts";
import {
  Connection,
  decodeNotifications,
  dumpAddresses,
  dumpLinks,
  dumpRoutes,
  findLinkAt,
  getNamespaceId,
  type Link,
  type Notification,
  replaceFdbEntry,
  RTNLGRP_IPV4_ROUTE,
  RTNLGRP_IPV6_ROUTE,
  RTNLGRP_LINK,
  setBridgePort,
} from "../../lib/netlink/mod.ts";
import type { BridgeAddresses } from "../../model/mod.ts";
import { linkLocalOf } from "../../protocol/mod.ts";
import { hasNews, type Host, type Namespace } from "../access/mod.ts";
import type { BridgeSenders, CheckedPort } from "./senders_table.ts";

/** Asks dockerd about the containers whose namespaces are at these paths. The answer leaves out those that it does not list yet. */
export type AskDocker = (paths: readonly string[]) => Promise<ReadonlyMap<string, BridgeAddresses>>;

/** What an {@linkcode AttachedPorts} works with. */
export interface AttachedPortsOptions {
  readonly host: Host;
  /** The host's. */
  readonly namespace: Namespace;
  readonly clock: Clock;
  readonly askDocker: AskDocker;
  /** Called when the next reading would find something new. */
  readonly onNews: () => void;
}

/** A port of a container that is attached, or was. */
export interface AttachedPort {
  readonly name: string;
  /** Of the container's namespace. Null: an earlier agent has checked the port, and no endpoint leads to it. */
  readonly path: string | null;
  /** Null: dockerd has not told its addresses. */
  readonly checked: CheckedPort | null;
  /** When it was found, by the monotonic clock. */
  readonly sinceMs: number;
}

/** How long to wait before dockerd is asked again. The wait doubles each time. */
const [FIRST_RETRY_MS, MAX_RETRY_MS] = [20, 5_000];

/** Finds them. It opens nothing while the host has no attached container. */
export class AttachedPorts {
  readonly #options: AttachedPortsOptions;
  readonly #asking: RepeatingTask;
  #retryMs = FIRST_RETRY_MS;
  #socket: { readonly connection: Connection; readonly cancelWatch: Cancel } | null = null;
  #ports = new Map<string, AttachedPort>();
  #paths: ReadonlySet<string> = new Set();
  #bridgeName = "";
  #bridgeIndex: number | null = null;
  /** All ports of the bridge, by ifindex. Null: they have to be read. */
  #links: ReadonlyMap<number, Link> | null = null;
  /** The links that were pinned since they were read. */
  readonly #pinned = new WeakSet<Link>();
  /** Null: it has to be read. */
  #routing: Pick<BridgeSenders, "gateways" | "routes"> | null = null;

  constructor(options: AttachedPortsOptions) {
    this.#options = options;
    this.#asking = new RepeatingTask(options.clock, () => this.#ask());
  }

  /** As of the last reading, with the answers that have come since. */
  get all(): readonly AttachedPort[] {
    return [...this.#ports.values()];
  }

  /** The bridge's addresses and the host's routes through it, as of the last reading. */
  get routing(): Pick<BridgeSenders, "gateways" | "routes"> {
    return this.#routing ?? { gateways: [], routes: [] };
  }

  /** A port's addresses, if they are known. */
  checked(name: string): CheckedPort | null {
    return this.#ports.get(name)?.checked ?? null;
  }

  /** Takes over what an earlier agent has verified, because dockerd may be stopped while its containers run. */
  adopt(ports: readonly CheckedPort[]): void {
    for (const checked of ports) {
      this.#ports.set(checked.name, { name: checked.name, path: null, checked, sinceMs: 0 });
    }
  }

  readAgain(): void {
    this.#links = this.#routing = null;
  }

  /**
   * Reads what has changed, and asks dockerd about new ports. A checked port stays so when its container loses its endpoints.
   *
   * @param bridge the name of Docker's gateway bridge
   * @param paths the namespaces of the attached containers
   * @throws {NetlinkError}
   */
  read(bridge: string, paths: ReadonlySet<string>): void {
    if (bridge !== this.#bridgeName) this.readAgain();
    this.#bridgeName = bridge;
    if (paths.size === 0 && this.#ports.size === 0) return this.#closeSocket();
    const { connection } = this.#socket ??= this.#openSocket();
    if (this.#links === null || paths.symmetricDifference(this.#paths).size > 0) {
      const links = this.#links?.values().toArray() ?? this.#readLinks(connection);
      this.#findOwners(connection, links, paths);
      this.#links = new Map(links.map((link) => [link.index, link]));
      this.#paths = paths;
    }
    this.#routing ??= this.#readRouting(connection);
  }

  /**
   * Fixes each known MAC address to its port, and has the bridge learn nothing there. It would learn even from frames that no
   * table sees. Both settings end with the port, and need no agent.
   *
   * @throws {NetlinkError}
   */
  pin(): void {
    for (const link of this.#links?.values() ?? []) {
      const { index, name, bridgePort } = link;
      const mac = this.checked(name)?.mac;
      if (mac === undefined || !bridgePort?.learning || this.#pinned.has(link)) continue;
      const [failure] = this.#socket?.connection.batch([
        replaceFdbEntry({ index, table: "master", mac, state: "static", isSticky: true }),
        setBridgePort(index, { learning: false }),
      ]).filter((error) => error !== null && error.code !== "ENODEV") ?? [];
      if (failure) throw failure;
      this.#pinned.add(link);
    }
  }

  close(): void {
    this.#asking.close();
    this.#closeSocket();
  }

  #readLinks(connection: Connection): readonly Link[] {
    const master = findLinkAt(connection, this.#bridgeName)?.index ?? null;
    if (master !== this.#bridgeIndex) this.#routing = null;
    this.#bridgeIndex = master;
    return master === null ? [] : connection.dump(dumpLinks({ master }));
  }

  #readRouting(connection: Connection): Pick<BridgeSenders, "gateways" | "routes"> {
    const index = this.#bridgeIndex;
    if (index === null) return { gateways: [], routes: [] };
    return {
      gateways: connection.dump(dumpAddresses({ index })).map(({ address }) => address),
      routes: connection.dump(dumpRoutes({ index })).flatMap(({ destination, nextHops }) =>
        nextHops.flatMap((hop) =>
          hop.index === index && hop.gateway ? [{ prefix: destination, via: hop.gateway }] : []
        )
      ),
    };
  }

  /** Opens only the namespaces of containers that have no port yet. */
  #findOwners(connection: Connection, links: readonly Link[], paths: ReadonlySet<string>): void {
    const names = new Set(links.map(({ name }) => name));
    for (const { name, path, checked } of this.all) {
      const isWanted = checked !== null || (path !== null && paths.has(path));
      if (!names.has(name) || !isWanted) this.#ports.delete(name);
    }
    const ownerless = Map.groupBy(
      links.filter(({ name, linkNamespaceId }) =>
        linkNamespaceId !== null && !this.#ports.get(name)?.path
      ),
      ({ linkNamespaceId }) => linkNamespaceId,
    );
    if (ownerless.size === 0) return;
    const sinceMs = this.#options.clock.monotonicMs();
    for (const path of paths.difference(new Set(this.all.map((port) => port.path)))) {
      for (const { name } of ownerless.get(this.#namespaceIdOf(connection, path)) ?? []) {
        const checked = this.checked(name);
        this.#ports.set(name, { name, path, checked, sinceMs });
        if (checked !== null) continue;
        this.#retryMs = FIRST_RETRY_MS;
        this.#asking.later(0);
      }
    }
  }

  #namespaceIdOf(connection: Connection, path: string): number | null {
    const namespace = this.#options.host.openTarget({ kind: "handover", path });
    try {
      return namespace && connection.get(getNamespaceId({ fd: namespace.fd }));
    } finally {
      namespace?.close();
    }
  }

  /** An answer counts only for ports that were there before the question: a container's next port has new addresses. */
  async #ask(): Promise<void> {
    const asked = this.all.filter(({ checked }) => checked === null);
    if (asked.length === 0) return;
    // Docker's status says why dockerd does not answer, and a fault names the containers.
    const answers = await this.#options.askDocker(asked.flatMap(({ path }) => path ?? []))
      .catch(() => null);
    let hasLearned = false;
    for (const port of asked) {
      const answer = answers?.get(port.path ?? "");
      const checked = answer && checkedPortOf(port.name, answer);
      if (!checked || this.#ports.get(port.name) !== port) continue;
      this.#ports.set(port.name, { ...port, checked });
      hasLearned = true;
    }
    this.#asking.later(this.#retryMs);
    this.#retryMs = Math.min(2 * this.#retryMs, MAX_RETRY_MS);
    if (hasLearned && !this.#asking.isClosed) this.#options.onNews();
  }

  #openSocket(): { readonly connection: Connection; readonly cancelWatch: Cancel } {
    const { host, namespace, onNews } = this.#options;
    const onOverrun = (): void => {
      this.readAgain();
      onNews();
    };
    const onDatagram = (datagram: Uint8Array, namespaceId: number | null): void => {
      if (namespaceId !== null) return;
      const has = (isNews: (one: Notification) => boolean): boolean =>
        hasNews(() => decodeNotifications(datagram), isNews);
      const [ofPorts, ofRoutes] = [
        has((one) => this.#changesPorts(one)),
        has((one) => this.#changesRoutes(one)),
      ];
      if (ofPorts) this.#links = null;
      if (ofRoutes) this.#routing = null;
      if (ofPorts || ofRoutes) onNews();
    };
    const connection = new Connection(host.openTransport(namespace));
    try {
      const groups = [RTNLGRP_LINK, RTNLGRP_IPV4_ROUTE, RTNLGRP_IPV6_ROUTE];
      return { connection, cancelWatch: host.watch(namespace, groups, { onDatagram, onOverrun }) };
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  /** An address of the bridge has a route, too. */
  #changesRoutes(one: Notification): boolean {
    return one.kind === "route" &&
      one.route.nextHops.some(({ index }) => index === this.#bridgeIndex);
  }

  /** A port's flags change several times while its container starts. That is no news. */
  #changesPorts(one: Notification): boolean {
    if (one.kind !== "link") return false;
    const { index, name, master, linkNamespaceId } = one.link;
    if (name === this.#bridgeName) return one.change === "removed" || index !== this.#bridgeIndex;
    const known = this.#links?.get(index);
    const isPort = one.change === "set" && master !== null && master === this.#bridgeIndex;
    if (!isPort) return known !== undefined;
    return linkNamespaceId !== null &&
      (known?.linkNamespaceId !== linkNamespaceId || known.name !== name);
  }

  #closeSocket(): void {
    this.#socket?.cancelWatch();
    this.#socket?.connection.close();
    this.#socket = null;
    this.readAgain();
  }
}

/** The kernel derives the link-local address from the MAC address, so that is the container's own, too. Null: the answer is malformed. */
function checkedPortOf(name: string, { mac, ips }: BridgeAddresses): CheckedPort | null {
  try {
    return { name, mac, addresses: [...ips, linkLocalOf(mac)].map((ip) => IpAddress.parse(ip)) };
  } catch {
    return null;
  }
}
