import { Cidr, type Id, isContainerId, itemOf, MAX_ALIASES } from "../../base/mod.ts";
import type { LocalEndpoint, ProjectedNetwork, Projection } from "../../model/mod.ts";
import {
  defaultMac,
  FAR_PREFIX,
  hasFailoverGroups,
  ipv6AddressOf,
  isIpv4Only,
  nameServerIn,
  projectedOptionsOf,
  reachIn,
  subnetAt,
  subnetsBeside,
} from "../../protocol/mod.ts";
import { buildBorder } from "../border/mod.ts";
import { buildGateway } from "./build_gateway.ts";
import { buildGrants } from "./build_grants.ts";
import { buildIpsec } from "./build_ipsec.ts";
import { buildRemotes } from "./build_remotes.ts";
import { buildSubnets } from "./build_subnets.ts";
import {
  type Desired,
  type DesiredEndpoint,
  type DesiredNetwork,
  type DesiredRoute,
  type DesiredSubnets,
  type NameServerAddress,
  realPrefixesOf,
  routesOf,
} from "../round/mod.ts";
import { mergePrefixes } from "../filters/mod.ts";
import { buildHostInterfaces } from "../host_interfaces/mod.ts";
import { multicastRoutes } from "../networks/mod.ts";
import { buildBalancer, gatewayWorkloadsOf } from "../services/mod.ts";

/**
 * Joins the cluster's projection with this host's attachments. Returns a network for each one in the
 * projection, and an endpoint for each attachment that the projection confirms. An attachment whose endpoint
 * is not in the projection (not yet, or no longer) has no address, so it is left out.
 *
 * @param managers the IP addresses of the managers that this host knows
 */
export function buildDesired(
  projection: Projection,
  attachments: readonly LocalEndpoint[],
  managers: readonly string[] = [],
): Desired {
  const { node } = projection;
  const reachOf = reachIn(projection);
  const networks = new Map(projection.networks.map((network) => [
    network.id,
    { network, routes: buildRoutes(network), nameServer: nameServerOf(network) },
  ]));
  const endpoints = attachments.flatMap((attachment) => {
    const shared = networks.get(attachment.networkId);
    return shared === undefined ? [] : buildEndpoint(node.id, shared, attachment) ?? [];
  });
  const { encryptions, ...ipsec } = buildIpsec(projection, reachOf);
  const hostInterfaces = buildHostInterfaces(projection, endpoints);
  const subnets = buildSubnets(projection, attachments, hostInterfaces, managers);
  const built = projection.networks.map((network): DesiredNetwork => ({
    ...buildNetwork(projection, network),
    encryption: encryptions.get(network.id) ?? null,
    ...buildRemotes(projection, network, reachOf),
    grants: buildGrants(projection, network, reachOf),
    ...(network.services &&
      { balancer: buildBalancer(projection, network, routesBehind(network, endpoints)) }),
  }));
  const gateway = buildGateway(projection, endpoints, built.flatMap(gatewayWorkloadsOf));
  const border = buildBorder(projection, endpoints, gateway);
  return {
    ...ipsec,
    networks: built,
    endpoints,
    ...(hostInterfaces.length === 0 ? {} : { hostInterfaces }),
    gateway,
    ...(border && { border }),
    subnets: ipsec.far === undefined ? subnets : withFarPrefix(subnets),
  };
}

/** Far addresses have a meaning only inside the carrier. What the host itself sent to one would leave in the clear. */
function withFarPrefix(subnets: DesiredSubnets): DesiredSubnets {
  const prefixes = [...subnets.prefixes, FAR_PREFIX].map((one) => Cidr.parse(one));
  return { ...subnets, prefixes: mergePrefixes(prefixes, Infinity).map(String) };
}

/** What the endpoints of a network have in common. It is made once for all of them. */
interface Shared {
  readonly network: ProjectedNetwork;
  readonly routes: readonly DesiredRoute[];
  readonly nameServer: NameServerAddress;
}

/** Null: in the projection it is not an endpoint of this host. */
function buildEndpoint(
  here: Id,
  { network, routes: allRoutes, nameServer }: Shared,
  { endpointId, networkId, target, interfaceName, isContainer }: LocalEndpoint,
): DesiredEndpoint | null {
  const endpoint = itemOf(network.endpoints, endpointId);
  if (endpoint?.nodeId !== here) return null;
  const name = endpoint.name ?? endpoint.aliases[0];
  const behind =
    network.routes?.filter((route) =>
      (route.routers ?? [route]).some((one) => one.endpointId === endpointId)
    ) ?? [];
  const toRouters = behind.length === 0
    ? allRoutes
    : allRoutes.filter(({ prefix }) => !behind.some((own) => own.prefix === prefix));
  const beside = subnetsBeside(network, endpoint.ip).map((prefix) => ({ prefix }));
  const toOthers = beside.length === 0 ? toRouters : [...beside, ...toRouters];
  const { multicast } = network;
  // The host's own multicast belongs to its LAN.
  const ofBoth = multicast === undefined || target.kind === "host"
    ? toOthers
    : [...toOthers, ...multicastRoutes(network)];
  const declines = network.subnet6 !== undefined && isIpv4Only(endpoint);
  const routes = declines ? ofBoth.filter(({ prefix }) => !prefix.includes(":")) : ofBoth;
  const ip6 = declines ? undefined : ipv6AddressOf(network, endpoint.ip);
  const mayDeclineIpv6 = ip6 !== undefined && target.kind === "handover" && isContainer &&
    endpoint.aliases.length < MAX_ALIASES && !endpoint.aliases.some(isContainerId);
  return {
    id: endpointId,
    networkId,
    target,
    interfaceName,
    ip: endpoint.ip,
    prefixLength: Number(subnetAt(network, endpoint.ip).split("/")[1]),
    mac: endpoint.mac,
    mtuBytes: network.mtuBytes,
    nameServer,
    ...(ip6 !== undefined && { ip6 }),
    ...(declines && { declinesIpv6: true }),
    ...(mayDeclineIpv6 && { mayDeclineIpv6 }),
    ...(isContainer !== undefined && { isContainer }),
    ...(network.internal && { isInternal: true }),
    ...(multicast && { multicast }),
    ...(routes.length > 0 && { routes }),
    ...(behind.length > 0 && { behind }),
    ...(name !== undefined && { name }),
  };
}

/** A route without its endpoint is left out. Packets for it take the default route, and the gateway or the host refuses them. */
function buildRoutes({ routes = [], endpoints }: ProjectedNetwork): readonly DesiredRoute[] {
  return routes.flatMap(({ prefix, endpointId }) => {
    const via = endpointId === null ? null : itemOf(endpoints, endpointId)?.ip;
    return via ? [{ prefix, via }] : [];
  });
}

function routesBehind(
  { id }: ProjectedNetwork,
  endpoints: readonly DesiredEndpoint[],
): readonly Required<DesiredRoute>[] {
  return endpoints.filter(({ networkId }) => networkId === id).flatMap(({ ip: via, behind = [] }) =>
    behind.map(({ prefix }) => ({ prefix, via }))
  );
}

function buildNetwork(
  projection: Projection,
  network: ProjectedNetwork,
): Omit<DesiredNetwork, "remotes" | "encryption" | "grants"> {
  const { node } = projection;
  const { id, name, vni, port, mtuBytes, unguardedNodes, subnet6, rules } = network;
  const { subnet, endpoints } = network;
  const routed = routesOf(network);
  const realPrefixes = realPrefixesOf(projection, id);
  return {
    id,
    name,
    vni,
    port,
    mtuBytes,
    mayBeUnguarded: unguardedNodes.includes(node.id),
    vtepAddress: node.vtepAddress,
    nameServer: nameServerOf(network),
    ...projectedOptionsOf(network),
    ...(network.switchover &&
      { switchover: { ...network.switchover, plainPort: projection.plainVxlanPort } }),
    ...(routed.length > 0 && { routed }),
    ...(realPrefixes.length > 0 && { realPrefixes }),
    ...(hasFailoverGroups(network) && { answersEchoes: true }),
    ...(rules &&
      {
        rules: {
          ...rules,
          nodeId: node.id,
          subnet,
          subnet6,
          endpoints,
          ...(network.services && { hasServices: true }),
        },
      }),
  };
}

function nameServerOf({ subnet, vni }: ProjectedNetwork): NameServerAddress {
  const prefix = Cidr.parse(subnet);
  const address = nameServerIn(prefix);
  return {
    ip: `${address}`,
    prefixLength: prefix.prefixLength,
    mac: defaultMac(vni, Number(address.value)),
  };
}
