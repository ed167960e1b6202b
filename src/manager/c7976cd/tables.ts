import { Cidr, type Id, IpAddress, present } from "../../base/mod.ts";
import { type Body, type Kind, SLOTS } from "./bodies.ts";
import type {
  OldCluster,
  OldEndpoint,
  OldNetwork,
  OldNetworkSecrets,
  OldNode,
  OldSnapshot,
  OldToken,
  OldWaitingNumber,
  SavedNumbers,
} from "./types.ts";
import { need } from "./values.ts";

/**
 * Does a command, and returns its answer. All checks come first. A command that changes something then calls
 * {@linkcode OldTables.change} once.
 *
 * @throws {Refused} when c7976cd rejected it
 */
export type Run<Of extends Kind> = (tables: OldTables, body: Body<Of>) => object;

/** IPv4 addresses from `start` up to, but without, `end`. */
export interface Range {
  readonly start: number;
  readonly end: number;
}

/** A network's subnet, and what its endpoints use. */
export interface NetworkUse extends Range {
  readonly ips: Set<number>;
  readonly macs: Set<string>;
  readonly names: Set<string | null>;
  /** Number of endpoints, by node. */
  readonly nodes: Map<Id, number>;
  /** No address below it is free. */
  lowestFree: number;
}

/** Hands out numbers in turn. Freed ones come last, oldest first. */
class Numbers {
  readonly #first: number;
  readonly #last: number;
  readonly #maxFreed: number;
  readonly #used: Set<number>;
  readonly #freed: Set<number>;
  #next: number;

  constructor(
    [first, last, maxFreed]: readonly [number, number, number],
    saved: SavedNumbers,
    used: readonly number[],
  ) {
    this.#first = first;
    this.#last = last;
    this.#maxFreed = maxFreed;
    this.#used = new Set(used);
    this.#freed = new Set(saved.freed);
    this.#next = saved.next;
  }

  get isExhausted(): boolean {
    return this.#used.size > this.#last - this.#first;
  }

  take(): number {
    const [oldest] = this.#freed;
    let number = this.#next;
    if (this.#used.size + this.#freed.size > this.#last - this.#first) {
      number = present(oldest, "a freed number");
      this.#freed.delete(number);
    } else {
      while (this.#used.has(number) || this.#freed.has(number)) number = this.#after(number);
      this.#next = this.#after(number);
    }
    this.#used.add(number);
    return number;
  }

  release(number: number): void {
    this.#used.delete(number);
    const [oldest = number] = this.#freed.add(number);
    if (this.#freed.size > this.#maxFreed) this.#freed.delete(oldest);
  }

  save(): SavedNumbers {
    return { next: this.#next, freed: [...this.#freed] };
  }

  #after(number: number): number {
    return number >= this.#last ? this.#first : number + 1;
  }
}

/** c7976cd's state without its answered requests. A changed object is a new object. */
export class OldTables {
  timeMs: number;
  revision: number;
  cluster: OldCluster | null;
  waiting: readonly OldWaitingNumber[];
  readonly nodes: Map<Id, OldNode>;
  readonly tokens: Map<Id, OldToken>;
  readonly secrets: Map<Id, OldNetworkSecrets>;
  readonly networks: Map<Id, OldNetwork> = new Map();
  readonly endpoints: Map<Id, OldEndpoint> = new Map();
  readonly uses: Map<Id, NetworkUse> = new Map();
  readonly numbers: Readonly<Record<"index" | "slot" | "vni", Numbers>>;

  constructor(saved: OldSnapshot) {
    this.timeMs = saved.timeMs;
    this.revision = saved.revision;
    this.cluster = saved.cluster;
    this.waiting = saved.waiting;
    this.nodes = new Map(saved.nodes.map((node) => [node.id, node]));
    this.tokens = new Map(saved.tokens.map((token) => [token.id, token]));
    this.secrets = new Map(saved.secrets.map((secrets) => [secrets.networkId, secrets]));
    for (const network of saved.networks) this.addNetwork(network);
    for (const endpoint of saved.endpoints) this.addEndpoint(endpoint);
    const waiting = (kind: OldWaitingNumber["kind"]): number[] =>
      saved.waiting.filter((one) => one.kind === kind).map(({ number }) => number);
    const indexes = [...saved.nodes.map(({ index }) => index), ...waiting("index")];
    const slots = [...saved.networks.flatMap(({ keys }) => keys?.slot ?? []), ...waiting("slot")];
    this.numbers = {
      index: new Numbers([1, 65535, 65535], saved.nodeIndexes, indexes),
      slot: new Numbers([0, SLOTS - 1, SLOTS], saved.slots, slots),
      vni: new Numbers([4096, 2 ** 24 - 1, 4096], saved.vnis, saved.networks.map(({ vni }) => vni)),
    };
  }

  save(): Omit<OldSnapshot, "generated" | "keyed"> {
    return {
      timeMs: this.timeMs,
      revision: this.revision,
      cluster: this.cluster,
      nodes: [...this.nodes.values()],
      networks: [...this.networks.values()],
      endpoints: [...this.endpoints.values()],
      tokens: [...this.tokens.values()],
      secrets: [...this.secrets.values()],
      waiting: this.waiting,
      nodeIndexes: this.numbers.index.save(),
      slots: this.numbers.slot.save(),
      vnis: this.numbers.vni.save(),
    };
  }

  /** Ends the checks of a command, and returns its revision. */
  change(): number {
    return ++this.revision;
  }

  requireCluster(): OldCluster {
    return present(this.cluster, "the cluster");
  }

  use(networkId: Id): NetworkUse {
    return present(this.uses.get(networkId), "the network");
  }

  addNetwork(network: OldNetwork): void {
    this.networks.set(network.id, network);
    this.uses.set(network.id, {
      ...rangeOf(network.subnet),
      ips: new Set(),
      macs: new Set(),
      names: new Set(),
      nodes: new Map(),
      lowestFree: 0,
    });
  }

  addEndpoint(endpoint: OldEndpoint): void {
    const { ips, macs, names, nodes } = this.use(endpoint.networkId);
    this.endpoints.set(endpoint.id, endpoint);
    ips.add(numberOf(endpoint.ip));
    macs.add(endpoint.mac);
    names.add(endpoint.name);
    nodes.set(endpoint.nodeId, (nodes.get(endpoint.nodeId) ?? 0) + 1);
  }

  deleteEndpoint({ id, networkId, nodeId, ip, mac, name }: OldEndpoint): void {
    const use = this.use(networkId);
    this.endpoints.delete(id);
    use.ips.delete(numberOf(ip));
    use.macs.delete(mac);
    use.names.delete(name);
    use.lowestFree = Math.min(use.lowestFree, numberOf(ip));
    const left = (use.nodes.get(nodeId) ?? 0) - 1;
    if (left > 0) use.nodes.set(nodeId, left);
    else use.nodes.delete(nodeId);
  }

  /** Frees a slot or an index. While nodes may have SAs of it, it waits for them. */
  release(kind: OldWaitingNumber["kind"], number: number, nodes: Iterable<Id>): void {
    const waiting = { kind, number, revision: this.revision, nodes: [...new Set(nodes)].sort() };
    if (waiting.nodes.length === 0) this.numbers[kind].release(number);
    else this.waiting = [...this.waiting, waiting];
  }

  endWait(waiting: OldWaitingNumber): void {
    this.waiting = this.waiting.filter((other) => other !== waiting);
    this.numbers[waiting.kind].release(waiting.number);
  }
}

/** @throws {Refused} when there is no such object, or it has a different revision than the command expects */
export function find<Item extends { readonly revision: number }>(
  table: ReadonlyMap<Id, Item>,
  { id, ifRevision }: { readonly id: Id; readonly ifRevision?: number },
): Item {
  const item = table.get(id);
  need(item !== undefined, "not-found");
  needRevision(item.revision, ifRevision);
  return item;
}

export function needRevision(found: number, expected: number | undefined): void {
  need((expected ?? found) === found, "revision-mismatch");
}

export function numberOf(ipv4: string): number {
  return Number(IpAddress.parse(ipv4).value);
}

export function ipv4Of(number: number): string {
  return new IpAddress(4, BigInt(number)).toString();
}

export function rangeOf(ipv4Prefix: string): Range {
  const { address, prefixLength } = Cidr.parse(ipv4Prefix);
  const start = Number(address.value);
  return { start, end: start + 2 ** (32 - prefixLength) };
}
