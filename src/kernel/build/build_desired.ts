import { Cidr, type Id, isContainerId, itemOf, MAX_ALIASES } from "../../base/mod.ts";
import type { LocalEndpoint, ProjectedNetwork, Projection } from "../../model/mod.ts";
import {
  FAR_PREFIX,
  ipv6AddressOf,
  isIpv4Only,
  reachIn,
  subnetAt,
  subnetsBeside,
} from "../../protocol/mod.ts";
import { buildBorder } from "../border/mod.ts";
import { buildDeviceTunnels } from "./build_devices.ts";
import { buildGateway } from "./build_gateway.ts";
import { buildIpsec } from "./build_ipsec.ts";
import { buildNetworks, type BuiltNetwork } from "./build_networks.ts";
import { buildSubnets } from "./build_subnets.ts";
import {
  type Desired,
  type DesiredEndpoint,
  type DesiredNetwork,
  type DesiredRoute,
  type DesiredSubnets,
  mtusOf,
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
  const networks = buildNetworks(projection, reachOf);
  const endpoints = attachments.flatMap((attachment) => {
    const network = networks.get(attachment.networkId);
    return network === undefined ? [] : buildEndpoint(node.id, network, attachment) ?? [];
  });
  const { encryptions, ...ipsec } = buildIpsec(projection, reachOf);
  const hostInterfaces = buildHostInterfaces(projection, endpoints);
  const subnets = buildSubnets(projection, attachments, hostInterfaces, managers);
  const built = [...networks.values()].map(({ network, desired }): DesiredNetwork => ({
    ...desired,
    encryption: encryptions.get(network.id) ?? null,
    ...(network.services &&
      { balancer: buildBalancer(projection, network, routesBehind(network, endpoints)) }),
  }));
  // Devices get no egress, so their endpoints have no link to the gateway.
  const { tunnels } = projection;
  const workloads = tunnels === undefined
    ? endpoints
    : endpoints.filter(({ id }) => !tunnels.some(({ endpointId }) => endpointId === id));
  const gateway = buildGateway(projection, workloads, built.flatMap(gatewayWorkloadsOf));
  const border = buildBorder(projection, workloads, gateway);
  return {
    ...ipsec,
    networks: built,
    endpoints,
    ...(hostInterfaces.length === 0 ? {} : { hostInterfaces }),
    gateway,
    ...(border && { border }),
    ...(tunnels && { deviceTunnels: buildDeviceTunnels(projection) }),
    subnets: ipsec.far === undefined ? subnets : withFarPrefix(subnets),
  };
}

/** Far addresses have a meaning only inside the carrier. What the host itself sent to one would leave in the clear. */
function withFarPrefix(subnets: DesiredSubnets): DesiredSubnets {
  const prefixes = [...subnets.prefixes, FAR_PREFIX].map((one) => Cidr.parse(one));
  return { ...subnets, prefixes: mergePrefixes(prefixes, Infinity).map(String) };
}

/** Null: in the projection it is not an endpoint of this host. */
function buildEndpoint(
  here: Id,
  { network, routes: allRoutes, desired: { nameServer } }: BuiltNetwork,
  { endpointId, networkId, target, interfaceName, isContainer, isSandboxed }: LocalEndpoint,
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
    ...mtusOf(network),
    nameServer,
    ...(ip6 !== undefined && { ip6 }),
    ...(declines && { declinesIpv6: true }),
    ...(mayDeclineIpv6 && { mayDeclineIpv6 }),
    ...(isContainer !== undefined && { isContainer }),
    ...(isSandboxed && { isSandboxed }),
    ...(network.internal && { isInternal: true }),
    ...(multicast && { multicast }),
    ...(routes.length > 0 && { routes }),
    ...(behind.length > 0 && { behind }),
    ...(name !== undefined && { name }),
  };
}

function routesBehind(
  { id }: ProjectedNetwork,
  endpoints: readonly DesiredEndpoint[],
): readonly Required<Pick<DesiredRoute, "prefix" | "via">>[] {
  return endpoints.filter(({ networkId }) => networkId === id).flatMap(({ ip: via, behind = [] }) =>
    behind.map(({ prefix }) => ({ prefix, via }))
  );
}
