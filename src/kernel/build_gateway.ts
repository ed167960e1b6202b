import { Cidr } from "../base/mod.ts";
import type { IngressPort, ProjectedEndpoint, ProjectedNetwork, Projection } from "../model/mod.ts";
import type {
  DesiredGateway,
  DesiredTunnel,
  ForwardedPort,
  GatewayWorkload,
} from "./gateway/mod.ts";
import { formatTarget } from "./networks/operation.ts";
import type { DesiredEndpoint } from "./round/desired.ts";

/** An endpoint of this host with what the cluster knows of it. */
interface Joined {
  readonly endpoint: DesiredEndpoint;
  readonly projected: ProjectedEndpoint;
  readonly network: ProjectedNetwork;
}

/**
 * What the gateway has to be for these endpoints. A workload has a way out if one of its networks is not internal. On
 * an internal network, a published port is answered, but the workload begins no connections.
 */
export function buildGateway(
  projection: Projection,
  endpoints: readonly DesiredEndpoint[],
): DesiredGateway {
  const { addressPool, plainVxlanPort, networks, ingress } = projection;
  const byId = new Map(networks.map((network) => [network.id, network]));
  const workloads = new Map<string, Joined[]>();
  for (const endpoint of endpoints) {
    // A runtime that takes an interface over has its own way out and its own ports.
    if (endpoint.target.kind === "handover") continue;
    const network = byId.get(endpoint.networkId);
    const projected = network?.endpoints.find(({ id }) => id === endpoint.id);
    if (network === undefined || projected === undefined) continue;
    const key = formatTarget(endpoint.target);
    workloads.set(key, [...workloads.get(key) ?? [], { endpoint, projected, network }]);
  }
  const own = [...workloads.values()].flatMap((joined) => buildWorkload(joined) ?? []);
  const tunnel = buildTunnel(projection);
  const peers = new Set(tunnel?.peers);
  return {
    workloads: own,
    forwarded: ingress.flatMap((port) => buildForwarded(port, peers, own) ?? []),
    tunnel,
    // A leader of an earlier release does not say which subnets exist.
    overlayPrefixes: projection.subnets ?? [addressPool, ...subnetsOutside(addressPool, networks)],
    vxlanPorts: [...new Set([plainVxlanPort, ...networks.map(({ port }) => port)])],
  };
}

/** Null: there is no port of every host or no other host, or this host's underlay is IPv6. */
function buildTunnel({ ingressHosts, plainVxlanPort, node }: Projection): DesiredTunnel | null {
  const local = node.vtepAddress;
  const all = ingressHosts.map(({ vtepAddress }) => vtepAddress);
  if (all.length < 2 || !all.includes(local)) return null;
  return {
    local,
    port: plainVxlanPort,
    mtuBytes: Math.min(...ingressHosts.map(({ mtuBytes }) => mtuBytes)),
    peers: all.filter((address) => address !== local),
  };
}

/** Null: no peer has an endpoint behind the port. */
function buildForwarded(
  ingress: IngressPort,
  peers: ReadonlySet<string>,
  own: readonly GatewayWorkload[],
): ForwardedPort | null {
  const { protocol, hostPort } = ingress;
  const hosts = ingress.vtepAddresses.filter((address) => peers.has(address));
  const standby = ingress.standby.filter((address) => peers.has(address));
  if (hosts.length === 0 && standby.length === 0) return null;
  const port = { protocol, hostAddress: null, hostPort };
  const hasTarget = hosts.length > 0 ||
    own.some(({ ports }) =>
      ports.some((one) => one.protocol === protocol && one.hostPort === hostPort)
    );
  // A silent host is better than none: it still serves if only its agent is stopped.
  return hasTarget ? { ...port, hosts, standby } : { ...port, hosts: standby, standby: [] };
}

/** Subnets that a person has chosen elsewhere. */
function subnetsOutside(
  pool: string,
  networks: readonly ProjectedNetwork[],
): readonly string[] {
  const isInPool = (subnet: string) => Cidr.parse(pool).contains(Cidr.parse(subnet).address);
  return networks.map(({ subnet }) => subnet).filter((subnet) => !isInPool(subnet));
}

/** Null: it does not need the gateway. */
function buildWorkload(joined: readonly Joined[]): GatewayWorkload | null {
  const [first] = joined;
  if (first === undefined) return null;
  const isOpen = ({ network }: Joined) => !network.internal;
  const ports = joined.flatMap(({ endpoint: { id: endpointId, ip }, projected }) =>
    projected.ports.map((port) => ({ ...port, endpointId, ip }))
  );
  const hasWayOut = joined.some(isOpen);
  if (!hasWayOut && ports.length === 0) return null;
  const inOrder = [...joined.filter(isOpen), ...joined.filter((one) => !isOpen(one))];
  return {
    id: first.endpoint.id,
    target: first.endpoint.target,
    addresses: inOrder.map(({ endpoint }) => endpoint.ip),
    hasWayOut,
    ports,
    ...(joined.some(({ endpoint }) => endpoint.isContainer) ? { holdsPorts: true } : {}),
  };
}
