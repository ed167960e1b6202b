import { type Cancel, Cidr, type Clock, IpAddress, messageOf } from "../../base/mod.ts";
import {
  changeNftTable,
  Connection,
  deleteNftTable,
  dumpAddresses,
  dumpLinks,
  findLinkAt,
  getNamespaceId,
  hasNftTable,
  type Link,
  NetlinkError,
  type NftKey,
  RTNLGRP_IPV4_IFADDR,
  RTNLGRP_LINK,
  setLink,
} from "../../lib/netlink/mod.ts";
import type { WorkloadTarget } from "../../model/mod.ts";
import { DOCKER_GATEWAY } from "../../protocol/mod.ts";
import { HOOKS, type Host, type Namespace } from "../access/mod.ts";
import { formatTarget, inTarget } from "../networks/mod.ts";
import type { GuardedWorkload } from "../round/mod.ts";
import { isDenying } from "./desired.ts";
import {
  BESIDE,
  GUARDED,
  planHold,
  planPortsTable,
  PORTS_TABLE,
  RESOLVER_TABLE,
  SENDERS,
} from "./docker_tables.ts";
import { FlushGuard, type GuardedPort } from "./flush_guard.ts";
import type { LiveBorder } from "./live_border.ts";
import type { Subject } from "./lookups.ts";
import { OtherBridges } from "./other_bridges.ts";
import type { DockerSendersPart } from "./senders_part.ts";
import type { BorderScene } from "./table.ts";

/** Docker's containers that have an endpoint. */
export interface DockerContainers {
  /** Those on at least one network that is not internal. */
  readonly open: readonly WorkloadTarget[];
  /** The others. No network gives them a right to a port on the bridge. */
  readonly internal: readonly WorkloadTarget[];
}

/** Knows which addresses Docker gave the container at a port. */
export type AssignedAddresses = Pick<DockerSendersPart, "addressesAt">;

/** The alias of a port that was taken down for good. `ip link` shows it. */
export const CUT_OFF = "cut off by agent: the host has left its cluster";

/** Tells a person which ports {@linkcode DockerBridge.cutPortsOff} has left, and how to remove them. Null: none. */
export function describeCutOffPorts(host: Host): string | null {
  using stack = new DisposableStack();
  const namespace = stack.adopt(host.openHostNamespace(), (one) => one.close());
  const connection = stack.adopt(
    new Connection(host.openTransport(namespace)),
    (one) => one.close(),
  );
  const ports = connection.dump(dumpLinks()).filter(({ alias, up }) => alias === CUT_OFF && !up);
  if (ports.length === 0) return null;
  const names = ports.map(({ name }) => name).join(", ");
  return "Docker containers that had border rules remain disconnected: their ports on " +
    `Docker's bridges are down (${names}). Remove these containers ` +
    "with `docker rm -f`, which also removes the ports";
}

/** Finds Docker's containers on `docker_gwbridge`, and on its other bridges. The kernel says whose a port is, so dockerd need not answer. */
export class DockerBridge {
  readonly #host: Host;
  readonly #assigned: AssignedAddresses;
  readonly #connection: Connection;
  readonly #cancelWatch: Cancel;
  /** By container: whether dockerd's resolver is closed there. */
  #resolvers = new Map<string, boolean>();
  /** The containers in which it was closed. They may leave all networks, and go on running. */
  readonly #closed = new Map<string, WorkloadTarget>();
  readonly #beside: OtherBridges;
  /** The ports that must not be up without the tables. */
  #guarded: readonly (Link & GuardedPort)[] = [];
  #name = DOCKER_GATEWAY;
  #bridge: Link | null = null;
  readonly #flushGuard: FlushGuard;
  readonly #takenDown = new Set<number>();

  /** @param onNews called when a link or an address has changed, on the host or in a container */
  constructor(
    { host, clock }: { readonly host: Host; readonly clock: Clock },
    namespace: Namespace,
    assigned: AssignedAddresses,
    onNews: () => void,
  ) {
    this.#beside = new OtherBridges(clock);
    this.#host = host;
    this.#assigned = assigned;
    this.#connection = new Connection(host.openTransport(namespace));
    this.#flushGuard = new FlushGuard(this.#connection, () => this.#name);
    const listener = { onDatagram: onNews, onOverrun: onNews };
    this.#cancelWatch = host.watch(namespace, [RTNLGRP_LINK, RTNLGRP_IPV4_IFADDR], listener);
  }

  /** Sets the name of Docker's gateway bridge. */
  follow(name: string): void {
    if (name !== this.#name) this.#flushGuard.readAgain();
    this.#name = name;
  }

  /** What the host has to judge now. */
  look(
    workloads: readonly GuardedWorkload[],
    containers: DockerContainers,
    before: Pick<LiveBorder, "elementsOf">,
  ): BorderScene {
    // Before the containers: Docker names a namespace before it moves an interface there.
    const { bridge, links } = readBridge(this.#connection, this.#name);
    this.#bridge = bridge;
    const found = workloads.map((one) => ({ one, ports: this.#portsOf(one.target, links) }));
    const others = this.#beside.look(
      this.#connection,
      this.#name,
      workloads,
      (target, among) => this.#portsOf(target, among),
    );
    const denying = found.filter(({ one }) => isDenying(one));
    const guarded = new Set(denying.flatMap(({ ports }) => ports));
    this.#guarded = [...guarded].map((link) => ({ ...link, mac: null }));
    // A container whose endpoint was deleted still has its way out. That stays closed, unless a different network opens it.
    const former = new Set(before.elementsOf(PORTS_TABLE, GUARDED).flat());
    const left = links.filter((link) =>
      (former.has(link.name) || this.#flushGuard.covers(link)) && !guarded.has(link)
    );
    const freed = left.length === 0
      ? []
      : containers.open.flatMap((one) => this.#portsOf(one, left));
    const senders = this.#sendersOf(
      [...found, ...others.found],
      before.elementsOf(PORTS_TABLE, SENDERS),
    );
    this.#guarded = [...guarded, ...left.filter((link) => !freed.includes(link))]
      .map((link) => ({ ...link, mac: senders.get(link.name)?.[1]?.toString() ?? null }));
    const ofWayOut = this.#guarded.map(({ name }) => name);
    const beside = others.found.filter(({ one }) => isDenying(one)).flatMap(({ ports }) => ports);
    this.#guarded = this.#guarded.concat(beside.map((link) => (
      {
        ...link,
        mac: senders.get(link.name)?.[1]?.toString() ?? null,
        otherBridge: link.master ?? 0,
      }
    )));
    const holding = [
      ...denying.some(({ ports }) => ports.length === 0) ? [this.#name] : [],
      ...others.holding,
    ];

    const seen = [...links, ...others.heldPorts].filter((link) =>
      link.linkNamespaceId !== null || link.info?.kind !== "veth"
    );
    const ports = {
      guarded: ofWayOut,
      beside: beside.map(({ name }) => name),
      holding,
      senders: [...senders.values()],
      seen: holding.length > 0 ? seen.map(({ name }) => name) : null,
    };
    const own = [bridge ?? [], others.bridges].flat()
      .flatMap(({ index }) => this.#connection.dump(dumpAddresses({ family: 4, index })));
    return {
      hooks: [HOOKS.border.input, HOOKS.border.forward, HOOKS.border.output],
      subjects: [...found, ...others.found].flatMap(({ one, ports }) =>
        ports.flatMap(({ name }) => subjectOf(one, senders.get(name)))
      ),
      closed: [],
      ...(others.bridges.length > 0 && { openBridges: others.bridges.map(({ name }) => name) }),
      keepsVerdicts: false,
      // `docker-proxy` connects from there.
      proxies: own.map(({ address }) => Cidr.containing(address, 32)),
      chains: planHold(ports),
      bridge: planPortsTable(ports),
    };
  }

  /** Whether the last look has found a port that needs the tables. */
  get guardsPorts(): boolean {
    return this.#guarded.length > 0;
  }

  /** Whether the last look has left bridges holding their new ports for a while. */
  get holdsBridges(): boolean {
    return this.#beside.isHolding;
  }

  /** Whether the kernel has filters that need the tables. */
  get hasFlushGuard(): boolean {
    return this.#flushGuard.exists;
  }

  /** Before the tables change: takes the filters off the ports that will get no stamps. @throws if one stays */
  async shrinkFlushGuard(scene: BorderScene | null): Promise<void> {
    if (scene === null) this.#guarded = [];
    const staying = this.#guarded.filter((port) => this.#flushGuard.covers(port));
    const [failure] = await this.#flushGuard.keep(this.#bridge, staying);
    // While there are tables, the next call tries again.
    if (failure !== undefined && scene === null) throw new Error(failure);
  }

  /** After they have changed: gives each guarded port its filters. @returns what has failed */
  async growFlushGuard(): Promise<readonly string[]> {
    const failures = await this.#flushGuard.keep(this.#bridge, this.#guarded);
    return failures.slice(0, 1).map((one) =>
      `Docker containers would be unguarded after \`nft flush ruleset\` (${one}). Load ` +
      'the modules sch_ingress and cls_bpf, and remove any "ingress" qdisc from ' +
      `${this.#name} and its ports`
    );
  }

  /** Cuts those ports off, while the kernel refuses the tables. */
  takePortsDown(): void {
    for (const { index } of this.#guarded) this.#takenDown.add(index);
    const open = this.#guarded.filter(({ up }) => up);
    this.#connection.batch(open.map(({ index }) => setLink(index, { up: false })));
  }

  /** Undoes that. */
  restorePorts(): void {
    this.#connection.batch([...this.#takenDown].map((index) => setLink(index, { up: true })));
    this.#takenDown.clear();
  }

  /**
   * Takes the guarded ports down for good, before the tables go. No agent would delete tables that stayed, but a port ends with
   * its container.
   *
   * @throws {NetlinkError} if a port stays up
   */
  cutPortsOff(before: Pick<LiveBorder, "elementsOf">): void {
    this.look([], { open: [], internal: [] }, before);
    this.#takenDown.clear();
    // The process that leaves may not know the bridge's name, so the ports of all bridges count.
    const listed = new Set(
      [GUARDED, BESIDE].flatMap((set) => before.elementsOf(PORTS_TABLE, set).flat()),
    );
    const ports = this.#connection.dump(dumpLinks()).filter((link) =>
      link.bridgePort !== null && (listed.has(link.name) || this.#flushGuard.covers(link))
    );
    for (const { index } of ports) {
      try {
        this.#connection.request(setLink(index, { up: false, alias: CUT_OFF }));
      } catch (error) {
        if (!(error instanceof NetlinkError && error.code === "ENODEV")) throw error;
      }
    }
  }

  /** Closes dockerd's resolver where egress is denied, and opens it elsewhere. @returns what has failed */
  setResolvers(
    workloads: readonly GuardedWorkload[],
    { open, internal }: DockerContainers,
  ): readonly string[] {
    const denied = new Set(
      workloads.filter(({ egress }) => egress?.action === "deny")
        .map(({ target }) => formatTarget(target)),
    );
    const before = this.#resolvers;
    this.#resolvers = new Map();
    // With a port, such a container has lost the network that gave it egress. Its resolver stays as it was.
    const present = new Set([...open, ...internal].map(formatTarget));
    const others = [
      ...internal,
      ...[...this.#closed].flatMap(([key, one]) => present.has(key) ? [] : [one]),
    ];
    const links = others.length === 0 ? [] : readBridge(this.#connection, this.#name).links;
    const portless = others.filter((one) => this.#portsOf(one, links).length === 0);
    return [...open, ...portless].flatMap((target) => {
      const key = formatTarget(target);
      const isClosed = denied.has(key);
      try {
        if (before.get(key) === isClosed || this.#setResolver(target, { isClosed })) {
          this.#resolvers.set(key, isClosed);
        }
        if (isClosed) this.#closed.set(key, target);
        else this.#closed.delete(key);
        return [];
      } catch (error) {
        return [`dockerd's resolver in ${key}: ${messageOf(error)}`];
      }
    });
  }

  /** Has the next call look into each container again. */
  readAgain(): void {
    this.#resolvers.clear();
    this.#flushGuard.readAgain();
  }

  close(): void {
    this.#cancelWatch();
    this.#connection.close();
  }

  #portsOf(target: WorkloadTarget, links: readonly Link[]): readonly Link[] {
    const namespace = this.#host.openTarget(target);
    try {
      const id = namespace && this.#connection.get(getNamespaceId({ fd: namespace.fd }));
      return id === null ? [] : links.filter(({ linkNamespaceId }) => linkNamespaceId === id);
    } finally {
      namespace?.close();
    }
  }

  /**
   * Docker's word counts. Until it comes, and on other bridges, a port keeps the first address that its container had, and no
   * second port gets that. So a container gains nothing by changing its own.
   */
  #sendersOf(
    found: readonly { readonly one: GuardedWorkload; readonly ports: readonly Link[] }[],
    before: readonly NftKey[],
  ): ReadonlyMap<string, NftKey> {
    const present = new Set(found.flatMap(({ ports }) => ports.map(({ name }) => name)));
    const senders = new Map(
      before.filter(([name]) => present.has(`${name}`)).map((one) => [`${one[0]}`, one]),
    );
    for (const name of present) {
      const assigned = this.#assigned.addressesAt(name);
      const address = assigned?.addresses.find(({ family }) => family === 4);
      if (assigned && address) senders.set(name, [name, assigned.mac, address]);
    }
    for (const { one: { target }, ports } of found) {
      for (const port of ports.filter(({ name }) => !senders.has(name))) {
        const sender = inTarget(this.#host, target, (inside) => readSender(inside, port));
        const isTaken = senders.values().some((other) => `${other[2]}` === `${sender?.[2]}`);
        if (sender !== null && !isTaken) senders.set(port.name, sender);
      }
    }
    return senders;
  }

  /** False: the container has no namespace yet. */
  #setResolver(target: WorkloadTarget, { isClosed }: { readonly isClosed: boolean }): boolean {
    using stack = new DisposableStack();
    const namespace = stack.adopt(this.#host.openTarget(target), (one) => one?.close());
    if (namespace === null) return false;
    const inside = new Connection(this.#host.openNftTransport(namespace));
    stack.defer(() => inside.close());
    const deletion = hasNftTable(inside, RESOLVER_TABLE) ? [deleteNftTable(RESOLVER_TABLE)] : [];
    const requests = isClosed ? changeNftTable(inside, RESOLVER_TABLE) : deletion;
    if (requests.length > 0) inside.transact(requests);
    return true;
  }
}

/** A bridge and its ports. */
function readBridge(
  connection: Connection,
  name: string,
): { readonly bridge: Link | null; readonly links: readonly Link[] } {
  const bridge = findLinkAt(connection, name);
  return {
    bridge,
    links: bridge === null ? [] : connection.dump(dumpLinks({ master: bridge.index })),
  };
}

/** Docker sets the MAC address before the IP address, so they are read the other way round. */
function readSender(inside: Connection, { name, linkIndex }: Link): NftKey | null {
  const found = inside.dump(dumpAddresses({ family: 4 })).find(({ index }) => index === linkIndex);
  const mac = found && findLinkAt(inside, found.index)?.address;
  return mac ? [name, mac, found.address] : null;
}

function subjectOf(workload: GuardedWorkload, sender: NftKey | undefined): readonly Subject[] {
  const address = sender?.[2];
  if (!(address instanceof IpAddress)) return [];
  const { ingress = null, bannedBy } = workload.endpoints[0] ?? {};
  return [{ workload, address, egress: workload.egress, ingress, bannedBy }];
}
