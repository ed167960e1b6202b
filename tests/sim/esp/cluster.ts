/**
 * The keys of a cluster with encrypted networks: a leader that opens and retires epochs, agents that install
 * SAs, kernels that hold them, and faults of hosts. The rules are those of `src/lib/esp`.
 * {@linkcode Installations} checks that no key is derived twice. This file checks that a new SA never gets the
 * destination and SPI of a different SA that is in use.
 */
import { encodeBase32, type Id, SecretBytes } from "../../../src/base/mod.ts";
import * as esp from "../../../src/lib/esp/mod.ts";
import type { MemberEpochs } from "../../../src/model/mod.ts";
import { Host, type KernelEntry } from "./host.ts";
import { Contexts, type Installations, Violation } from "./installations.ts";
import { Prng } from "./prng.ts";
import type { Rules } from "./rules.ts";

interface Network {
  readonly id: Id;
  readonly serial: number;
  readonly slot: number;
  readonly secrets: Map<number, SecretBytes>;
  live: readonly esp.EpochState[];
  /** Hosts with an endpoint on it. */
  readonly members: Set<Id>;
  /** Hosts that have, or had, SAs of it. */
  readonly holders: Set<Id>;
  readonly reports: Map<Id, NonNullable<MemberEpochs["report"]>>;
}

/** Sizes at the beginning. */
export interface Size {
  readonly hosts: number;
  readonly networks: number;
  readonly membersPerNetwork: number;
}

const LIMIT_MS = 86_400_000;

/** All of it. */
export class Cluster {
  readonly hosts = new Map<Id, Host>();
  readonly networks = new Map<Id, Network>();
  readonly counts = {
    rotations: 0,
    madeRoom: 0,
    retired: 0,
    closed: 0,
    replaced: 0,
    adopted: 0,
    bootKeys: 0,
  };
  readonly #prng: Prng;
  readonly #rules: Rules;
  readonly #installations: Installations;
  readonly #contexts = new Contexts();
  readonly #clusterId: Id;
  #incarnation: Id;
  readonly #seen = new Map<Id, number>();
  readonly #published = new Map<Id, NonNullable<Host["key"]>>();
  #networkSerials = 0;
  #nextSlot = 0;
  #nextIndex = 1;
  #nowMs = 0;
  #calm = false;

  constructor(prng: Prng, size: Size, rules: Rules, installations: Installations) {
    this.#prng = prng;
    this.#rules = rules;
    this.#installations = installations;
    this.#clusterId = this.#newId();
    this.#incarnation = this.#newId();
    for (let count = 0; count < size.hosts; count++) this.addHost(size.hosts + 2);
    for (let count = 0; count < size.networks; count++) {
      this.addNetwork(size.membersPerNetwork, size.networks + 2);
    }
  }

  #newId(): Id {
    return encodeBase32(this.#prng.bytes(16));
  }

  /** The next free number of a range, round-robin: not assigned, and not reported by any host. */
  #free(from: number, low: number, count: number, taken: (value: number) => boolean): number {
    for (let step = 0; step < count; step++) {
      const value = low + (from - low + step) % count;
      if (!taken(value)) return value;
    }
    return -1;
  }

  addHost(indexes: number): void {
    const own = new Set([...this.hosts.values()].map(({ index }) => index));
    const held = new Set([...this.hosts.values()].flatMap((host) => [...host.heldIndexes]));
    const index = this.#free(
      this.#nextIndex,
      1,
      indexes,
      (value) => own.has(value) || (this.#rules.reuse === "when-gone" && held.has(value)),
    );
    if (index < 0) return;
    this.#nextIndex = this.#rules.reuse === "when-gone" ? index + 1 : 1;
    const host = new Host(this.#newId(), index, this.#prng, this.#rules);
    this.hosts.set(host.id, host);
    this.contact(host);
  }

  addNetwork(members: number, slots: number): void {
    const own = new Set([...this.networks.values()].map(({ slot }) => slot));
    const held = new Set([...this.hosts.values()].flatMap((host) => [...host.heldSlots]));
    const slot = this.#free(
      this.#nextSlot,
      0,
      slots,
      (value) => own.has(value) || (this.#rules.reuse === "when-gone" && held.has(value)),
    );
    if (slot < 0) return;
    this.#nextSlot = this.#rules.reuse === "when-gone" ? slot + 1 : 0;
    const network: Network = {
      id: this.#newId(),
      serial: this.#networkSerials++,
      slot,
      secrets: new Map(),
      live: [],
      members: new Set(),
      holders: new Set(),
      reports: new Map(),
    };
    this.networks.set(network.id, network);
    const all = [...this.hosts.keys()];
    while (network.members.size < Math.min(members, all.length)) {
      network.members.add(this.#prng.pick(all));
    }
    this.rotate(network);
  }

  deleteNetwork(network: Network): void {
    this.networks.delete(network.id);
    for (const node of network.holders) this.contact(this.hosts.get(node));
  }

  removeHost(host: Host): void {
    this.hosts.delete(host.id);
    for (const network of this.networks.values()) {
      network.reports.delete(host.id);
      const had = network.holders.delete(host.id);
      if (!network.members.delete(host.id) && !had) continue;
      this.rotate(network);
    }
  }

  /** The last endpoint of a host leaves the network, or a first one joins. */
  toggleMember(network: Network, host: Host): void {
    if (!network.members.delete(host.id)) network.members.add(host.id);
    this.spread(network);
  }

  /** Begins an epoch. All hosts that are present install it and move to it; then the old one is retired. */
  rotate(network: Network): void {
    this.#nowMs += this.#prng.chance(0.02) ? LIMIT_MS : 1000;
    const inTheWay = this.#rules.epochInTheWay(network.live, this.#members(network));
    if (inTheWay !== null) {
      this.counts.madeRoom++;
      this.#end(network, [inTheWay]);
    }
    const epoch = this.#rules.nextEpoch(network.live);
    this.counts.rotations++;
    network.live = [
      { epoch, supersededMs: null },
      ...network.live.map((one) => ({ ...one, supersededMs: one.supersededMs ?? this.#nowMs })),
    ];
    network.secrets.set(epoch, new SecretBytes(this.#prng.bytes(32)));
    this.spread(network);
    this.#retire(network);
  }

  #members({ holders, members, reports }: Network): MemberEpochs[] {
    return [...new Set([...holders, ...members])].map((nodeId) => ({
      nodeId,
      report: reports.get(nodeId) ?? null,
    }));
  }

  #retire(network: Network): void {
    const rules = { nowMs: this.#nowMs, limitMs: LIMIT_MS };
    const retired = esp.retiringEpochs(network.live, this.#members(network), rules);
    this.counts.retired += retired.length;
    this.#end(network, retired);
  }

  #end(network: Network, epochs: readonly number[]): void {
    network.live = network.live.filter(({ epoch }) => !epochs.includes(epoch));
    for (const epoch of epochs) network.secrets.delete(epoch);
  }

  /** All hosts of a network get its state and report, twice, because hosts act on each other's reports. */
  spread(network: Network): void {
    for (let round = 0; round < 2; round++) {
      for (const node of new Set([...network.members, ...network.holders])) {
        this.#sync(this.hosts.get(node), network);
      }
    }
  }

  /** The host learns which networks, epochs and nodes are gone. */
  contact(host: Host | undefined): void {
    if (host === undefined || !host.connected) return;
    this.#report(host);
    this.#clean(host);
  }

  /** One host gets the state of one network, once. */
  visit(network: Network, host: Host): void {
    this.#sync(host, network);
  }

  /** One host acts on the state of a network before its process has reported anything. */
  actUnheard(network: Network, host: Host): void {
    this.#checkKey(host, null);
    this.#ensureAll(host, network);
  }

  /** The host reports to the leader, and makes a boot key if it needs one. */
  #report(host: Host): void {
    // Until it hears from the managers, it uses what it has.
    this.#checkKey(host, null);
    host.machine.reports++;
    const seenBefore = this.#seen.get(host.id) ?? 0;
    this.#seen.set(host.id, Math.max(seenBefore, host.machine.reports));
    this.#checkKey(host, seenBefore);
    host.machine.reports = Math.max(host.machine.reports, seenBefore);
    const { key } = host;
    if (key === null) return;
    this.#published.set(host.id, key);
    host.published = key;
  }

  #checkKey(host: Host, seenBefore: number | null): void {
    if (host.checkBootKey(this.#incarnation, seenBefore)) this.counts.bootKeys++;
  }

  /** Removes SAs of networks, epochs and nodes that are gone, and reports the others. */
  #clean(host: Host): void {
    const slots = new Set<number>();
    const indexes = new Set<number>();
    const { kernel } = host.machine;
    for (const [place, entry] of kernel) {
      const network = this.networks.get(entry.network);
      const live = network?.live.some(({ epoch }) => epoch === entry.epoch) ?? false;
      const parts = esp.decodeSpi(entry.spi);
      if (!live || !this.hosts.has(entry.peer) || parts === null) {
        kernel.delete(place);
        continue;
      }
      slots.add(parts.slot);
      indexes.add(parts.sender);
    }
    host.heldSlots = slots;
    host.heldIndexes = indexes;
  }

  /** Does the work of one host's agent for one network. */
  #sync(host: Host | undefined, network: Network): void {
    if (host === undefined || !host.connected) return;
    this.#report(host);
    network.holders.add(host.id);
    this.#ensureAll(host, network);
    const oldestSending = this.#oldestSending(host, network);
    // Last, so that no new SA can rely on it.
    this.#clean(host);
    const held = new Set<number>();
    for (const entry of host.machine.kernel.values()) {
      if (entry.network === network.id) held.add(entry.epoch);
    }
    network.reports.set(host.id, { installed: [...held], oldestSending });
    const oldest = network.live.at(-1)?.epoch ?? 1;
    if (oldest > 1 && this.#prng.chance(0.02)) {
      host.compact(new Map([[network.id, network.live.map(({ epoch }) => epoch)]]));
    }
  }

  #peers(host: Host, network: Network): Host[] {
    return [...network.members].flatMap((node) => {
      const peer = this.hosts.get(node);
      return peer === undefined || peer === host || !this.#published.has(node) ? [] : [peer];
    });
  }

  #ensureAll(host: Host, network: Network): void {
    if (!network.members.has(host.id)) return;
    for (const peer of this.#peers(host, network)) {
      for (const { epoch } of network.live) {
        this.#ensure(host, peer, network, epoch, "in");
        this.#ensure(host, peer, network, epoch, "out");
      }
    }
  }

  #oldestSending(host: Host, network: Network): number | null {
    if (!network.members.has(host.id)) return null;
    const live = network.live.map(({ epoch }) => epoch);
    let oldest: number | null = null;
    for (const peer of this.#peers(host, network)) {
      const own = live.filter((epoch) => this.#at(host, peer, network, epoch, "out") !== undefined);
      const chosen = esp.outboundEpoch(live, own, network.reports.get(peer.id)?.installed ?? []);
      if (chosen !== null && (oldest === null || chosen < oldest)) oldest = chosen;
    }
    return oldest;
  }

  #at(
    host: Host,
    peer: Host,
    network: Network,
    epoch: number,
    direction: esp.SaDirection,
  ): KernelEntry | undefined {
    const spi = spiOf(host, peer, network, epoch, direction);
    return host.machine.kernel.get(placeOf(host, peer, direction, spi));
  }

  /** Ends all faults, except those that the caller makes. */
  calmDown(): void {
    this.#calm = true;
  }

  /** @throws {Violation} when two connected members cannot exchange packets with the newest epoch */
  assertTalking(network: Network): void {
    const newest = newestOf(network);
    for (const host of this.#present(network)) {
      for (const peer of this.#present(network)) {
        if (host === peer) continue;
        const out = this.#at(host, peer, network, newest, "out");
        const inbound = this.#at(peer, host, network, newest, "in");
        if (out === undefined || out.context !== inbound?.context) {
          throw new Violation(`Hosts ${host.index} and ${peer.index} have no SA in common`);
        }
      }
    }
  }

  /** Members that are connected. */
  #present({ members }: Network): Host[] {
    return [...members].flatMap((node) => {
      const host = this.hosts.get(node);
      return host?.connected === true ? [host] : [];
    });
  }

  /** All hosts are back and there are no more faults: after a rotation every pair has an SA in common. */
  assertConverges(): void {
    this.calmDown();
    for (const host of this.hosts.values()) {
      host.connected = true;
      this.contact(host);
    }
    for (const network of this.networks.values()) {
      this.spread(network);
      this.rotate(network);
      this.assertTalking(network);
      if (network.live.length !== 1) {
        throw new Violation("An epoch that no host needs was not retired");
      }
    }
  }

  #ensure(
    host: Host,
    peer: Host,
    network: Network,
    epoch: number,
    direction: esp.SaDirection,
  ): void {
    const { key, journal, published } = host;
    const peerKey = this.#published.get(peer.id);
    const networkSecret = network.secrets.get(epoch);
    if (key === null || journal === null || peerKey === undefined || !networkSecret) return;
    const parties = [
      { id: host.id, bootPublicKey: key.pair.publicKey, serial: key.serial },
      { id: peer.id, bootPublicKey: peerKey.pair.publicKey, serial: peerKey.serial },
    ] as const;
    const [sender, receiver] = direction === "out" ? parties : [parties[1], parties[0]];
    const { context, digest } = this.#contexts.get(
      // A boot key belongs to one host and one incarnation.
      `${network.serial} ${epoch} ${sender.serial} ${receiver.serial}`,
      () => ({
        clusterId: this.#clusterId,
        incarnation: this.#incarnation,
        networkId: network.id,
        epoch,
        sender,
        receiver,
      }),
    );
    const spi = spiOf(host, peer, network, epoch, direction);
    const wanted: esp.Installation = {
      direction,
      peer: peer.id,
      destination: (direction === "out" ? peer : host).id,
      network: network.id,
      epoch,
      spi,
      context: digest,
    };
    const place = placeOf(host, peer, direction, spi);
    const present = host.machine.kernel.get(place);
    const decision = this.#rules.decideSa(present ? "present" : "absent", wanted, journal);
    if (decision === "adopt") {
      this.counts.adopted++;
      if (present?.context !== digest) {
        throw new Violation(
          `Host ${host.index}: the SA with SPI ${spi} is taken for that of ${epoch}`,
        );
      }
    }
    if (decision === "closed") this.counts.closed++;
    if (decision === "adopt" || decision === "closed") return;
    if (!this.#rules.mayInstall(key, published)) return;
    if (present !== undefined) this.#replace(host, place, present, wanted);
    // Only every second network: fewer pairs of hosts, whose agreement is slow, and more epochs of each pair.
    if (this.#install(host, place, wanted) && network.serial % 2 === 0) {
      this.#installations.sample({
        direction,
        context,
        digest,
        own: key,
        peer: peerKey,
        networkSecret,
      });
    }
  }

  /** @throws {Violation} when a different SA, which is in use, has this destination and SPI */
  #replace(host: Host, place: string, present: KernelEntry, wanted: esp.Installation): void {
    const samePair = present.network === wanted.network && present.peer === wanted.peer;
    // A host that was away still has SAs of ended epochs, whose SPIs may be in use again.
    const inUse = present.epoch !== wanted.epoch &&
      this.networks.get(present.network)?.live.some(({ epoch }) => epoch === present.epoch) ===
        true;
    if ((!samePair || inUse) && !present.forgotten) {
      throw new Violation(
        `Host ${host.index}: SPI ${wanted.spi} already belongs to a different SA`,
      );
    }
    this.counts.replaced++;
    host.machine.kernel.delete(place);
  }

  /** Returns false if the agent was killed before it had finished. */
  #install(host: Host, place: string, wanted: esp.Installation): boolean {
    const install = () => {
      this.#installations.add(`Host ${host.index}`, wanted);
      host.machine.kernel.set(place, { ...wanted, forgotten: false });
    };
    const steps = [() => host.append(wanted), install];
    if (this.#rules.record === "after") steps.reverse();
    for (const step of steps) {
      step();
      if (!this.#calm && this.#prng.chance(0.0003)) {
        host.restartAgent();
        return false;
      }
    }
    return true;
  }

  /** Restores the cluster from a backup, or recovers it after the loss of its quorum. */
  restoreCluster(): void {
    this.#incarnation = this.#newId();
    for (const network of this.networks.values()) {
      // Goes back some epochs, then begins a new one.
      const epoch = Math.max(1, newestOf(network) - this.#prng.below(4));
      network.live = [{ epoch, supersededMs: null }];
      network.reports.clear();
      network.secrets.clear();
    }
    for (const host of this.hosts.values()) {
      for (const [place, entry] of host.machine.kernel) {
        host.machine.kernel.set(place, { ...entry, forgotten: true });
      }
    }
    for (const network of this.networks.values()) this.rotate(network);
  }
}

function newestOf({ live }: Network): number {
  return live[0]?.epoch ?? 0;
}

function spiOf(
  host: Host,
  peer: Host,
  { slot }: Network,
  epoch: number,
  direction: esp.SaDirection,
): number {
  return esp.encodeSpi({ epoch, slot, sender: direction === "out" ? host.index : peer.index });
}

/** The kernel finds an SA by destination and SPI. Here the index of a host stands for its address. */
function placeOf(host: Host, peer: Host, direction: esp.SaDirection, spi: number): string {
  return `${direction === "out" ? peer.id : host.id} ${spi}`;
}
