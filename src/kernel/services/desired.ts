/** What a network's balancer should be, from a projection. Pure. */
import { Cidr, type Id, IpAddress, type MacText } from "../../base/mod.ts";
import type {
  ProjectedEndpoint,
  ProjectedNetwork,
  ProjectedService,
  Projection,
} from "../../model/mod.ts";
import {
  chooseBackends,
  defaultMac,
  nameServerIn,
  reachIn,
  readinessIn,
  replicasIn,
} from "../../protocol/mod.ts";
import type { BackendShares, BalancedService, DesiredBalancer, Hop } from "../round/mod.ts";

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
