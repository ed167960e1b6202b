import { Cidr, findOrdered, type Id, IpAddress } from "../../../base/mod.ts";
import type { LocalEndpoint, ProjectedEndpoint, ProjectedNetwork } from "../../../model/mod.ts";

/** What names need of a network. It has no secret. */
export interface NetworkNames
  extends Pick<ProjectedNetwork, "id" | "name" | "internal" | "subnet"> {
  /** Ordered by id. */
  readonly endpoints: readonly Pick<ProjectedEndpoint, "id" | "name" | "aliases" | "ip">[];
}

/** A workload that asks for names. */
export interface NameClient {
  /** The same for all its networks. */
  readonly id: Id;
  /** All its networks, because its C library asks only one name server. */
  readonly networks: readonly NamedNetwork[];
}

/** Which workload of this host asks, and the names that it may know: those on its own networks. */
export class Directory {
  readonly #networks: ReadonlyMap<Id, NamedNetwork>;
  /** By network and address. */
  readonly #clients = new Map<string, NameClient>();
  readonly #byWorkload = new Map<string, NameClient>();

  /** `local` has the endpoints of this host, which tell its workloads apart. */
  constructor(networks: readonly NetworkNames[], local: readonly LocalEndpoint[]) {
    this.#networks = new Map(networks.map((network) => [network.id, new NamedNetwork(network)]));
    const workloads = Map.groupBy(local, workloadOf);
    for (const endpoints of workloads.values()) this.#addClient(endpoints);
  }

  /** The workload that has this address on this network; null when it is not on this host. */
  find(networkId: Id, ip: string): NameClient | null {
    return this.#clients.get(`${networkId} ${ip}`) ?? null;
  }

  /** The workload in the namespace at this path, to which interfaces were handed over. */
  findAt(path: string): NameClient | null {
    return this.#byWorkload.get(path) ?? null;
  }

  #addClient(endpoints: readonly LocalEndpoint[]): void {
    const found = endpoints.flatMap(({ endpointId, networkId }) => {
      const network = this.#networks.get(networkId);
      const ip = network?.ipOf(endpointId) ?? null;
      return network === undefined || ip === null ? [] : [{ network, ip }];
    });
    const [first] = endpoints;
    if (first === undefined) return;
    const client = { id: first.endpointId, networks: found.map(({ network }) => network) };
    this.#byWorkload.set(workloadOf(first), client);
    for (const { network, ip } of found) this.#clients.set(`${network.id} ${ip}`, client);
  }
}

/** Equal for the endpoints of one workload. An interface that went to an unknown place is taken to be alone there. */
function workloadOf({ endpointId, target }: LocalEndpoint): string {
  return target.kind === "handover" ? target.path ?? endpointId : JSON.stringify(target);
}

/** The names of one network. */
export class NamedNetwork {
  readonly id: Id;
  readonly name: string;
  /** Whether its workloads have no way out. */
  readonly internal: boolean;
  readonly #subnet: Cidr;
  readonly #endpoints: NetworkNames["endpoints"];
  /** Made by the first question: most projections are replaced before one comes. */
  #addresses: ReadonlyMap<string, readonly string[]> | null = null;

  constructor({ id, name, internal, subnet, endpoints }: NetworkNames) {
    this.id = id;
    this.name = name;
    this.internal = internal;
    this.#subnet = Cidr.parse(subnet);
    this.#endpoints = endpoints;
  }

  /** Addresses of the endpoints with this name or alias; none when it is unknown. */
  addressesOf(name: string): readonly string[] {
    this.#addresses ??= this.#indexNames();
    return this.#addresses.get(name) ?? [];
  }

  /** Whether the address is in the network's subnet. */
  contains(ip: string): boolean {
    return this.#subnet.contains(IpAddress.parse(ip));
  }

  /** Name of the endpoint with this address; null when there is none. */
  nameOf(ip: string): string | null {
    return this.#endpoints.find((endpoint) => endpoint.ip === ip)?.name ?? null;
  }

  /** Address of an endpoint; null when it is not on the network. */
  ipOf(endpointId: Id): string | null {
    return findOrdered(this.#endpoints, ({ id }) => id, endpointId)?.ip ?? null;
  }

  #indexNames(): ReadonlyMap<string, readonly string[]> {
    const addresses = new Map<string, string[]>();
    for (const { name, aliases, ip } of this.#endpoints) {
      for (const one of name === null ? aliases : [name, ...aliases]) {
        const before = addresses.get(one);
        if (before === undefined) addresses.set(one, [ip]);
        else before.push(ip);
      }
    }
    return addresses;
  }
}
