/** What a network's balancer should be, from a projection. Pure. */
import { Cidr, type Id, IpAddress, isSameJson, itemOf, type MacText } from "../../base/mod.ts";
import type {
  ProjectedEndpoint,
  ProjectedNetwork,
  ProjectedService,
  Projection,
} from "../../model/mod.ts";
import {
  BY_NAME,
  BY_NODE,
  chooseBackends,
  defaultMac,
  findServicePort,
  hostsOf,
  isReplicaOf,
  nameServerIn,
  reachIn,
  readinessIn,
  reasonsIn,
  replicasOf,
} from "../../protocol/mod.ts";
import {
  type BackendShares,
  type BalancedService,
  type DesiredBalancer,
  type Hop,
  mtusOf,
  type SourceKeeper,
} from "../round/mod.ts";

/** Maximum number of replicas that one connection tries. Linux sends the third SYN after 2 or 3 s, and may wait 4 s more for the fourth. */
export const MAX_ATTEMPTS = 3;

/** Number of shares of a service with affinity. It is fixed, so that a client stays in its share while replicas come and go. */
const STICKY_SHARES = 256;

type Replica = Pick<ProjectedEndpoint, "id" | "ip" | "mac" | "nodeId" | "vtepAddress">;

/** What a service was last balanced from, and the result. */
interface LastBalance {
  /** All but the readiness of its replicas. */
  readonly inputs: readonly unknown[];
  readonly absent: Projection["absent"];
  readonly reasons: readonly unknown[];
  readonly result: BalancedService;
}

/** A service whose replicas stay as they are is not balanced again. */
const balanced = new WeakMap<ProjectedService, LastBalance>();

/** The balancer of a network with services. */
export function buildBalancer(
  projection: Projection,
  network: ProjectedNetwork,
  routes: DesiredBalancer["routes"],
): DesiredBalancer {
  const { services = [], subnet, subnet6, vni, endpoints } = network;
  const [readinessOf, reachOf] = [readinessIn(projection), reachIn(projection)];
  const reasonsOf = reasonsIn(projection);
  const macOf = (address: IpAddress): MacText => defaultMac(vni, Number(address.value));
  const isHere = ({ nodeId }: Replica): boolean => nodeId === projection.node.id;
  const isInSite = (one: Replica): boolean => isHere(one) || reachOf(one)?.side === "near";
  const preferences = { host: [isHere, isInSite], site: [isInSite], none: [] };
  const balance = (service: ProjectedService): BalancedService => {
    const { ip, ports, published, addresses, prefer = "none", affinity, failsClosed } = service;
    const plan = affinity === undefined ? planShares : planStickyShares;
    const replicas =
      (addresses?.flatMap((one) => behindRoute(network, one)) ?? replicasOf(service, endpoints))
        .filter((one) => isHere(one) || reachOf(one) !== null);
    const backends = chooseBackends(replicas, readinessOf, service);
    const preferred = preferences[prefer].map((is) => backends.filter(is)).find(({ length }) =>
      length > 0
    );
    const own = replicas.filter(isHere);
    // Other gateways learn a moment later that this host has no backend. Only `failsClosed` refuses their connections for that.
    const lastResorts = failsClosed
      ? chooseBackends(own, readinessOf, service)
      : chooseBackends(own, (id) => readinessOf(id, service));
    const ingress = published !== undefined && own.length > 0 && {
      shares: plan(backends.length === 0 ? [] : lastResorts),
      isStandby: !backends.some(isHere),
    };
    const ending = ["lost", ...failsClosed ? ["check-failed", "unhealthy"] : []];
    const failed = replicas.filter((one) =>
      reasonsOf(one.id, service).some((reason) => ending.includes(reason)) &&
      !backends.includes(one)
    ).map((one) => one.ip);
    return {
      ip,
      mac: macOf(IpAddress.parse(ip)),
      ports,
      replicas: replicas.map(hopOf),
      ...(failed.length > 0 && { failed }),
      shares: plan(backends, preferred),
      ...(affinity && { affinity }),
      ...(ingress && { published, ingress }),
      isIpv4Only: addresses !== undefined,
    };
  };
  const notNear = hostsOf(endpoints).flatMap((host) => {
    const side = reachOf(host)?.side;
    return side === "near" ? [] : `${host.nodeId} ${side}`;
  }).join();
  const balanceOnce = (service: ProjectedService): BalancedService => {
    if (service.addresses !== undefined) return balance(service);
    const [holders, { absent }] = [BY_NAME.of(endpoints, service.name), projection];
    const inputs = [projection.node.id, vni, notNear, holders];
    const known = balanced.get(service);
    const last = isSameJson(known?.inputs, inputs) ? known : undefined;
    if (last !== undefined && last.absent === absent) return last.result;
    const reasons = holders.map(({ id }) => reasonsOf(id, service));
    const result = last && isSameJson(last.reasons, reasons) ? last.result : balance(service);
    balanced.set(service, { inputs, absent, reasons, result });
    return result;
  };
  const local = BY_NODE.of(endpoints, projection.node.id);
  const prefix = Cidr.parse(subnet);
  const keeping = services.filter(({ keepsSource }) => keepsSource);
  const keepers = (keeping.length > 0 ? local : []).flatMap((one) => keeperOf(one, keeping, macOf));
  return {
    subnet,
    ...(network.addedSubnets && { addedSubnets: network.addedSubnets }),
    ...(network.switchover && { switchover: network.switchover }),
    ...(subnet6 !== undefined && { subnet6 }),
    ...mtusOf(network),
    ownIp: `${nameServerIn(prefix)}`,
    // No endpoint can have the MAC addresses of the subnet's lowest and highest address.
    frontMac: macOf(prefix.address),
    backMac: macOf(prefix.at(prefix.size - 1n)),
    services: services.map(balanceOnce),
    clients: local.map(hopOf),
    ...(keepers.length > 0 && { keepers }),
    routes,
  };
}

/** A port that the workload has published itself is left out: those answers have to go to the gateway. */
function keeperOf(
  endpoint: ProjectedEndpoint,
  keeping: readonly ProjectedService[],
  macOf: (address: IpAddress) => MacText,
): readonly SourceKeeper[] {
  const served = keeping.filter((one) => !endpoint.isHost && isReplicaOf(one, endpoint));
  const ports = served.flatMap(({ ports, published = [] }) =>
    published.filter(({ protocol }) => protocol === "tcp")
      .map((one) => findServicePort(ports, one)?.targetPort ?? one.port)
  ).filter((port) => !endpoint.ports.some((own) => own.protocol === "tcp" && own.port === port));
  return served.slice(0, ports.length > 0 ? 1 : 0).map(({ ip }) => ({
    endpointId: endpoint.id,
    ip: endpoint.ip,
    ports: [...new Set(ports)],
    via: { ip, mac: macOf(IpAddress.parse(ip)) },
  }));
}

type Backend = Pick<Replica, "ip" | "nodeId">;

/** One share for each preferred backend. */
export function planShares(
  backends: readonly Backend[],
  preferred: readonly Backend[] = backends,
): BackendShares {
  const others = [...new Set(backends).difference(new Set(preferred))];
  return preferred.map((_, at) =>
    attemptsOf([...preferred.slice(at), ...preferred.slice(0, at), ...others])
  );
}

/** Rendezvous hashing: all hosts give a share to the same replica, and a replica that goes moves only its own clients. */
export function planStickyShares(
  backends: readonly Backend[],
  preferred: readonly Backend[] = backends,
): BackendShares {
  const seeded = (some: Iterable<Backend>): (Backend & { readonly seed: number })[] =>
    [...some].map((one) => ({ ...one, seed: mix(Number(IpAddress.parse(one.ip).value)) }));
  const lists = [seeded(preferred), seeded(new Set(backends).difference(new Set(preferred)))];
  return Array.from(
    { length: preferred.length > 0 ? STICKY_SHARES : 0 },
    (_, share) =>
      attemptsOf(
        lists.flatMap((list) =>
          list.toSorted((one, other) => mix(one.seed + share) - mix(other.seed + share))
        ),
      ),
  );
}

/** Spreads each bit of a number over all 32. */
function mix(value: number): number {
  const round = (bits: number): number => Math.imul(bits ^ bits >>> 16, 0x45d9f3b);
  const mixed = round(round(value));
  return (mixed ^ mixed >>> 16) >>> 0;
}

/** The first of these, and its successors. A repetition goes to a host that it has not tried, because the whole host may be dead. */
function attemptsOf(left: Backend[]): readonly string[] {
  const tried: Backend[] = [];
  while (tried.length < MAX_ATTEMPTS && left.length > 0) {
    const hosts = new Set<Id>(tried.map(({ nodeId }) => nodeId));
    tried.push(...left.splice(Math.max(0, left.findIndex(({ nodeId }) => !hosts.has(nodeId))), 1));
  }
  return tried.map(({ ip }) => ip);
}

function hopOf({ ip, mac }: Hop): Hop {
  return { ip, mac };
}

/** A fixed address, with the MAC address and the readiness of its router. None while its route is closed. */
function behindRoute({ routes = [], endpoints }: ProjectedNetwork, ip: string): readonly Replica[] {
  const route = routes.find(({ prefix }) => Cidr.parse(prefix).contains(IpAddress.parse(ip)));
  const router = itemOf(endpoints, route?.endpointId ?? "");
  return router === null ? [] : [{ ...router, ip }];
}
