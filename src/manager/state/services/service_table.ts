import type { Id, Piece } from "../../../base/mod.ts";
import type { Endpoint, NetworkService, WorkloadVerdict } from "../../../model/mod.ts";
import { isReplicaOf } from "../../../protocol/mod.ts";

const NONE: ReadonlyMap<string, NetworkService> = new Map();

/** The services of all networks, and what keeps endpoints out of them. */
export class ServiceTable {
  readonly drained: Set<Id> = new Set();
  /** By endpoint. A leader that has not heard its host goes by that. */
  readonly verdicts: Map<Id, WorkloadVerdict> = new Map();
  /** By network, as its members see them. A change deletes the entry. */
  readonly projected: Map<Id, Partial<Record<"hubs" | "spokes", readonly Piece[]>>> = new Map();
  /** Subnets do not overlap, so an address is unique in the cluster. */
  readonly #byIp = new Map<string, NetworkService>();
  readonly #byNetwork = new Map<Id, Map<string, NetworkService>>();
  readonly #published = new Map<string, NetworkService>();

  get size(): number {
    return this.#byIp.size;
  }

  /** In the same order on every manager. */
  all(): NetworkService[] {
    return ordered(this.#byIp);
  }

  /** By name. */
  of(networkId: Id): ReadonlyMap<string, NetworkService> {
    return this.#byNetwork.get(networkId) ?? NONE;
  }

  /** The service with this virtual IP. */
  at(ip: string): NetworkService | undefined {
    return this.#byIp.get(ip);
  }

  /** Those with an ingress port, in that order. */
  published(): NetworkService[] {
    return ordered(this.#published);
  }

  /** The services of which an endpoint is a replica. */
  servedBy(endpoint: Endpoint): NetworkService[] {
    const { networkId, name, aliases } = endpoint;
    const services = this.of(networkId);
    if (services.size === 0) return [];
    return [...new Set([name ?? "", ...aliases])].flatMap((one) => services.get(one) ?? [])
      .filter((service) => isReplicaOf(service, endpoint));
  }

  /** Adds a service, or replaces the one with the same name and address. */
  put(service: NetworkService): void {
    const { networkId, name, ip, published } = service;
    const services = this.#byNetwork.get(networkId) ?? new Map<string, NetworkService>();
    this.#byNetwork.set(networkId, services.set(name, service));
    this.projected.delete(networkId);
    this.#byIp.set(ip, service);
    if (published === undefined) this.#published.delete(ip);
    else this.#published.set(ip, service);
  }

  delete({ networkId, name, ip }: NetworkService): void {
    this.#byNetwork.get(networkId)?.delete(name);
    if (this.of(networkId).size === 0) this.#byNetwork.delete(networkId);
    this.projected.delete(networkId);
    this.#byIp.delete(ip);
    this.#published.delete(ip);
  }
}

function ordered(services: ReadonlyMap<string, NetworkService>): NetworkService[] {
  return [...services.values()].sort((one, other) => one.ip < other.ip ? -1 : 1);
}
