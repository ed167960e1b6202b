import assert from "node:assert/strict";
import type { Bytes, Id } from "../../../src/base/mod.ts";
import type { Installation } from "../../../src/lib/esp/mod.ts";
import type { Projection } from "../../../src/model/mod.ts";
import { Prng } from "../esp/prng.ts";
import { Host, type Surroundings } from "./host.ts";
import { Leader } from "./leader.ts";

const STEP_MS = 50;

/** A datagram on the wire. */
export interface Datagram {
  readonly bytes: Bytes;
  readonly from: string;
  readonly to: string;
}

/** How the site's network and the hosts' machines behave. */
export interface Weather {
  /** Share of datagrams that are lost. */
  readonly loss: number;
  /** Share that comes late, by up to 8 s. */
  readonly delay: number;
  /** Chance in each step that an earlier datagram comes again. */
  readonly replay: number;
  /** Chance in each step that a host's kernel, its report or its projection waits. */
  readonly lag: number;
}

export const CALM: Weather = { loss: 0, delay: 0, replay: 0, lag: 0 };

/**
 * Hosts of one site, and a leader that each of them reaches or does not. After each step it checks:
 *
 * - no SA is installed twice, and none with a key that its peer never had;
 * - a host installs none with a member whose removal it has heard of;
 * - a pair that talks goes on talking, unless one of the two boots or is removed, or their epoch's time is up.
 */
export class Site implements Surroundings {
  readonly random: Prng;
  readonly leader: Leader;
  readonly hosts: readonly Host[];
  /** The hosts that reach the leader. */
  readonly linked = new Set<Host>();
  /** All datagrams that hosts have sent. */
  readonly recording: Datagram[] = [];
  weather = CALM;
  /** The datagrams that the network drops in any weather. */
  isBlocked: (datagram: Datagram) => boolean = () => false;
  readonly #installed = new Set<string>();
  readonly #bootKeys = new Map<string, Id>();
  readonly #removals = new Set<string>();
  readonly #talking = new Map<string, readonly [Host, Host]>();
  readonly #streams = new Map<Host, { last: string; readonly queue: Projection[] }>();
  #wire: (Datagram & { readonly atMs: number })[] = [];
  #nowMs = 0;

  /** All hosts talk, and their disks have the projection. */
  constructor(seed: number, size: number) {
    this.random = new Prng(seed);
    this.leader = new Leader(this.random);
    this.hosts = Array.from({ length: size }, (_, at) => new Host(this, at + 1));
    for (const host of this.hosts) {
      const { nodeId, index, vtepAddress, nodeKey } = host;
      this.leader.add({ nodeId, index, vtepAddress, nodeKey: nodeKey.hash });
      this.linked.add(host);
    }
    this.run(1_000);
    for (const host of this.hosts) host.writeDisk();
  }

  /** Number of SAs that were installed. */
  get installations(): number {
    return this.#installed.size;
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  send(bytes: Bytes, from: string, to: string): void {
    const datagram = { bytes, from, to };
    this.recording.push(datagram);
    if (this.isBlocked(datagram) || this.random.chance(this.weather.loss)) return;
    const delayMs = this.random.chance(this.weather.delay) ? this.random.below(8_000) : 0;
    this.#wire.push({ ...datagram, atMs: this.#nowMs + delayMs });
  }

  installing(host: Host, { direction, context, peer }: Installation): void {
    const name = `${direction} ${context}`;
    assert(!this.#installed.has(name), `host ${host.index} installs a key twice`);
    this.#installed.add(name);
    const peerKey = context.split(" ")[direction === "in" ? 0 : 1] ?? "";
    assert.equal(this.#bootKeys.get(peerKey), peer, `host ${host.index} takes a forged key`);
    assert(!this.#removals.has(`${host.nodeId} ${peer}`), "a removed member is back");
  }

  /** Whether packets of one host are decrypted by the other. */
  reaches(from: Host, to: Host): boolean {
    const sent = from.memory.sending.get(to.nodeId)?.context;
    const [mine, theirs] = [from, to].map(({ memory }) => memory.secrets.get(sent ?? ""));
    return theirs !== undefined && mine?.equals(theirs) === true &&
      [...to.memory.sas.values()].some((sa) => sa.direction === "in" && sa.context === sent);
  }

  talk(one: Host, other: Host): boolean {
    return this.reaches(one, other) && this.reaches(other, one);
  }

  cut(...hosts: readonly Host[]): void {
    for (const host of hosts) {
      this.linked.delete(host);
      this.#streams.delete(host);
      host.loseLeader();
    }
  }

  restartAgent(host: Host): void {
    this.#streams.delete(host);
    host.restartAgent();
  }

  reboot(...hosts: readonly Host[]): void {
    for (const host of hosts) {
      this.#streams.delete(host);
      host.reboot();
      this.excuse(host);
    }
  }

  /** The pairs of this host may fall silent. */
  excuse(host: Host): void {
    for (const [name, pair] of this.#talking) if (pair.includes(host)) this.#talking.delete(name);
  }

  deliver({ bytes, from, to }: Datagram): void {
    this.hosts.find(({ vtepAddress }) => vtepAddress === to)?.receive(bytes, from);
  }

  /** Time passes, and no host works. */
  wait(durationMs: number): void {
    this.#nowMs += durationMs;
  }

  run(durationMs: number): void {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= STEP_MS) this.#step();
  }

  #step(): void {
    const { random, weather } = this;
    this.#nowMs += STEP_MS;
    for (const { memory, nodeId } of this.hosts) this.#bootKeys.set(memory.bootKey, nodeId);
    const due = this.#wire.filter(({ atMs }) => atMs <= this.#nowMs);
    this.#wire = this.#wire.filter(({ atMs }) => atMs > this.#nowMs);
    if (this.recording.length > 0 && random.chance(weather.replay)) {
      due.push(random.pick(this.recording));
    }
    for (const datagram of due) this.deliver(datagram);
    for (const host of this.hosts) {
      if (this.linked.has(host)) this.#lead(host);
      host.work();
      if (!random.chance(weather.lag)) host.reconcile();
      this.#checkPairs();
    }
  }

  #lead(host: Host): void {
    const { random, weather, leader } = this;
    const stream = this.#streams.get(host) ?? { last: "", queue: [] };
    this.#streams.set(host, stream);
    if (host.isConnected && !random.chance(weather.lag)) {
      leader.take(host.nodeId, host.memory.bootKey, host.status);
      host.isAnswered = true;
    }
    const projection = leader.project(host.nodeId);
    if (projection === null) return this.cut(host);
    const text = JSON.stringify(projection);
    if (text !== stream.last) stream.queue.push(projection);
    stream.last = text;
    const next = random.chance(weather.lag) ? undefined : stream.queue.shift();
    if (next === undefined) return;
    host.take(next);
    for (const { nodeId } of this.hosts) {
      const isMember = next.networks[0]?.endpoints.some((one) => one.nodeId === nodeId);
      if (!isMember) this.#removals.add(`${host.nodeId} ${nodeId}`);
    }
  }

  #checkPairs(): void {
    const isLive = (host: Host, peer: Host) =>
      this.leader.members.has(host.nodeId) &&
      this.leader.epochs.some(({ epoch }) => epoch === host.memory.sending.get(peer.nodeId)?.epoch);
    for (const from of this.hosts) {
      for (const to of this.hosts) {
        const name = `${from.index} to ${to.index}`;
        if (!this.reaches(from, to)) {
          assert(!this.#talking.has(name), `packets from ${name} are lost at ${this.#nowMs} ms`);
        } else if (isLive(from, to) && isLive(to, from) && this.reaches(to, from)) {
          this.#talking.set(name, [from, to]);
        }
      }
    }
  }

  /** The leader retires epochs. A pair that sends with one of them may fall silent. */
  retire(options: { readonly isTimeUp?: boolean } = {}): void {
    this.leader.retire(options);
    for (const [name, [from, to]] of this.#talking) {
      const used = from.memory.sending.get(to.nodeId)?.epoch;
      if (!this.leader.epochs.some(({ epoch }) => epoch === used)) this.#talking.delete(name);
    }
  }
}
