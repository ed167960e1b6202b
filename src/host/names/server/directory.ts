import { Cidr, findOrdered, type Id, IpAddress } from "../../../base/mod.ts";
import type {
  LocalEndpoint,
  ProjectedEndpoint,
  ProjectedNetwork,
  Projection,
} from "../../../model/mod.ts";
import { ipv6AddressOf, nameServerIn } from "../../../protocol/mod.ts";
import { TYPE_A, TYPE_AAAA } from "./constants.ts";
import type { FormerNames } from "./former_names.ts";
import type { AnswerRecord } from "./message.ts";

/** The key of the host among its workloads. No path and no id looks like it. */
const HOST = "host";

/** What names need of an endpoint. */
export type NamedEndpoint = Pick<ProjectedEndpoint, "id" | "name" | "aliases" | "ip" | "nodeId">;

/** What names need of a network. It has no secret. */
export interface NetworkNames
  extends Pick<ProjectedNetwork, "id" | "name" | "internal" | "subnet" | "subnet6"> {
  /** Ordered by id. */
  readonly endpoints: readonly NamedEndpoint[];
}

/** What names need of a projection. */
export interface ClusterNames extends Pick<Projection, "absent"> {
  /** The networks of this host. */
  readonly networks: readonly NetworkNames[];
}

/** A workload that asks for names. */
export interface NameClient {
  /** The same for all its networks. */
  readonly id: Id;
  /** Its name, or else its address. */
  readonly title: string;
  /** The node of this host. */
  readonly nodeId: Id;
  /** All its networks, because its C library asks only one name server. The first that has a name wins. */
  readonly networks: readonly NamedNetwork[];
}

/** Which workload of this host asks, and the names that it may know: those on its own networks. */
export class Directory {
  readonly #networks: ReadonlyMap<Id, NamedNetwork>;
  /** By network and address. */
  readonly #clients = new Map<Id, Map<string, NameClient>>();
  readonly #byWorkload = new Map<string, NameClient>();
  /** By network. */
  readonly #hostAddresses = new Map<Id, string>();

  /** `local` has the endpoints of this host, which tell its workloads apart. The oldest come first. */
  constructor(names: ClusterNames, local: readonly LocalEndpoint[], former: FormerNames) {
    const { networks } = names;
    const absent = new Set(names.absent?.map(({ id }) => id));
    // This host knows better than a leader that has not heard it.
    for (const { endpointId } of local) absent.delete(endpointId);
    this.#networks = new Map(
      networks.map((one) => [one.id, new NamedNetwork(one, former, absent)]),
    );
    const workloads = Map.groupBy(local, workloadOf);
    for (const endpoints of workloads.values()) this.#addClient(endpoints);
  }

  /** The workload that has this address on this network; null when it is not on this host. */
  find(networkId: Id, ip: string): NameClient | null {
    return this.#clients.get(networkId)?.get(ip) ?? null;
  }

  /** All workloads of this host. Those in a namespace with a path have that as their key. */
  get clients(): ReadonlyMap<string, NameClient> {
    return this.#byWorkload;
  }

  /** The host itself, if it has an interface on a network. */
  get host(): NameClient | null {
    return this.#byWorkload.get(HOST) ?? null;
  }

  /** The address records of the host on the first network of this workload that has it; none: no network has. */
  hostAddressesFor({ networks }: NameClient): readonly AnswerRecord[] {
    for (const network of networks) {
      const ip = this.#hostAddresses.get(network.id);
      if (ip !== undefined) return network.recordsOf(ip);
    }
    return [];
  }

  /** The workload in the namespace at this path. */
  findAt(path: string): NameClient | null {
    return this.#byWorkload.get(path) ?? null;
  }

  #addClient(endpoints: readonly LocalEndpoint[]): void {
    const found = endpoints.flatMap(({ endpointId, networkId }) => {
      const network = this.#networks.get(networkId);
      const endpoint = network?.endpoint(endpointId) ?? null;
      return network === undefined || endpoint === null ? [] : [{ network, endpoint }];
    });
    const [first] = endpoints;
    const own = found[0]?.endpoint;
    if (first === undefined || own === undefined) return;
    const networks = [...new Set(found.map(({ network }) => network))];
    // Runtimes connect a container's networks in a different order at each start. Docker's resolver sorts them, too.
    if (first.isContainer) networks.sort((left, right) => left.name < right.name ? -1 : 1);
    const client = {
      id: first.endpointId,
      title: own.name ?? own.ip,
      nodeId: own.nodeId,
      networks,
    };
    this.#byWorkload.set(workloadOf(first), client);
    for (const { network, endpoint } of found) {
      const clients = this.#clients.get(network.id) ?? new Map();
      this.#clients.set(network.id, clients.set(endpoint.ip, client));
      if (first.target.kind === "host") this.#hostAddresses.set(network.id, endpoint.ip);
    }
  }
}

/** Equal for the endpoints of one workload. An interface that went to an unknown place is taken to be alone there. */
function workloadOf({ endpointId, target }: LocalEndpoint): string {
  if (target.kind === "host") return HOST;
  return target.kind === "pid" ? JSON.stringify(target) : target.path ?? endpointId;
}

function addressRecord(ip: string): AnswerRecord {
  const address = IpAddress.parse(ip);
  return { type: address.family === 4 ? TYPE_A : TYPE_AAAA, data: address.toBytes() };
}

/** The names of one network. */
export class NamedNetwork {
  readonly id: Id;
  readonly name: string;
  /** Whether its workloads have no way out. */
  readonly internal: boolean;
  readonly #subnet: Cidr;
  readonly #subnet6: Cidr | null;
  readonly #subnets: Pick<NetworkNames, "subnet" | "subnet6">;
  readonly #endpoints: NetworkNames["endpoints"];
  readonly #former: FormerNames;
  readonly #absent: ReadonlySet<Id>;
  /** Made by the first question: most projections are replaced before one comes. */
  #holders: ReadonlyMap<string, readonly NamedEndpoint[]> | null = null;
  /** Of the names that were asked for. */
  readonly #addresses = new Map<string, readonly AnswerRecord[]>();

  constructor(
    { id, name, internal, subnet, subnet6, endpoints }: NetworkNames,
    former: FormerNames,
    absent: ReadonlySet<Id>,
  ) {
    this.id = id;
    this.name = name;
    this.internal = internal;
    this.#subnet = Cidr.parse(subnet);
    this.#subnet6 = subnet6 === undefined ? null : Cidr.parse(subnet6);
    this.#subnets = { subnet, ...(subnet6 && { subnet6 }) };
    this.#endpoints = endpoints;
    this.#former = former;
    this.#absent = absent;
  }

  /** The address at which the agent answers. */
  get nameServer(): string {
    return nameServerIn(this.#subnet).toString();
  }

  /** The endpoints of each name and alias. */
  get holders(): ReadonlyMap<string, readonly NamedEndpoint[]> {
    return this.#holders ??= this.#indexNames();
  }

  /** Address records, of both families, of the endpoints with this name or alias; none when it is unknown. */
  addressesOf(name: string): readonly AnswerRecord[] {
    const known = this.#addresses.get(name);
    if (known !== undefined) return known;
    const holders = this.holders.get(name);
    if (holders === undefined) return [];
    const living = holders.filter(({ id }) => !this.#absent.has(id));
    // The workloads of a silent host may well run: its agent can be stopped, or cut off from the managers only.
    const records = (living.length > 0 ? living : holders).flatMap(({ ip }) => this.recordsOf(ip));
    this.#addresses.set(name, records);
    return records;
  }

  /** The records, of both families, of the endpoint with this IPv4 address. */
  recordsOf(ip: string): readonly AnswerRecord[] {
    return [ip, ipv6AddressOf(this.#subnets, ip) ?? []].flat().map(addressRecord);
  }

  /** How long ago a workload with this name has ended; null when none is remembered. */
  goneForMs(name: string): number | null {
    return this.#former.goneForMs(this.id, name);
  }

  /** Whether the address is in the network's subnet or IPv6 prefix. */
  contains(ip: string): boolean {
    const address = IpAddress.parse(ip);
    return this.#subnet.contains(address) || this.#subnet6?.contains(address) === true;
  }

  /** Name of the endpoint with this address; null when there is none. */
  nameOf(ip: string): string | null {
    const wanted = ip.includes(":") ? this.#ipv4Of(IpAddress.parse(ip)) : ip;
    return this.#endpoints.find((endpoint) => endpoint.ip === wanted)?.name ?? null;
  }

  /** Null when it is not on the network. */
  endpoint(endpointId: Id): NamedEndpoint | null {
    return findOrdered(this.#endpoints, ({ id }) => id, endpointId);
  }

  /** The address that has the same place in the IPv4 subnet; null: there is none. */
  #ipv4Of(address: IpAddress): string | null {
    if (this.#subnet6?.contains(address) !== true) return null;
    const offset = address.value - this.#subnet6.address.value;
    return offset < this.#subnet.size ? `${this.#subnet.at(offset)}` : null;
  }

  #indexNames(): ReadonlyMap<string, readonly NamedEndpoint[]> {
    const holders = new Map<string, NamedEndpoint[]>();
    for (const endpoint of this.#endpoints) {
      const { name, aliases } = endpoint;
      for (const one of name === null ? aliases : [name, ...aliases]) {
        const before = holders.get(one);
        if (before === undefined) holders.set(one, [endpoint]);
        else if (before.at(-1) !== endpoint) before.push(endpoint);
      }
    }
    return holders;
  }
}
