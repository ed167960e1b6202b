/**
 * What the users' commands have made so far, in the terms of the manual. The model imports no code of the program,
 * and takes only subnets, IPv4 addresses and the names of interfaces from it.
 *
 * @module
 */
import type { ClusterHost } from "../lab/cluster/cluster.ts";

/** There are few names and ports, so that workloads often get what a different one has had. */
export const NAMES = ["web", "db", "app", "vpn", "job"];
export const ALIASES = ["api", "pool"];
/** Every party listens on these ports. */
export const LISTENERS = ["80/tcp", "81/tcp", "80/udp"];
/** Each party also listens on the TCP port of its role, as a primary and a standby answer different checks. */
export const ROLES = [82, 83];
/** The ports that workloads may publish. Each leads to port 80. */
export const PORTS = [
  { number: 8080, protocol: "tcp", isIngress: false },
  { number: 8081, protocol: "udp", isIngress: false },
  { number: 9000, protocol: "tcp", isIngress: true },
  { number: 9001, protocol: "udp", isIngress: true },
] as const;
/** The TCP port that a service may publish. */
export const SERVICE_PORT = 9100;

/** The hosts' default router and name server. It is no member. */
export const ROUTER = "192.0.2.53";
/** A LAN behind a host, with the machine `lan`. */
export const LAN = { prefix: "192.168.7.0/24", address: "192.168.7.20", via: "host2" };
/** A prefix of which each workload called `vpn` has an address. */
export const VPN = { prefix: "172.20.0.0/24", address: "172.20.0.20", via: "vpn" };
/** The name of its standby router, which has that address too. */
export const STANDBY = "relief";

/** The IPv6 address that a machine on the underlay has beside this one. */
export const underlay6 = (address: string): string => `2001:db8::${address.split(".")[3]}`;

export interface Rule {
  readonly from: string;
  readonly to: string;
  /** Empty: all ports. */
  readonly port: string;
  nodes: readonly ClusterHost[];
}

export interface Network {
  readonly name: string;
  /** How its addresses begin: `10.64.0.` */
  readonly stem: string;
  /** The stems of the subnets that it has got later. */
  addedStems?: readonly string[];
  stem6?: string;
  readonly isInternal: boolean;
  isEncrypted: boolean;
  denies: boolean;
  egress?: string;
  ingress?: string;
  rules: Rule[];
  services: Service[];
  allowedHosts?: readonly ClusterHost[];
  mtuBytes?: number;
}

export interface Service {
  readonly name: string;
  readonly network: Network;
  readonly ip: string;
  readonly ports: readonly string[];
  readonly isPublished: boolean;
  readonly prefersHost: boolean;
  /** The port that it checks, with `--fail-closed`. Absent: all replicas pass. */
  readonly role?: number;
}

export type Port = (typeof PORTS)[number] & { readonly hasIpv6: boolean };
export type RuntimeName = "netns" | "exec" | "docker";

/** What a user asks for when a workload starts. */
export interface Request {
  readonly id: string;
  readonly host: ClusterHost;
  readonly runtime: RuntimeName;
  readonly networks: readonly Network[];
  /** May be empty. */
  readonly name: string;
  /** They hold on the first network. */
  readonly aliases: readonly string[];
  readonly ports: readonly Port[];
}

/** A workload, a host or an outside machine. It sends probes, and answers them with its ID. */
export interface Party {
  readonly id: string;
  readonly host: ClusterHost;
  /** The process number of its server, on its host. */
  pid: number;
  readonly request?: Request;
}

export type Workload = Required<Party>;

export interface Endpoint {
  readonly party: Party;
  readonly network: Network;
  readonly ip: string;
  name: string;
  readonly aliases: readonly string[];
  isDrained?: boolean;
  /** Only a workload has it. */
  readonly device?: string;
  /** Only a host's interface has it. */
  readonly open?: readonly string[];
}

/** A workload that has ended, and what it had. */
export interface Stopped {
  readonly request: Request;
  readonly endpoints: readonly Endpoint[];
}

export interface Route {
  readonly to: typeof LAN;
  /** The standby that has taken it over. */
  readonly via?: string;
  readonly network: Network;
  readonly host: ClusterHost;
}

/** The name under which `agent endpoint ls` lists a tunnel. */
export const DEVICE_ENDPOINT = "agent-devices";

/** A laptop. It keeps its last file, and keeps trying, after its access has ended. */
export interface Device {
  readonly party: Party;
  group: string;
  ip: string;
  /** `suspended`: expired or blocked. */
  state: "active" | "suspended" | "removed";
}

export class Model {
  readonly hosts: readonly ClusterHost[];
  managers: ClusterHost[];
  networks: Network[] = [];
  parties: Party[] = [];
  endpoints: Endpoint[] = [];
  routes: Route[] = [];
  devices: Device[] = [];
  /** The network of all devices, its device host, and the address of its endpoint. */
  tunnel?: { readonly network: Network; readonly host: ClusterHost; readonly ip: string };
  /** Workloads that a later step starts again. No new workload asks for their names and ports. */
  stopped: Stopped[] = [];
  /** Hosts whose agent is off or has no link. */
  away: readonly ClusterHost[] = [];
  /** Hosts that reach no leader. */
  offline: readonly ClusterHost[] = [];
  /** The underlay addresses that differ from a host's first one. */
  readonly leases = new Map<ClusterHost, string>();
  /** The addresses that have moved since the last check of a whole cluster, once for each host that has had them. */
  moves: { readonly network: Network; readonly ip: string; readonly host: ClusterHost }[] = [];
  readonly #lastHolders = new Map<string, ClusterHost>();
  /** The site of each host that is in a spoke. */
  readonly spokes = new Map<ClusterHost, string>();

  constructor(hosts: readonly ClusterHost[], managers: number) {
    this.hosts = hosts;
    this.managers = hosts.slice(0, managers);
  }

  noteMoves(): void {
    for (const { network, ip, party: { host } } of this.endpoints) {
      const last = this.#lastHolders.get(ip) ?? host;
      if (last !== host) this.moves.push({ network, ip, host: last }, { network, ip, host });
      this.#lastHolders.set(ip, host);
    }
  }

  /** The hosts that are not away. */
  get present(): ClusterHost[] {
    return this.hosts.filter((host) => !this.away.includes(host));
  }

  /** The hosts that have a leader. */
  get online(): ClusterHost[] {
    return this.present.filter((host) => !this.offline.includes(host));
  }

  /** Whether all hosts have a leader. */
  get isWhole(): boolean {
    return this.online.length === this.hosts.length;
  }

  /** The hosts that are in no spoke. */
  get hubs(): ClusterHost[] {
    return this.hosts.filter((host) => !this.spokes.has(host));
  }

  /** docs/network/spokes.md: whether packets can pass between two hosts. */
  knowEachOther(one: ClusterHost, other: ClusterHost): boolean {
    const [here, there] = [this.spokes.get(one), this.spokes.get(other)];
    return here === undefined || there === undefined || here === there;
  }

  /** Those of all workloads that run or will run again. */
  get requests(): Request[] {
    return [...this.workloads(), ...this.stopped].map(({ request }) => request);
  }

  addressOf(host: ClusterHost): string {
    return this.leases.get(host) ?? host.address;
  }

  workloads(on: readonly ClusterHost[] = this.hosts): Workload[] {
    return this.parties.filter((party): party is Workload =>
      party.request !== undefined && on.includes(party.host)
    );
  }

  networksFor(host: ClusterHost): Network[] {
    return this.networks.filter(({ allowedHosts }) =>
      allowedHosts?.includes(host) ?? !this.spokes.has(host)
    );
  }

  endpointsOn(network: Network): Endpoint[] {
    return this.endpoints.filter((endpoint) => endpoint.network === network);
  }

  endpointOf(party: Party, network: Network): Endpoint | undefined {
    return this.endpointsOn(network).find((endpoint) => endpoint.party === party);
  }

  /** Those of the hubs, or of one spoke. */
  named(network: Network, name: string, spoke?: string): Endpoint[] {
    return this.endpointsOn(network).filter((one) =>
      [one.name, ...one.aliases].includes(name) && this.spokes.get(one.party.host) === spoke
    );
  }

  /** Those of these endpoints that pass a service's check. */
  passing({ role }: Service, replicas: readonly Endpoint[]): Endpoint[] {
    const roleOf = ({ party: { id } }: Endpoint) => ROLES[id.charCodeAt(id.length - 1) % 2];
    return replicas.filter((one) => (role ?? roleOf(one)) === roleOf(one));
  }

  /** Whether no workload on the side of this host has this name, or would ask for it at its next start. */
  isFree(network: Network, name: string, host?: ClusterHost): boolean {
    const spoke = host && this.spokes.get(host);
    return this.named(network, name, spoke).length === 0 &&
      !this.requests.some((one) =>
        one.name === name && one.networks.includes(network) && this.spokes.get(one.host) === spoke
      );
  }

  /** The endpoint through which a route leads at present. A route is bound to its host. */
  routerOf({ network, to, host, via = to.via }: Route): Endpoint | undefined {
    return this.named(network, via).find(({ party }) => party.host === host);
  }

  /** Whether the rules let a connection begin. A string is the prefix of a route, or a `device:` selector. */
  allows(network: Network, from: Endpoint | string, to: Endpoint | string, port: string): boolean {
    const matches = (term: string, side: Endpoint | string, { nodes }: Rule): boolean => {
      if (term === "any") return true;
      if (typeof side === "string") return term === side;
      if (side.open !== undefined) return term === `host:${side.name}`;
      const spoke = this.spokes.get(side.party.host);
      if (spoke !== undefined) {
        return [side.name, ...side.aliases].some((name) =>
          [`spoke:${name}`, `spoke:${name}@${spoke}`].includes(term)
        );
      }
      return this.named(network, term).includes(side) &&
        (nodes.length === 0 || nodes.includes(side.party.host));
    };
    return !network.denies ||
      network.rules.some((rule) =>
        matches(rule.from, from, rule) && matches(rule.to, to, rule) &&
        ["", port].includes(rule.port)
      );
  }

  /** docs/network/border.md: whether a network lets a workload's connection cross. The walk's outside ends are single addresses. */
  crosses(
    network: Network,
    direction: "egress" | "ingress",
    /** A string is the name of a service. */
    party: Party | string,
    address: string,
    port: string,
  ): boolean {
    return network[direction] !== "deny" || network.rules.some((rule) => {
      const [inner, outer] = direction === "egress" ? [rule.from, rule.to] : [rule.to, rule.from];
      return ["outside:any", `outside:${address}`].includes(outer) &&
        ["", port].includes(rule.port) &&
        (inner === "any" || inner === party ||
          this.named(network, inner).some((one) => one.party === party));
    });
  }

  /** A host that joins again is a new node, so it has none of the rights of the old one. */
  forgetMember(host: ClusterHost): void {
    this.endpoints = this.endpoints.filter(({ party }) => party.host !== host);
    this.routes = this.routes.filter((route) => route.host !== host);
    for (const network of this.networks) {
      network.allowedHosts &&= without(network.allowedHosts, host);
      network.rules = network.rules.filter(({ from, to, nodes }) =>
        ![from, to].includes(`host:${host.name}`) && !(nodes.length === 1 && nodes[0] === host)
      );
      for (const rule of network.rules) rule.nodes = without(rule.nodes, host);
    }
  }

  /** Takes a workload out of the model. */
  forget(workload: Workload): Stopped {
    const endpoints = this.endpoints.filter(({ party }) => party === workload);
    this.endpoints = without(this.endpoints, ...endpoints);
    this.parties = without(this.parties, workload);
    return { request: workload.request, endpoints };
  }
}

export function without<T>(list: readonly T[], ...gone: readonly T[]): T[] {
  return list.filter((item) => !gone.includes(item));
}
