import { encodeUtf8, SecretBytes, sha256 } from "../../../src/base/mod.ts";
import {
  type CarrierEntry,
  type FoundPath,
  isTcp,
  PathFinder,
  type PathMembers,
  type ReplayFloors,
  sparePortOf,
  type UdpFlow,
} from "../../../src/lib/paths/mod.ts";
import { CARRIER_PORT } from "../../../src/protocol/mod.ts";
import type { Lan, World } from "./world.ts";

/** How often the driver reads the kernel's counters, and how soon it ticks after news. */
const LOOK_MS = 500;
const SETTLE_MS = 20;
/** Ethernet, IPv4 and UDP. */
const HEADER_BYTES = 42;

/** A workload's packet in the carrier. */
export interface Frame {
  readonly from: Host;
  readonly to: Host;
  /** The index whose MAC address it has. */
  readonly hop: number;
  readonly ttl: number;
  readonly onArrival: () => void;
}

/** A machine: a kernel that forwards by its entries, and an agent that may be dead. */
export class Host {
  readonly peers = new Set<Host>();
  readonly kernel = new Map<number, CarrierEntry>();
  /** Its further addresses. Its routes never choose them. */
  readonly aliases: string[] = [];
  /** The spare ports at which the kernel takes packets, and those that the agent has open. */
  readonly admittedPorts = new Set<number>();
  readonly openPorts = new Set<number>();
  /** Whether it has the keys for its peers' packets. */
  hasKeys = true;
  /** False: like release 0.2.0, it tells no peer what it has received. */
  tellsTally = true;
  /** A hostile program on it. True: it has taken the packet. */
  intercept: ((payload: Uint8Array | Frame, from: string, to: string) => boolean) | null = null;
  /** Whether it is a manager, which takes TCP connections. */
  takesTcp = false;
  /** The hosts with which its agent has a connection, and how many it has tried to make. */
  readonly connected = new Set<Host>();
  dials = 0;
  isOn = true;
  boots = 0;
  finder: PathFinder | null = null;
  sentBytes = 0;
  receivedBytes = 0;
  moves = 0;
  readonly newAddresses: string[] = [];
  #bootAtMs: number;
  #floors: ReplayFloors = {};
  #counted = { sent: new Set<number>(), received: new Set<number>() };
  #tickAtMs = Infinity;

  constructor(
    readonly world: World,
    readonly index: number,
    public lan: Lan,
    public address: string,
    public isRelay: boolean,
  ) {
    // No two clocks agree.
    this.#bootAtMs = -world.prng.below(2 ** 32);
    world.repeat(LOOK_MS, () => this.#look());
  }

  get uptimeMs(): number {
    return this.world.nowMs - this.#bootAtMs;
  }

  get nodeId(): string {
    return `node${this.index}`;
  }

  startAgent(): void {
    this.finder = new PathFinder({
      index: this.index,
      // The kernel has no place for TCP.
      adopted: new Map(
        [...this.kernel].map(([index, one]) => [index, isTcp(one) ? { ...one, place: null } : one]),
      ),
      floors: this.#floors,
      send: (datagram, flow) => {
        const port = sparePortOf(flow);
        if (port !== null && !this.openPorts.has(port)) return;
        this.sentBytes += HEADER_BYTES + datagram.length;
        this.#send(flow, datagram);
      },
      usualAddressTo: () => this.address,
      ports: {
        open: () => {
          const port = 32_768 + this.world.prng.below(28_000);
          this.openPorts.add(port);
          return port;
        },
        admit: (port) => void this.admittedPorts.add(port),
        close: (port) =>
          [this.openPorts, this.admittedPorts].forEach((ports) => ports.delete(port)),
      },
      tcp: {
        connect: ({ index }) => this.#dial(this.world.hosts[index - 1]),
        disconnect: (index) => this.hangUp(this.world.hosts[index - 1]),
        send: (datagram, index) => this.#sendByTcp(index, datagram),
      },
      onMove: (index, entry) => {
        this.moves++;
        this.kernel.set(index, entry);
      },
      onNewAddress: (address) => this.newAddresses.push(address),
    });
    this.openPorts.clear();
    for (const port of this.admittedPorts) {
      this.openPorts.add(port);
      this.finder.adoptPort(port, this.uptimeMs);
    }
    this.project();
  }

  /** Ends the TCP connection at both ends. */
  hangUp(other: Host): void {
    if (this.connected.has(other)) this.#setTcp(other, { isOpen: false });
  }

  stopAgent(): void {
    for (const other of this.connected) this.hangUp(other);
    this.#floors = this.finder?.floors ?? this.#floors;
    this.finder = null;
  }

  powerOff(): void {
    this.stopAgent();
    this.isOn = false;
  }

  /** The others hear of its new key by {@linkcode World.project}. */
  boot(): void {
    this.isOn = true;
    this.boots++;
    this.#bootAtMs = this.world.nowMs - 5_000;
    this.#floors = {};
    this.kernel.clear();
    this.admittedPorts.clear();
    this.startAgent();
  }

  /** Takes a projection of the world as it is now. */
  project(): void {
    if (this.finder === null) return;
    this.finder.setMembers(this.#members(), this.uptimeMs);
    this.kernel.clear();
    for (const [index, entry] of this.finder.entries) this.kernel.set(index, entry);
    this.#tickIn(0);
  }

  move(lan: Lan, address: string): void {
    [this.lan, this.address] = [lan, address];
    this.finder?.underlayChanged();
    this.#tickIn(SETTLE_MS);
  }

  pathTo({ nodeId }: Host): FoundPath | undefined {
    return this.finder?.paths(this.uptimeMs).find((path) => path.nodeId === nodeId);
  }

  /** A workload sends a packet. */
  sendTo(to: Host, onArrival: () => void): void {
    this.#counted.sent.add(to.index);
    this.#route({ from: this, to, hop: 0, ttl: 64, onArrival });
  }

  receive(payload: Uint8Array | Frame, from: string, to = `${this.address}:${CARRIER_PORT}`): void {
    const [address, port] = [to.split(":")[0], Number(to.split(":")[1])];
    const spare = payload instanceof Uint8Array ? this.openPorts : this.admittedPorts;
    if (!this.isOn || (port !== CARRIER_PORT && !spare.has(port))) return;
    if (payload instanceof Uint8Array) {
      const flow = { place: from, source: port === CARRIER_PORT ? address : port };
      this.receivedBytes += HEADER_BYTES + payload.length;
      if (this.finder?.receive(payload, flow, this.uptimeMs)) this.#tickIn(SETTLE_MS);
    } else if (payload.hop !== this.index) return;
    else if (payload.to === this) {
      if (!this.hasKeys) return;
      this.#counted.received.add(payload.from.index);
      payload.onArrival();
    } else if (this.isRelay && payload.ttl > 1) this.#route({ ...payload, ttl: payload.ttl - 1 });
  }

  /** The key that this host has in common with the other one. */
  keyWith(other: Host): { readonly id: string; derive(): SecretBytes } {
    const id = [this, other].map(({ index, boots }) => `${index}.${boots}`).sort().join();
    return { id, derive: () => new SecretBytes(sha256(encodeUtf8(id))) };
  }

  #route(frame: Frame): void {
    const hop = this.kernel.get(frame.to.index)?.hop ?? null;
    const { place = null, source = null } = (hop !== null && this.kernel.get(hop)) || {};
    if (hop === null || place === null) return;
    if (isTcp({ place })) this.#sendByTcp(hop, { ...frame, hop });
    else this.#send({ place, source }, { ...frame, hop });
  }

  #dial(relay: Host): void {
    if (!relay.takesTcp) return;
    this.dials++;
    this.world.after(6 * (this.lan.delayMs + relay.lan.delayMs), () => {
      if (this.finder !== null && relay.finder !== null) this.#setTcp(relay, { isOpen: true });
    });
  }

  #setTcp(other: Host, { isOpen }: { readonly isOpen: boolean }): void {
    for (const [one, peer] of [[this, other], [other, this]]) {
      if (isOpen) one.connected.add(peer);
      else one.connected.delete(peer);
      one.finder?.setTcp(peer.index, { isOpen });
      one.#tickIn(SETTLE_MS);
    }
  }

  /** No router and no cut stops it. */
  #sendByTcp(index: number, payload: Uint8Array | Frame): void {
    const other = this.world.hosts[index - 1];
    if (!this.connected.has(other)) return;
    this.world.after(this.lan.delayMs + other.lan.delayMs, () => {
      if (!this.connected.has(other)) return;
      if (!(payload instanceof Uint8Array)) other.receive(payload, "");
      else if (other.finder?.receiveByTcp(payload, this.index, other.uptimeMs)) {
        other.#tickIn(SETTLE_MS);
      }
    });
  }

  #send({ place, source }: UdpFlow, payload: Uint8Array | Frame): void {
    const address = typeof source === "string" ? source : this.address;
    if (address !== this.address && !this.aliases.includes(address)) return;
    this.world.send(this, `${address}:${sparePortOf({ source }) ?? CARRIER_PORT}`, place, payload);
  }

  #members(): PathMembers {
    const known = this.world.hosts.filter((one) =>
      one !== this && (this.isRelay || one.isRelay || this.peers.has(one))
    );
    return {
      isRelay: this.isRelay,
      hosts: known.map((one) => ({
        nodeId: one.nodeId,
        index: one.index,
        isRelay: one.isRelay,
        isPeer: this.peers.has(one),
        places: [...new Set(this.#addressesOf(one))]
          .filter((address) => address !== this.address).map((address) =>
            `${address}:${CARRIER_PORT}`
          ),
        key: this.keyWith(one),
      })),
    };
  }

  /** A host with a further address is known only by that. */
  #addressesOf(one: Host): readonly string[] {
    if (one.aliases.length > 0) return one.aliases;
    return [one.address, ...one.isRelay ? [this.world.publicAddressOf(one)] : []];
  }

  #look(): void {
    const reading = this.#counted;
    const busy = reading.sent.union(reading.received);
    if (this.tellsTally) this.finder?.count(reading, this.uptimeMs);
    else for (const index of busy) this.finder?.wake(index, this.uptimeMs);
    if (busy.size === 0) return;
    this.#counted = { sent: new Set(), received: new Set() };
    this.#tickIn(0);
  }

  #tickIn(delayMs: number): void {
    const atMs = this.world.nowMs + delayMs;
    if (atMs >= this.#tickAtMs) return;
    this.#tickAtMs = atMs;
    this.world.after(delayMs, () => {
      if (this.#tickAtMs !== atMs) return;
      this.#tickAtMs = Infinity;
      if (this.finder !== null) this.#tickIn(this.finder.tick(this.uptimeMs));
    });
  }
}
