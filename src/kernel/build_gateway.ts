import { Cidr, findOrdered } from "../base/mod.ts";
import type { IngressPort, ProjectedEndpoint, ProjectedNetwork, Projection } from "../model/mod.ts";
import { CARRIER_PORT } from "../protocol/mod.ts";
import { buildTunnels, type Targets } from "./build_tunnels.ts";
import { mergePrefixes, subtractPrefixes } from "./filters/prefixes.ts";
import type { DesiredGateway, ForwardedPort, GatewayWorkload } from "./gateway/mod.ts";
import { formatTarget } from "./networks/operation.ts";
import type { DesiredEndpoint, DesiredNetwork } from "./round/desired.ts";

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
  const { plainVxlanPort, networks, ingress, transit, sites } = projection;
  const byId = new Map(networks.map((network) => [network.id, network]));
  const workloads = new Map<string, Joined[]>();
  for (const endpoint of endpoints) {
    // A runtime that takes an interface over has its own way out and its own ports.
    if (endpoint.target.kind === "handover" || endpoint.target.kind === "host") continue;
    const network = byId.get(endpoint.networkId);
    const projected = network && findOrdered(network.endpoints, ({ id }) => id, endpoint.id);
    if (network === undefined || !projected) continue;
    const key = formatTarget(endpoint.target);
    workloads.set(key, [...workloads.get(key) ?? [], { endpoint, projected, network }]);
  }
  const own = [...workloads.values()].flatMap((joined) => buildWorkload(joined) ?? []);
  const { tunnels, targetsOf } = buildTunnels(projection);
  const vxlanPorts = [
    plainVxlanPort,
    ...networks.map(({ port }) => port),
    ...(transit === undefined ? [] : [transit.port]),
    ...(sites === undefined ? [] : [CARRIER_PORT]),
  ];
  return {
    workloads: own,
    forwarded: ingress.flatMap((port) => buildForwarded(port, targetsOf(port), own) ?? []),
    tunnels,
    ...buildEncrypted(ingress, [...workloads.values()].flat()),
    overlayPrefixes: buildRefused(projection),
    ...buildLans(projection, [...workloads.values()], own),
    vxlanPorts: [...new Set(vxlanPorts)],
  };
}

function buildRefused(projection: Projection): readonly string[] {
  const { subnets, lans = [], serviceRanges = [], addressPool, networks } = projection;
  // A leader of an earlier release does not say which subnets exist.
  if (subnets === undefined) return [addressPool, ...subnetsOutside(addressPool, networks)];
  if (lans.length + serviceRanges.length === 0) return subnets;
  const parse = (prefixes: readonly string[]) => prefixes.map((prefix) => Cidr.parse(prefix));
  const closed = subtractPrefixes(parse(subnets), parse(lans));
  return mergePrefixes([...closed, ...parse(serviceRanges)], Infinity).map(String);
}

/** Those of a network's routes that lead to a LAN behind a host. */
export function lansOf(
  { lans }: Projection,
  { routes }: ProjectedNetwork,
): Pick<DesiredNetwork, "lans"> {
  if (lans === undefined || routes === undefined) return {};
  const all = new Set(lans);
  const own = routes.map(({ prefix }) => prefix).filter((prefix) => all.has(prefix));
  return own.length === 0 ? {} : { lans: own };
}

function buildLans(
  projection: Projection,
  joined: readonly (readonly Joined[])[],
  own: readonly GatewayWorkload[],
): Pick<DesiredGateway, "lans"> {
  const routed = projection.networks.flatMap((network) => {
    const { lans: prefixes } = lansOf(projection, network);
    if (prefixes === undefined) return [];
    const ownIds = new Set(own.map(({ id }) => id));
    const workloads = joined.filter((all) => all.some((one) => one.network === network))
      .flatMap(([first]) => first?.endpoint.id ?? []).filter((id) => ownIds.has(id));
    return workloads.length === 0 ? [] : [{ vni: network.vni, prefixes, workloads }];
  });
  return routed.length === 0 ? {} : { lans: routed };
}

/** Nothing if no port of every host leads to an encrypted network. */
function buildEncrypted(
  ingress: readonly IngressPort[],
  joined: readonly Joined[],
): Pick<DesiredGateway, "encrypted"> {
  const ports = ingress.filter(({ isEncrypted }) => isEncrypted)
    .map(({ protocol, hostPort }) => ({ protocol, hostPort }));
  const addresses = joined.filter(({ network, projected }) =>
    network.encryption !== null && projected.ports.some(({ mode }) => mode === "ingress")
  ).map(({ endpoint }) => endpoint.ip);
  return ports.length + addresses.length === 0 ? {} : { encrypted: { ports, addresses } };
}

/** Null: no peer has an endpoint behind the port. */
function buildForwarded(
  { protocol, hostPort }: IngressPort,
  { serving: hosts, standby }: Targets,
  own: readonly GatewayWorkload[],
): ForwardedPort | null {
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
