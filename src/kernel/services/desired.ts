/** What a network's balancer should be, from a projection. Pure. */
import { Cidr, type Id, IpAddress, type IpFamily, type MacText } from "../../base/mod.ts";
import type {
  ProjectedEndpoint,
  ProjectedNetwork,
  ProjectedService,
  Projection,
} from "../../model/mod.ts";
import {
  chooseBackends,
  defaultMac,
  ipv6AddressOf,
  nameServerIn,
  reachIn,
  readinessIn,
  replicasIn,
} from "../../protocol/mod.ts";

/** An IPv4 address, and the MAC address to which its packets go. */
export interface Hop {
  readonly ip: string;
  readonly mac: MacText;
}

/** For each equal share of the connections: the IPv4 addresses that it tries, in their order. All lists have one length. */
export type BackendShares = readonly (readonly string[])[];

/** A service as this host balances it. */
export interface BalancedService extends Pick<ProjectedService, "ports" | "published">, Hop {
  /** Also those that are not ready, because their connections go on. */
  readonly replicas: readonly Hop[];
  /** For the clients on the network. Empty: they are refused. */
  readonly shares: BackendShares;
  /** For connections to its ingress ports, which the gateways have led to this host already. Absent: it gets none. */
  readonly ingress?: { readonly shares: BackendShares; readonly isStandby: boolean };
  /** Routes are only for IPv4, and so are the fixed addresses behind them. */
  readonly isIpv4Only: boolean;
}

/** The balancer of one network on this host. */
export interface DesiredBalancer extends Pick<ProjectedNetwork, "subnet" | "subnet6" | "mtuBytes"> {
  /** The source of its route to the gateway. Unlike a virtual IP, it never goes. */
  readonly ownIp: string;
  readonly frontMac: MacText;
  readonly backMac: MacText;
  readonly services: readonly BalancedService[];
  /** The endpoints of this host. */
  readonly clients: readonly Hop[];
  /** The prefixes behind them. */
  readonly routes: readonly { readonly prefix: string; readonly via: string }[];
}

/** Maximum number of replicas that one connection tries. Linux sends the third SYN after 2 or 3 s, and may wait 4 s more for the fourth. */
export const MAX_ATTEMPTS = 3;

type Replica = Pick<ProjectedEndpoint, "id" | "ip" | "mac" | "nodeId" | "vtepAddress">;

/** The balancer of a network with services. */
export function buildBalancer(
  projection: Projection,
  network: ProjectedNetwork,
  routes: DesiredBalancer["routes"],
): DesiredBalancer {
  const { services = [], subnet, subnet6, mtuBytes, vni, endpoints } = network;
  const [readinessOf, reachOf, replicasOf] = [
    readinessIn(projection),
    reachIn(projection),
    replicasIn(endpoints),
  ];
  const macOf = (address: IpAddress): MacText => defaultMac(vni, Number(address.value));
  const isHere = ({ nodeId }: Replica): boolean => nodeId === projection.node.id;
  const isInSite = (one: Replica): boolean => isHere(one) || reachOf(one)?.side === "near";
  const preferences = { host: [isHere, isInSite], site: [isInSite], none: [] };
  const balance = (service: ProjectedService): BalancedService => {
    const { ip, ports, published, addresses, prefer = "none" } = service;
    const replicas = (addresses?.flatMap((one) => behindRoute(network, one)) ?? replicasOf(service))
      .filter((one) => isHere(one) || reachOf(one) !== null);
    const backends = chooseBackends(replicas, readinessOf, service);
    const preferred = preferences[prefer].map((is) => backends.filter(is)).find(({ length }) =>
      length > 0
    );
    const own = replicas.filter(isHere);
    // Other gateways learn a moment later that this host has no backend. Their connections are not refused for that.
    const ingress = published !== undefined && own.length > 0 && {
      shares: planShares(backends.length === 0 ? [] : chooseBackends(own, readinessOf)),
      isStandby: !backends.some(isHere),
    };
    return {
      ip,
      mac: macOf(IpAddress.parse(ip)),
      ports,
      replicas: replicas.map(hopOf),
      shares: planShares(backends, preferred),
      ...(ingress && { published, ingress }),
      isIpv4Only: addresses !== undefined,
    };
  };
  const prefix = Cidr.parse(subnet);
  return {
    subnet,
    ...(subnet6 !== undefined && { subnet6 }),
    mtuBytes,
    ownIp: `${nameServerIn(prefix)}`,
    // No endpoint can have the MAC addresses of the subnet's lowest and highest address.
    frontMac: macOf(prefix.address),
    backMac: macOf(prefix.at(prefix.size - 1n)),
    services: services.map(balance),
    clients: endpoints.filter(isHere).map(hopOf),
    routes,
  };
}

/** One share for each preferred backend. A repetition goes to a host that it has not tried, because the whole host may be dead. */
export function planShares(
  backends: readonly Pick<Replica, "ip" | "nodeId">[],
  preferred: typeof backends = backends,
): BackendShares {
  const others = [...new Set(backends).difference(new Set(preferred))];
  return preferred.map((first, at) => {
    const left = [...preferred.slice(at + 1), ...preferred.slice(0, at), ...others];
    const tried = [first];
    while (tried.length < MAX_ATTEMPTS && left.length > 0) {
      const hosts = new Set<Id>(tried.map(({ nodeId }) => nodeId));
      tried.push(
        ...left.splice(Math.max(0, left.findIndex(({ nodeId }) => !hosts.has(nodeId))), 1),
      );
    }
    return tried.map(({ ip }) => ip);
  });
}

/** A balancer in one address family. */
export interface BalancerFamily {
  readonly version: IpFamily;
  readonly addressType: "ipv4_addr" | "ipv6_addr";
  readonly subnet: Cidr;
  readonly services: readonly BalancedService[];
  /** The address that goes with an IPv4 address of the network. */
  readonly addressOf: (ip: string) => IpAddress;
}

/** IPv4, and IPv6 if the network has it. */
export function familiesOf(balancer: DesiredBalancer): readonly BalancerFamily[] {
  const { subnet, subnet6, services } = balancer;
  const ipv4: BalancerFamily = {
    version: 4,
    addressType: "ipv4_addr",
    subnet: Cidr.parse(subnet),
    services,
    addressOf: (ip) => IpAddress.parse(ip),
  };
  return subnet6 === undefined ? [ipv4] : [ipv4, {
    version: 6,
    addressType: "ipv6_addr",
    subnet: Cidr.parse(subnet6),
    services: services.filter(({ isIpv4Only }) => !isIpv4Only),
    addressOf: (ip) => IpAddress.parse(ipv6AddressOf(balancer, ip) ?? ip),
  }];
}

/** The virtual IPs of both families. The VXLAN device answers for them, as it does for remote endpoints. */
export function virtualNeighboursOf(balancer: DesiredBalancer): readonly Hop[] {
  return familiesOf(balancer).flatMap(({ services, addressOf }) =>
    services.map(({ ip, mac }) => ({ ip: `${addressOf(ip)}`, mac }))
  );
}

function hopOf({ ip, mac }: Hop): Hop {
  return { ip, mac };
}

/** A fixed address, with the MAC address and the readiness of its router. None while its route is closed. */
function behindRoute({ routes = [], endpoints }: ProjectedNetwork, ip: string): readonly Replica[] {
  const route = routes.find(({ prefix }) => Cidr.parse(prefix).contains(IpAddress.parse(ip)));
  return endpoints.filter(({ id }) => id === route?.endpointId).map((router) => ({
    ...router,
    ip,
  }));
}
