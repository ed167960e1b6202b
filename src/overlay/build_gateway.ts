import { Cidr } from "../base/mod.ts";
import type { DesiredGateway, ForwardedPort, GatewayWorkload } from "../gateway/mod.ts";
import type { IngressPort, ProjectedEndpoint, ProjectedNetwork, Projection } from "../model/mod.ts";
import type { DesiredEndpoint } from "./desired.ts";
import { formatTarget } from "./operation.ts";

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
  { addressPool, plainVxlanPort, networks, ingress, node }: Projection,
  endpoints: readonly DesiredEndpoint[],
): DesiredGateway {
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
  return {
    workloads: [...workloads.values()].flatMap((joined) => buildWorkload(joined) ?? []),
    forwarded: ingress.flatMap((port) => buildForwarded(port, node.vtepAddress) ?? []),
    overlayPrefixes: [addressPool, ...subnetsOutside(addressPool, networks)],
    vxlanPorts: [...new Set([plainVxlanPort, ...networks.map(({ port }) => port)])],
  };
}

/**
 * Null: this host has endpoints behind the port, or had them when the projection was made. If such a host passed
 * connections on, two hosts could pass one to each other.
 */
function buildForwarded(
  { protocol, hostPort, vtepAddresses }: IngressPort,
  here: string,
): ForwardedPort | null {
  // A host that was given an IPv6 address after its endpoints were made cannot be reached at the port.
  const hosts = vtepAddresses.filter((address) => !address.includes(":"));
  if (hosts.length === 0 || vtepAddresses.includes(here)) return null;
  return { protocol, hostAddress: null, hostPort, hosts };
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
  // A manager of an earlier version sends neither `internal` nor `ports`: then nothing is opened.
  const isOpen = ({ network }: Joined) => network.internal === false;
  const ports = joined.flatMap(({ endpoint: { id: endpointId, ip }, projected }) =>
    (projected.ports ?? []).map((port) => ({ ...port, endpointId, ip }))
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
