/** What follows for a network from the projection alone. A network that has not changed is not built again. Pure. */
import { Cidr, type Id, isSameJson, itemOf, tableOf } from "../../base/mod.ts";
import type { ProjectedNetwork, Projection } from "../../model/mod.ts";
import {
  defaultMac,
  isBlockedInSite,
  nameServerIn,
  projectedOptionsOf,
  type ReachOf,
  usesEchoes,
} from "../../protocol/mod.ts";
import {
  type DesiredLog,
  type DesiredNetwork,
  type DesiredRoute,
  mtusOf,
  type NameServerAddress,
  realPrefixesOf,
  routesOf,
} from "../round/mod.ts";
import { buildGrants } from "./build_grants.ts";
import { buildRemotes } from "./build_remotes.ts";

/** All of a projection that a network's build may read beside that network. */
type Surroundings = Pick<
  Projection,
  "node" | "sites" | "transit" | "plainVxlanPort" | "realPrefixes" | "copiesDscp"
>;

/** A network without what depends on keys, or on this host's attachments. */
export interface BuiltNetwork {
  /** Its source. */
  readonly network: ProjectedNetwork;
  /** Its part of the desired state. */
  readonly desired: Omit<DesiredNetwork, "encryption" | "balancer">;
  /** The routes that its endpoints have in common. */
  readonly routes: readonly DesiredRoute[];
}

/** The last build of each version of a network. It only saves work: no result depends on it. */
const lastBuilds = new WeakMap<ProjectedNetwork, readonly [Surroundings, BuiltNetwork]>();

/** The networks by id, in the order of the projection. @param reachOf of this projection */
export function buildNetworks(
  { networks, node, sites, transit, plainVxlanPort, realPrefixes, copiesDscp }: Projection,
  reachOf: ReachOf,
): ReadonlyMap<Id, BuiltNetwork> {
  const surroundings: Surroundings = {
    node,
    plainVxlanPort,
    ...(sites && { sites }),
    ...(transit && { transit }),
    ...(realPrefixes && { realPrefixes }),
    ...(copiesDscp && { copiesDscp }),
  };
  return new Map(networks.map((network) => {
    const [before, last] = lastBuilds.get(network) ?? [];
    const built = last !== undefined && isSameJson(before, surroundings) ? last : {
      network,
      desired: buildNetwork(
        surroundings,
        network,
        isBlockedInSite(network) ? farOnly(reachOf) : reachOf,
      ),
      routes: buildRoutes(network),
    };
    lastBuilds.set(network, [surroundings, built]);
    return [network.id, built];
  }));
}

/** Hosts in this site get no forwarding entries and no grants. Traffic to other sites is always encrypted, so it continues. */
function farOnly(reachOf: ReachOf): ReachOf {
  return (host) => {
    const reach = reachOf(host);
    return reach?.side === "far" ? reach : null;
  };
}

function buildNetwork(
  surroundings: Surroundings,
  network: ProjectedNetwork,
  reachOf: ReachOf,
): BuiltNetwork["desired"] {
  const { node, plainVxlanPort, copiesDscp } = surroundings;
  const { id, name, vni, port, unguardedNodes, subnet6, rules } = network;
  const { subnet, endpoints, operatorConnectionLimits } = network;
  const routed = routesOf(network);
  const realPrefixes = realPrefixesOf(surroundings, id);
  return {
    id,
    name,
    vni,
    port,
    mtuBytes: mtusOf(network).mtuBytes,
    mayBeUnguarded: unguardedNodes.includes(node.id),
    vtepAddress: node.vtepAddress,
    nameServer: nameServerOf(network),
    ...projectedOptionsOf(network),
    ...(operatorConnectionLimits && { operatorConnectionLimits }),
    ...(network.switchover && { switchover: { ...network.switchover, plainPort: plainVxlanPort } }),
    ...(routed.length > 0 && { routed }),
    ...(realPrefixes.length > 0 && { realPrefixes }),
    ...(copiesDscp && { copiesDscp }),
    ...(usesEchoes(network) && { answersEchoes: true }),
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
    ...(network.logConnections && { connectionLog: buildLog(network, routed) }),
    ...buildRemotes(surroundings, network, reachOf),
    grants: buildGrants(surroundings, network, reachOf),
  };
}

function buildLog(network: ProjectedNetwork, routed: readonly string[]): DesiredLog {
  const { subnet, subnet6, addedSubnets, endpoints, services = [] } = network;
  return {
    operatorId: network.logOperatorId,
    action: network.rules?.defaultAction ?? "allow",
    prefixes: {
      subnet,
      routed,
      ...(subnet6 && { subnet6 }),
      ...(addedSubnets && { addedSubnets }),
    },
    endpoints,
    devices: network.devices ?? tableOf([]),
    services: tableOf(services.map(({ name, ip }) => ({ id: name, ip }))),
  };
}

/** A route without its endpoint is left out. Packets for it take the default route, and the gateway or the host refuses them. */
function buildRoutes({ routes = [], endpoints }: ProjectedNetwork): readonly DesiredRoute[] {
  return routes.flatMap(({ prefix, endpointId }) => {
    const via = endpointId === null ? null : itemOf(endpoints, endpointId)?.ip;
    return via ? [{ prefix, via }] : [];
  });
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
