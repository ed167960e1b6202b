import type { Id } from "../../base/mod.ts";
import type { ProjectedNetwork, ProjectedRoute, Projection } from "../../model/mod.ts";
import { projectedRoutersOf, subnetsOf } from "../../protocol/mod.ts";
import { POD_BRIDGE } from "../access/mod.ts";
import { endpointRoutes } from "../networks/mod.ts";
import {
  type DesiredEndpoint,
  type DesiredInterface,
  type HostLan,
  type HostPods,
  reachedBy,
  realPrefixesOf,
} from "../round/mod.ts";

/** Whether packets pass through the host to or from this link. */
export function forwards({ lans, pods }: DesiredInterface): boolean {
  return lans.length > 0 || pods !== null;
}

/** Names of the links, and of the pods' bridge. */
export function guardedNames(links: readonly DesiredInterface[]): readonly string[] {
  return links.flatMap(({ name, pods }) => pods === null ? [name] : [name, POD_BRIDGE]);
}

/** The links of those endpoints that are the host's own. Pure. */
export function buildHostInterfaces(
  projection: Projection,
  endpoints: readonly DesiredEndpoint[],
): readonly DesiredInterface[] {
  return endpoints.flatMap((endpoint): DesiredInterface[] => {
    const { id, networkId, target, interfaceName, ip, ip6, behind = [] } = endpoint;
    if (target.kind !== "host" || interfaceName === null) return [];
    const network = projection.networks.find((one) => one.id === networkId);
    if (network === undefined) return [];
    const pods = target.hasPods ? buildPods(endpoint, network, projection) : null;
    // The host looks for a route before kube-proxy translates. What is not translated ends at the name server.
    const toServices = pods === null
      ? []
      : [{ prefix: pods.serviceRange, via: endpoint.nameServer.ip }];
    return [{
      endpointId: id,
      networkId,
      name: interfaceName,
      ip,
      subnet: network.subnet,
      ...(network.addedSubnets && { addedSubnets: network.addedSubnets }),
      ...(ip6 && network.subnet6 && { ipv6: { ip: ip6, subnet: network.subnet6 } }),
      openPorts: target.openPorts,
      prefixes: [...subnetsOf(network), ...reachedBy(network)],
      routes: [...endpointRoutes(endpoint), ...toServices],
      lans: behind.filter(({ isPods }) => !isPods)
        .map((route) => buildLan(route, id)),
      pods,
    }];
  });
}

function buildLan(route: ProjectedRoute, endpointId: Id): HostLan {
  const { prefix, to, keepsSource = false } = route;
  if (to !== undefined) return { prefix: to, mapped: prefix, keepsSource };
  const source = projectedRoutersOf(route).find((one) => one.endpointId === endpointId)?.source;
  return { prefix, keepsSource, ...(source !== undefined && { source }) };
}

function buildPods(
  { behind = [] }: DesiredEndpoint,
  { id, kubernetes, internal }: ProjectedNetwork,
  projection: Projection,
): HostPods | null {
  const prefix = behind.find(({ isPods }) => isPods)?.prefix;
  if (prefix === undefined || kubernetes === undefined) return null;
  const { podLinkLocal: linkLocal, openMetadata } = projection;
  const realPrefixes = realPrefixesOf(projection, id);
  return {
    prefix,
    ...kubernetes,
    hasWayOut: !internal,
    ...(linkLocal && { linkLocal }),
    ...(openMetadata && { openMetadata }),
    ...(realPrefixes.length > 0 && { realPrefixes }),
  };
}
