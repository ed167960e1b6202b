import type { Cancel, MacText } from "../../base/mod.ts";
import {
  type ComparableDump,
  Connection,
  decodeNotifications,
  dumpAddresses,
  dumpFdb,
  dumpLinks,
  dumpNeighbours,
  type FdbEntry,
  findLinkAt,
  getNamespaceId,
  type InterfaceAddress,
  type Link,
  MAX_SINGLE_LINKS,
  type Neighbour,
  type Notification,
  RTNLGRP_IPV4_IFADDR,
  RTNLGRP_IPV4_ROUTE,
  RTNLGRP_IPV6_IFADDR,
  RTNLGRP_LINK,
  RTNLGRP_NEIGH,
  TableDigest,
} from "../../lib/netlink/mod.ts";
import type { FrameSender, Host, Namespace } from "../access/mod.ts";
import type { FarSide } from "../far/mod.ts";
import { PortTables } from "../filters/mod.ts";
import { BRIDGE, DETOUR_DEVICES, FAR_VXLAN, maybePortName, VXLAN } from "../round/mod.ts";
import { type Announced, encodeAnnouncement } from "./announcement.ts";
import { isEndpointRoute } from "./endpoint_routes.ts";
import { EntryTables } from "./entry_tables.ts";
import { type CheckedEntries, indexLinks, linkNamed, type Sandbox } from "./model.ts";
import { SETTING_NAMES } from "./plan.ts";

/** Called when something has changed since it was last read. */
export interface SandboxListener {
  /** Something in the sandbox has changed. */
  onChange(): void;
  /** The workload's end of a port's veth has changed. */
  onPeerChange(portName: string): void;
}

/** Which parts of the sandbox have to be read again. */
type Stale = "nothing" | "links" | "everything";

type TableNotification = Extract<Notification, { kind: "fdb" | "neighbour" }>;

/**
 * A sandbox that is open: its netlink connection, and its state in the kernel, kept up to date by
 * notifications.
 *
 * A link is read again when it changes, because notifications about it come in parts. A link that is not read again stays
 * the same object. A notification about an entry or a neighbour updates it. Notifications that arrive during a
 * dump are applied after it, because the dump may have read the object earlier. A notification that was
 * queued before the dump can make the tables wrong for a moment; later ones in the queue correct them.
 *
 * The namespace is held open, so it goes on forwarding if its name is deleted, until that is repaired. It
 * costs five descriptors, one more after the first announcement, and one more each for routes and for IPv6.
 */
export class LiveSandbox {
  readonly name: string;
  readonly namespace: Namespace;
  readonly connection: Connection;
  readonly portTables: PortTables;
  readonly #host: Host;
  readonly #far: FarSide;
  readonly #listener: SandboxListener;
  #cancelWatch: Cancel | null;
  /** The watches that only some networks need, by their group. */
  readonly #cancelFurtherWatches = new Map<number, Cancel>();
  /** Kept open, because closing a packet socket waits until no processor uses it. */
  #frames: FrameSender | null = null;
  #stale: Stale = "everything";
  /** Ifindexes of single links that have to be read again. */
  readonly #staleLinks = new Set<number>();
  #tables = new EntryTables(null, null);
  #hostNamespaceId: number | null = null;
  #farNamespaceId: number | null = null;
  #links: ReadonlyMap<number, Link> = new Map();
  #addresses: readonly InterfaceAddress[] = [];
  #settings: ReadonlyMap<string, string> = new Map();
  readonly #dumped = { fdb: new TableDigest(), neighbours: new TableDigest() };
  /** The tables are as they were dumped: no notification has changed them since. */
  #asDumped = false;
  /** Notifications that arrive while the tables are dumped; null when no dump is under way. */
  #heardMeanwhile: TableNotification[] | null = null;
  /** What the entries were last made right for. Null: all have to be compared. */
  #checkedFor: CheckedEntries["network"] | null = null;
  #localMacs = new Set<MacText>();
  /** Counts the reasons to compare all entries. */
  #doubts = 0;

  /** Takes over `namespace`. */
  constructor(
    host: Host,
    far: FarSide,
    name: string,
    namespace: Namespace,
    listener: SandboxListener,
  ) {
    this.#far = far;
    this.#host = host;
    this.name = name;
    this.namespace = namespace;
    this.#listener = listener;
    this.connection = new Connection(host.openTransport(namespace));
    const onNews = () => {
      this.#stale = "everything";
      this.#listener.onChange();
    };
    this.portTables = new PortTables(host, namespace, onNews);
    // Watched before the first dump, so that nothing is missed in between.
    this.#cancelWatch = host.watch(
      namespace,
      [RTNLGRP_LINK, RTNLGRP_NEIGH, RTNLGRP_IPV4_IFADDR],
      {
        onDatagram: (datagram, nsid) => this.#hear(datagram, nsid),
        onOverrun: onNews,
      },
    );
  }

  /** The sandbox as it was last read. */
  get sandbox(): Sandbox {
    return {
      links: this.#links,
      addresses: this.#addresses,
      hostNamespaceId: this.#hostNamespaceId,
      farNamespaceId: this.#farNamespaceId,
      settings: this.#settings,
      senders: this.portTables.senders,
      bridgeEntries: this.#tables.bridgeEntries,
      vxlanEntries: this.#tables.vxlanEntries,
      farEntries: this.#tables.farEntries,
      detourEntries: this.#tables.detourEntries,
      copies: this.#tables.copies,
      neighbours: this.#tables.neighbours,
      detourNeighbours: this.#tables.detourNeighbours,
    };
  }

  /**
   * Begins a plan of the entries. Until `confirm` is called, the next plan compares all of them.
   *
   * @returns what the plan may rely on, and the function to call when all its operations have succeeded
   */
  beginPlan(
    network: CheckedEntries["network"],
  ): { readonly checked: CheckedEntries | null; readonly confirm: () => void } {
    const checked = this.#checkedFor && { network: this.#checkedFor, localMacs: this.#localMacs };
    this.#localMacs = new Set();
    const doubts = this.#doubt();
    const confirm = (): void => {
      if (this.#doubts === doubts) this.#checkedFor = network;
    };
    return { checked, confirm };
  }

  #doubt(): number {
    this.#checkedFor = null;
    return ++this.#doubts;
  }

  /** Hears of the workloads' routes from now on. The host's come with them, and can change all the time. */
  watchRoutes(): void {
    this.#watchFurther(RTNLGRP_IPV4_ROUTE);
  }

  /** Hears of the workloads' IPv6 addresses from now on. */
  watchIpv6(): void {
    this.#watchFurther(RTNLGRP_IPV6_IFADDR);
  }

  #watchFurther(group: number): void {
    if (this.#cancelFurtherWatches.has(group)) return;
    const cancel = this.#host.watch(this.namespace, [group], {
      onDatagram: (datagram, nsid) => this.#hear(datagram, nsid),
      // The next full check finds what was missed.
      onOverrun: () => {},
    });
    this.#cancelFurtherWatches.set(group, cancel);
  }

  /** Has {@linkcode look} read everything. */
  readAgain(): void {
    this.#stale = "everything";
  }

  /** Has {@linkcode look} read the links: our own operations have changed them. */
  readLinksAgain(): void {
    if (this.#stale === "nothing") this.#stale = "links";
  }

  /** The same for one link, which may be new or gone. */
  readLinkAgain(index: number): void {
    if (this.#staleLinks.add(index).size > MAX_SINGLE_LINKS) this.readLinksAgain();
  }

  /**
   * Reads again what may have changed.
   *
   * @param pause awaited between parts
   */
  async look(hostNamespace: Namespace, pause: () => Promise<void>): Promise<void> {
    const stale = this.#stale;
    const staleLinks = [...this.#staleLinks];
    if (stale === "nothing" && staleLinks.length === 0) return;
    this.#stale = "nothing";
    this.#staleLinks.clear();
    try {
      if (stale === "nothing") this.#lookAtSingleLinks(staleLinks);
      else await this.#lookAtLinks(pause);
      const vxlanIndex = linkNamed(this.#links, VXLAN)?.index ?? null;
      const farIndex = linkNamed(this.#links, FAR_VXLAN)?.index ?? null;
      const replaced = vxlanIndex !== this.#tables.vxlanIndex || farIndex !== this.#tables.farIndex;
      if (replaced || stale === "everything") this.#doubt();
      if (replaced || stale === "everything" && !await this.#areTablesAsDumped(pause)) {
        await this.#lookAtTables(new EntryTables(vxlanIndex, farIndex), pause);
      }
      if (stale !== "everything") return;
      // The id stays the same as long as both namespaces live, and both are held open.
      this.#hostNamespaceId ??= this.connection.get(getNamespaceId({ fd: hostNamespace.fd }));
      this.#settings = this.#host.readSysctls(this.namespace, SETTING_NAMES);
      await this.portTables.look(pause);
    } catch (error) {
      this.#stale = "everything";
      throw error;
    }
  }

  #lookAtSingleLinks(indexes: readonly number[]): void {
    const others = [...this.#links.values()].filter(({ index }) => !indexes.includes(index));
    const read = indexes.flatMap((index) => findLinkAt(this.connection, index) ?? []);
    this.#links = indexLinks([...others, ...read]);
  }

  async #lookAtLinks(pause: () => Promise<void>): Promise<void> {
    const dumped = await this.connection.dumpInParts(dumpLinks(), pause);
    this.#links = indexLinks(dumped);
    this.#addresses = this.connection.dump(dumpAddresses({ family: 4 }));
    const far = linkNamed(this.#links, FAR_VXLAN) === null ? null : this.#far.open;
    this.#farNamespaceId = far && this.connection.get(getNamespaceId({ fd: far.namespace.fd }));
  }

  async #areTablesAsDumped(pause: () => Promise<void>): Promise<boolean> {
    const { fdb, neighbours } = this.#dumped;
    const { vxlanIndex } = this.#tables;
    return this.#asDumped && await this.connection.isAsNoted(dumpFdb(), fdb, pause) &&
      (vxlanIndex === null ||
        await this.connection.isAsNoted(neighboursOf(vxlanIndex), neighbours, pause));
  }

  async #lookAtTables(empty: EntryTables, pause: () => Promise<void>): Promise<void> {
    this.#heardMeanwhile = [];
    try {
      await this.#dumpTables(empty, pause);
    } finally {
      const heard = this.#heardMeanwhile;
      this.#heardMeanwhile = null;
      for (const notification of heard) this.#record(notification);
    }
  }

  async #dumpTables(empty: EntryTables, pause: () => Promise<void>): Promise<void> {
    const index = empty.vxlanIndex;
    const { fdb, neighbours } = this.#dumped;
    const entries = await this.connection.dumpNoting(dumpFdb(), fdb, pause);
    const found = index === null
      ? []
      : await this.connection.dumpNoting(neighboursOf(index), neighbours, pause);
    const detour = this.#links.get(DETOUR_DEVICES.near.index);
    const onDetour = detour && await this.connection.dumpInParts(neighboursOf(detour.index), pause);
    this.#tables = empty;
    for (const entry of entries) this.recordEntry(entry, "set");
    for (const neighbour of found.concat(onDetour ?? [])) this.recordNeighbour(neighbour, "set");
    // A detour is short-lived, so its neighbours have no digest.
    this.#asDumped = detour === undefined;
  }

  /** Records that a forwarding entry is there now, or is gone; returns whether that is a change. */
  recordEntry(entry: FdbEntry, change: "set" | "removed"): boolean {
    return this.#noteNews(this.#tables.recordEntry(entry, change));
  }

  /** The same for a neighbour. */
  recordNeighbour(neighbour: Neighbour, change: "set" | "removed"): boolean {
    return this.#noteNews(this.#tables.recordNeighbour(neighbour, change));
  }

  /**
   * Tells the workloads on the bridge which MAC address an IP address has. A workload may have sent an ARP
   * request before the VXLAN device could answer. Its kernel then holds the packets, and repeats the request
   * only after a second (`retrans_time_ms`).
   *
   * @param own the port of the endpoint, if it must not hear this: a kernel logs each advertisement of its own IPv6 address
   */
  announce(announced: Announced, own?: string): void {
    const links = [...this.#links.values()];
    const bridge = linkNamed(this.#links, BRIDGE);
    const isPort = ({ name }: Link) => maybePortName(name) && name !== own;
    if (bridge === null || !links.some(isPort)) return;
    this.#frames ??= this.#host.openFrameSender(this.namespace);
    const frame = encodeAnnouncement(announced);
    // With multicast, the bridge would have IPv6's announcements copied to all hosts, and each of these sends its own.
    const wouldBeCopied = this.#tables.copies.size > 0 && announced.ip.includes(":");
    for (const { index } of wouldBeCopied || own !== undefined ? links.filter(isPort) : [bridge]) {
      try {
        this.#frames.send(index, frame);
      } catch {
        // The link is down or gone and will be repaired. Then the workloads' kernels repeat their requests.
      }
    }
  }

  /** Stops watching and closes; the kernel goes on. */
  close(): void {
    if (this.#cancelWatch === null) return;
    this.#cancelWatch();
    this.#cancelWatch = null;
    for (const cancel of this.#cancelFurtherWatches.values()) cancel();
    this.connection.close();
    this.portTables.close();
    this.#frames?.close();
    this.namespace.close();
  }

  #hear(datagram: Uint8Array, nsid: number | null): void {
    let notifications: Notification[];
    try {
      notifications = decodeNotifications(datagram);
    } catch {
      // A notification that cannot be decoded may be about anything.
      this.#stale = "everything";
      this.#listener.onChange();
      return;
    }
    for (const notification of notifications) {
      if (nsid !== null) this.#hearOfPeer(notification, nsid);
      else if (this.#isNews(notification)) this.#listener.onChange();
    }
  }

  #isNews(notification: Notification): boolean {
    switch (notification.kind) {
      case "link":
      case "bridge-port":
        // Only with all links is the namespace of this one's socket read.
        if (notification.link.name === FAR_VXLAN) this.readLinksAgain();
        else this.readLinkAgain(notification.link.index);
        return true;
      case "address":
        this.readLinksAgain();
        return true;
      case "fdb":
      case "neighbour":
        if (this.#heardMeanwhile === null) return this.#record(notification);
        this.#heardMeanwhile.push(notification);
        return true;
      default:
        return false;
    }
  }

  #record(notification: TableNotification): boolean {
    const { change } = notification;
    const isOfRemotes = notification.kind !== "fdb" || this.#tables.isOfRemotes(notification.entry);
    const isNews = notification.kind === "fdb"
      ? this.recordEntry(notification.entry, change)
      : this.recordNeighbour(notification.neighbour, change);
    if (isNews && isOfRemotes) this.#doubt();
    else if (isNews && notification.kind === "fdb") this.#localMacs.add(notification.entry.mac);
    return isNews;
  }

  #noteNews(isNews: boolean): boolean {
    if (isNews) this.#asDumped = false;
    return isNews;
  }

  /** A workload's namespace has an id here because it holds one end of a veth of ours. */
  #hearOfPeer(notification: Notification, nsid: number): void {
    const index = notification.kind === "link"
      ? notification.link.index
      : notification.kind === "address"
      ? notification.address.index
      : notification.kind === "route" && isEndpointRoute(notification.route)
      ? notification.route.nextHops[0]?.index
      : undefined;
    if (index === undefined) return;
    for (const port of this.#links.values()) {
      if (port.linkNamespaceId === nsid && port.linkIndex === index) {
        this.#listener.onPeerChange(port.name);
      }
    }
  }
}

function neighboursOf(index: number): ComparableDump<Neighbour> {
  return dumpNeighbours({ index });
}
