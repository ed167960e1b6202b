/** Hosts of one plain network with the real exchange of statements and the real merge. The leader is a table. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { type Bytes, type Id, newId } from "../../../src/base/mod.ts";
import { afterBoot } from "../../../src/host/offline/kept/after_boot.ts";
import { keepsGrants } from "../../../src/host/offline/kept/grants.ts";
import { merge } from "../../../src/host/offline/merge/merge.ts";
import { StatementExchange } from "../../../src/host/offline/statement/statement_exchange.ts";
import { nodeSigner } from "../../../src/lib/ca/mod.ts";
import type { ProjectedEndpoint, Projection, WorkloadVerdict } from "../../../src/model/mod.ts";
import { Prng } from "../esp/prng.ts";
import { newNodeKey } from "./host.ts";
import { NETWORK } from "./leader.ts";
import { CALM, type Datagram } from "./site.ts";

const STEP_MS = 100;
const PATIENCE_MS = 3_000;
const EVERYONE = "255.255.255.255";
const NONE = new Map();

/** A host with one place. Each start gives that a name that it has never had, so a name shows its age. */
export class ShopHost {
  readonly shop: Shop;
  readonly index: number;
  nodeId: Id;
  nodeKey = newNodeKey();
  address: string;
  starts = 0;
  uses = new Map();
  verdicts: readonly WorkloadVerdict[] = [];
  isLinked = true;
  isOn = true;
  isFull = false;
  /** Null while the stream is up. */
  lostAtMs: number | null = 0;
  /** The leader's last word, as the run directory and the disk have it. */
  projection: Projection | null = null;
  disk: Projection | null = null;
  revisions = { run: 0, disk: 0 };
  stored = new Map();
  exchange: StatementExchange | null = null;
  /** The addresses from which it has got a datagram at its present one. */
  readonly heardFrom = new Set<string>();

  constructor(shop: Shop, index: number) {
    this.shop = shop;
    this.index = index;
    this.nodeId = newId(shop.random);
    this.address = `192.0.2.${index}`;
    this.start();
  }

  get name(): string | null {
    return this.uses.get(this.nodeId)?.name ?? null;
  }

  get merged(): Projection | null {
    const { exchange, projection, uses, verdicts } = this;
    if (exchange === null) return null;
    const own = { bootKey: null, move: exchange.move, uses, verdicts };
    return merge(projection, own, {
      statements: exchange.statements,
      keys: NONE,
      spareNames: NONE,
    });
  }

  /** The place of a peer as this host's kernel has it, if it runs. */
  sees({ nodeId }: ShopHost): ProjectedEndpoint | undefined {
    return this.merged?.networks[0]?.endpoints.find(({ id, isKept }) => id === nodeId && !isKept);
  }

  start(name = `work${this.index}-${++this.starts}`): void {
    this.uses = new Map([[this.nodeId, { name, aliases: [], ports: [] }]]);
  }

  stop(): void {
    this.uses = new Map([[this.nodeId, null]]);
  }

  restartAgent(): void {
    this.exchange = null;
    this.lostAtMs = this.shop.monotonicMs();
  }

  reboot(address = this.address): void {
    this.restartAgent();
    this.heardFrom.clear();
    this.revisions.run = this.revisions.disk;
    Object.assign(this, { address, projection: this.disk, stored: new Map(), isOn: true });
  }

  take(projection: Projection): void {
    this.lostAtMs = null;
    if (JSON.stringify(projection) === JSON.stringify(this.projection)) return;
    this.projection = projection;
    this.revisions.run = ++this.shop.revision;
    if (this.disk && keepsGrants(this.disk, projection)) return;
    this.disk = afterBoot(projection);
    this.revisions.disk = this.revisions.run;
  }

  work(): void {
    const { shop, projection, address, uses, verdicts } = this;
    if (!this.isLinked) this.lostAtMs ??= shop.monotonicMs();
    const isLed = this.lostAtMs === null;
    const isOffline = !isLed && shop.monotonicMs() - this.lostAtMs >= PATIENCE_MS;
    if (this.exchange === null && !isLed && !isOffline) return;
    const situation = {
      projection,
      revision: this.revisions.run,
      address,
      uses,
      verdicts,
      spares: [],
      isOffline,
      isLed,
    };
    this.exchange ??= new StatementExchange({
      clock: shop,
      random: shop.random,
      signer: nodeSigner({ current: this.nodeKey.privateKey, pending: null, links: [] }),
      statements: this.stored,
      store: (all) => !this.isFull && Boolean(this.stored = all) && ++shop.writes > 0,
      send: (bytes, peer, target) =>
        shop.send(
          bytes,
          this.address,
          target.address ?? (target === "projected" ? peer.address : EVERYONE),
        ),
    }, situation);
    this.exchange.set(situation);
    this.exchange.tick();
  }
}

/**
 * After each step it checks:
 *
 * - a host sends in the clear only between addresses that the leader has committed, or that have exchanged datagrams;
 * - no name is readable on the wire;
 * - no host takes a statement that is older than one that it has had, also not after a boot;
 * - no host's copy of the leader's word gives a right back that the leader has taken.
 */
export class Shop {
  readonly random: Prng;
  readonly hosts: ShopHost[];
  readonly recording: Datagram[] = [];
  /** What the leader knows, by node. */
  readonly committed = new Map<Id, { name: string | null; address: string }>();
  weather = CALM;
  isBlocked: (datagram: Datagram) => boolean = () => false;
  /** Changes what the leader sends. */
  amend = (projection: Projection): Projection => projection;
  writes = 0;
  revision = 0;
  readonly #members: readonly ShopHost[];
  readonly #newest = new Map<string, number>();
  #wire: (Datagram & { readonly atMs: number })[] = [];
  #nowMs = 0;

  constructor(seed: number, size: number) {
    this.random = new Prng(seed);
    this.hosts = Array.from({ length: size }, (_, at) => new ShopHost(this, at + 1));
    this.#members = this.hosts.toSorted((one, other) => one.nodeId < other.nodeId ? -1 : 1);
    for (const { nodeId, name, address } of this.hosts) {
      this.committed.set(nodeId, { name, address });
    }
    this.run(500);
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  /** Only these reach the leader. */
  link(...linked: readonly ShopHost[]): void {
    for (const host of this.hosts) host.isLinked = linked.includes(host);
  }

  send(bytes: Bytes, from: string, to: string): void {
    const text = new TextDecoder().decode(bytes);
    const sealed = /"sealed":"([^"]*)/.exec(text)?.[1] ?? "";
    const decoded = Buffer.from(sealed, "base64url").toString("latin1");
    assert.doesNotMatch(text + decoded, /"work\d-/, "a name is readable");
    const datagram = { bytes, from, to };
    this.recording.push(datagram);
    if (this.isBlocked(datagram) || this.random.chance(this.weather.loss)) return;
    const delayMs = this.random.chance(this.weather.delay) ? this.random.below(8_000) : 0;
    this.#wire.push({ ...datagram, atMs: this.#nowMs + delayMs });
  }

  deliver({ bytes, from, to }: Datagram): void {
    for (
      const host of this.hosts.filter(({ isOn, address }) =>
        isOn && [address, EVERYONE].includes(to)
      )
    ) {
      if (to !== EVERYONE) host.heardFrom.add(from);
      host.exchange?.receive(bytes, { address: from });
    }
  }

  run(durationMs: number, check = () => {}): void {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= STEP_MS) {
      this.#step();
      check();
    }
  }

  /** Asserts that each host whose workload runs has each other one as it is. */
  assertAgreement(hosts: readonly ShopHost[] = this.hosts): void {
    for (const host of hosts.filter(({ name }) => name !== null)) {
      for (const peer of hosts) {
        const seen = host.sees(peer);
        assert.equal(
          seen && `${seen.name} at ${seen.vtepAddress}`,
          peer.name === null ? undefined : `${peer.name} at ${peer.address}`,
          `host ${host.index} has host ${peer.index} as ${
            JSON.stringify(seen)
          } at ${this.#nowMs} ms`,
        );
      }
    }
  }

  #step(): void {
    const { random, weather } = this;
    this.#nowMs += STEP_MS;
    const due = this.#wire.filter(({ atMs }) => atMs <= this.#nowMs);
    this.#wire = this.#wire.filter(({ atMs }) => atMs > this.#nowMs);
    if (this.recording.length > 0 && random.chance(weather.replay)) {
      due.push(random.pick(this.recording));
    }
    for (const datagram of due) this.deliver(datagram);
    for (const host of this.hosts.filter(({ isOn }) => isOn)) {
      const { nodeId, name, address, isLinked } = host;
      if (isLinked && !random.chance(weather.lag)) host.take(this.#project(host));
      if (isLinked && !random.chance(weather.lag)) this.committed.set(nodeId, { name, address });
      host.work();
      this.#check(host);
    }
  }

  #check(host: ShopHost): void {
    const { merged, projection, address, heardFrom, exchange } = host;
    if (merged === null) return;
    for (const granted of projection.networks[0].endpoints.filter(({ id }) => id !== host.nodeId)) {
      const to = merged.networks[0]?.endpoints.find(({ id }) => id === granted.id)?.vtepAddress;
      // A kernel sends nothing from an address that it lacks.
      if (to !== undefined && merged.node.vtepAddress === address) {
        const isCommitted = projection.node.vtepAddress === address && granted.vtepAddress === to;
        assert(
          isCommitted || heardFrom.has(to),
          `host ${host.index} sends to ${to} before a probe`,
        );
      }
      const said = exchange.statements.get(granted.id)?.places?.running[granted.id]?.name;
      this.#assertNoOlder(`host ${host.index} takes an earlier statement`, said);
      this.#assertNoOlder(`host ${host.index} gives a right back`, granted.name);
    }
  }

  #assertNoOlder(fault: string, name: string | null | undefined): void {
    const [work, age] = name?.split("-") ?? [];
    if (age === undefined) return;
    const key = `${fault} of ${work}`;
    assert(Number(age) >= (this.#newest.get(key) ?? 0), key);
    this.#newest.set(key, Number(age));
  }

  #project({ nodeId: id, index }: ShopHost): Projection {
    const endpoints = this.#members.map(({ nodeId, index }) => {
      const { name, address: vtepAddress } = this.committed.get(nodeId);
      const place = { id: nodeId, nodeId, ip: `10.64.0.${index + 1}`, mac: "", vtepAddress };
      return { ...place, name, aliases: [], ports: [], ...(name === null && { isKept: true }) };
    });
    const signers = this.#members.map(({ nodeId, nodeKey }) => ({ nodeId, nodeKey: nodeKey.hash }));
    return this.amend({
      ...{ v: 2, clusterId: NETWORK, incarnation: NETWORK, digest: "" },
      ...{ ingress: [], ingressHosts: [], retained: [], installed: [] },
      node: { id, index, vtepAddress: this.committed.get(id).address, bootKey: null },
      networks: [{ id: NETWORK, name: "shop", encryption: null, endpoints, signers, rules: RULES }],
    });
  }
}

/** The first 16 names of each of 4 hosts have a right. */
const RULES = {
  defaultAction: "deny",
  rules: Array.from({ length: 64 }, (_, at) => ({
    from: { kind: "name", name: `work${at % 4 + 1}-${(at >> 2) + 1}` },
    to: { kind: "any" },
  })),
};
