import { type IpFamily, itemOf } from "../../base/mod.ts";
import type {
  IngressPort,
  ProjectedEndpoint,
  ProjectedNetwork,
  Projection,
  PublishedPort,
} from "../../model/mod.ts";
import {
  ALL_OF_IPV6,
  CARRIER_PORT,
  ipv6AddressOf,
  isForIpv6,
  isSamePort,
  MIN_IPV6_MTU_BYTES,
  readinessIn,
  refusesCleartext,
} from "../../protocol/mod.ts";
import { buildRefused } from "./build_subnets.ts";
import { type DesiredEndpoint, realPrefixesOf, routesOf } from "../round/mod.ts";
import { buildTunnels, hasMoved, type Targets, type Tunnels } from "./build_tunnels.ts";
import {
  type DesiredGateway,
  type DesiredTunnel,
  type ForwardedPort,
  type GatewayNetwork,
  type GatewayWorkload,
  isNeeded,
  type WorkloadPort,
} from "../gateway/mod.ts";
import { formatTarget } from "../networks/mod.ts";

/** An endpoint of this host with what the cluster knows of it. */
interface Joined {
  readonly endpoint: DesiredEndpoint;
  readonly projected: ProjectedEndpoint;
  readonly network: ProjectedNetwork;
  readonly isReady: boolean;
}

/**
 * What the gateway has to be for these endpoints. A workload has a way out if one of its networks is not internal. On
 * an internal network, a published port is answered, but the workload begins no connections.
 */
export function buildGateway(
  projection: Projection,
  endpoints: readonly DesiredEndpoint[],
  balancers: readonly GatewayWorkload[] = [],
): DesiredGateway {
  const readinessOf = readinessIn(projection);
  const { plainVxlanPort, networks, ingress, transit, sites } = projection;
  const byId = new Map(networks.map((network) => [network.id, network]));
  const workloads = new Map<string, Joined[]>();
  for (const endpoint of endpoints) {
    // A runtime that takes an interface over has its own way out and its own ports.
    if (endpoint.target.kind === "handover" || endpoint.target.kind === "host") continue;
    const network = byId.get(endpoint.networkId);
    const projected = network && itemOf(network.endpoints, endpoint.id);
    if (network === undefined || !projected) continue;
    const key = formatTarget(endpoint.target);
    const isReady = readinessOf(endpoint.id) === undefined;
    workloads.set(key, [...workloads.get(key) ?? [], { endpoint, projected, network, isReady }]);
  }
  const all = [...workloads.values()];
  const needing = all.filter((joined) =>
    joined.some(({ network, projected }) => !network.internal || projected.ports.length > 0)
  );
  const { tunnels, targetsOf, successors } = buildTunnels(projection);
  const isRouted = ingress.some(({ ipv6 }) => ipv6 === "routed");
  const vxlanPorts = [
    ...new Set([
      plainVxlanPort,
      ...networks.map(({ port }) => port),
      ...(transit === undefined ? [] : [transit.port]),
      ...(sites === undefined ? [] : [CARRIER_PORT]),
    ]),
  ];
  const inFamily = (family: IpFamily) => {
    const balancing = balancers.map((one) => balancerIn(family, one, byId.get(one.id)));
    const own = [
      ...needing.flatMap((joined) => buildWorkload(family, joined, ingress) ?? []),
      ...balancing,
    ];
    const sealed = balancing.filter(({ id }) => isClosed(byId.get(id)));
    return {
      workloads: own,
      forwarded: ingress.flatMap((port) => buildForwarded(family, port, targetsOf(port), own)),
      tunnels: isRouted ? tunnels.map(widenForIpv6) : family === 4 ? tunnels : [],
      ...buildEncrypted(family, ingress, all.flat(), sealed),
      ...buildMoved(ingress.filter(hasMoved), own, successors),
      vxlanPorts,
      ...(projection.openMetadata && { openMetadata: projection.openMetadata }),
    };
  };
  const own = inFamily(4);
  const ipv4 = {
    ...own,
    overlayPrefixes: buildRefused(projection),
    ...buildNetworks(projection, endpoints, needing, balancers),
  };
  const { subnets6 } = projection;
  // Only a relayed port asks for IPv6 in a cluster whose networks have none.
  if (subnets6 === undefined && !hasRelayed(own)) return ipv4;
  const ipv6 = { family: 6, ...inFamily(6), overlayPrefixes: subnets6 ?? [] } as const;
  return isNeeded(ipv6) ? { ...ipv4, ipv6 } : ipv4;
}

function hasRelayed(
  { workloads, forwarded }: Pick<DesiredGateway, "workloads" | "forwarded">,
): boolean {
  return [...workloads.flatMap(({ ports }) => ports), ...forwarded].some(({ isRelayed }) =>
    isRelayed
  );
}

function widenForIpv6(tunnel: DesiredTunnel): DesiredTunnel {
  if (tunnel.mtuBytes >= MIN_IPV6_MTU_BYTES) return tunnel;
  return { ...tunnel, mtuBytes: MIN_IPV6_MTU_BYTES, wholeBytes: tunnel.mtuBytes };
}

function addressIn(family: IpFamily, { endpoint }: Joined): string | undefined {
  return family === 4 ? endpoint.ip : endpoint.ip6;
}

/** The addresses at which every host publishes a port. */
function addressesOf({ ipv6, isIpv6Only }: IngressPort): readonly (string | null)[] {
  return [...(isIpv6Only ? [] : [null]), ...(ipv6 === undefined ? [] : [ALL_OF_IPV6])];
}

/** What a family has of a port. One for IPv6 clients of a network with only IPv4 is relayed, and both have it. */
function portIn<Port extends Pick<PublishedPort, "hostAddress">>(
  family: IpFamily,
  port: Port,
  { hasIpv6 }: { readonly hasIpv6: boolean },
): readonly (Port & Pick<WorkloadPort, "isRelayed">)[] {
  if (isForIpv6(port) && !hasIpv6) return [{ ...port, isRelayed: true }];
  return isForIpv6(port) === (family === 6) ? [port] : [];
}

/** A balancer in one family. It has IPv6 addresses only for a port that the kernel leads to them. */
function balancerIn(
  family: IpFamily,
  balancer: GatewayWorkload,
  network: ProjectedNetwork | undefined,
): GatewayWorkload {
  const inFamily = (ip: string) => family === 6 && network && ipv6AddressOf(network, ip) || ip;
  const hasIpv6 = network?.subnet6 !== undefined;
  const ports = balancer.ports.flatMap((port) =>
    portIn(family, { ...port, ip: inFamily(port.ip) }, { hasIpv6 })
  );
  const isUsed = family === 4 || ports.some(({ isRelayed }) => !isRelayed);
  return { ...balancer, ports, addresses: isUsed ? balancer.addresses.map(inFamily) : [] };
}

function buildNetworks(
  projection: Projection,
  endpoints: readonly DesiredEndpoint[],
  joined: readonly (readonly Joined[])[],
  balancers: readonly GatewayWorkload[],
): Pick<DesiredGateway, "networks"> {
  const { networks: projected, node } = projection;
  const ofHost = endpoints.flatMap(({ networkId, target }) =>
    target.kind === "host" && target.openPorts.length > 0 ? [{ networkId, ...target }] : []
  );
  const networks = projected.flatMap((network): GatewayNetwork[] => {
    const routed = routesOf(network);
    // This way would lead round the network's rules.
    const isOpen = network.rules === undefined && !node.vtepAddress.includes(":");
    const ports = isOpen && ofHost.find(({ networkId }) => networkId === network.id)?.openPorts;
    if (routed.length === 0 && !ports) return [];
    const workloads = joined.filter((all) => all.some((one) => one.network === network))
      .flatMap(([first]) => first?.endpoint.id ?? [])
      .concat(balancers.flatMap(({ id }) => id === network.id ? id : []));
    const opened = ports ? { opened: { address: node.vtepAddress, ports } } : {};
    const realPrefixes = realPrefixesOf(projection, network.id);
    const real = realPrefixes.length > 0 ? { realPrefixes } : {};
    return workloads.length === 0
      ? []
      : [{ vni: network.vni, workloads, routed, ...real, ...opened }];
  });
  return networks.length === 0 ? {} : { networks };
}

/** Nothing if no port of every host leads to an encrypted network. */
function buildEncrypted(
  family: IpFamily,
  ingress: readonly IngressPort[],
  joined: readonly Joined[],
  balancers: readonly GatewayWorkload[],
): Pick<DesiredGateway, "encrypted"> {
  const ports = ingress.filter(({ isEncrypted }) => isEncrypted)
    .map(({ protocol, hostPort }) => ({ protocol, hostPort }));
  const addresses = joined.filter(({ network, projected }) =>
    isClosed(network) && projected.ports.some(({ mode }) => mode === "ingress")
  ).flatMap((one) => addressIn(family, one) ?? []).concat(
    balancers.flatMap((one) => one.addresses),
  );
  return ports.length + addresses.length === 0 ? {} : { encrypted: { ports, addresses } };
}

function isClosed(network: ProjectedNetwork | undefined): boolean {
  return network?.isReverted ??
    refusesCleartext({ keys: network?.encryption ?? null, switchover: network?.switchover });
}

function buildMoved(
  moved: readonly IngressPort[],
  own: readonly GatewayWorkload[],
  successors: Tunnels["successors"],
): Pick<DesiredGateway, "moved"> {
  if (moved.length === 0) return {};
  const ports = moved.map(({ protocol, hostPort }) => ({ protocol, hostPort }));
  const behind = own.flatMap(({ addresses, ports: opened }) =>
    addresses.filter((ip) =>
      opened.some((one) => one.ip === ip && ports.some((port) => isSamePort(one, port)))
    )
  );
  return { moved: { ports, addresses: behind, peers: successors() } };
}

/** None if no peer has an endpoint behind the port. */
function buildForwarded(
  family: IpFamily,
  ingress: IngressPort,
  { serving: hosts, standby }: Targets,
  own: readonly GatewayWorkload[],
): readonly ForwardedPort[] {
  if (hosts.length === 0 && standby.length === 0) return [];
  const { protocol, hostPort, hasAffinity } = ingress;
  const hasTarget = hosts.length > 0 ||
    own.some(({ ports }) =>
      ports.some((one) => one.protocol === protocol && one.hostPort === hostPort)
    );
  // A silent host is better than none: it still serves if only its agent is stopped.
  const targets = hasTarget ? { hosts, standby } : { hosts: standby, standby: [] };
  const hasIpv6 = ingress.ipv6 === "routed";
  return addressesOf(ingress).flatMap((hostAddress) =>
    portIn(family, {
      protocol,
      hostAddress,
      hostPort,
      ...targets,
      ...(hasAffinity && { hasAffinity }),
    }, { hasIpv6 })
  );
}

/** The ports of an endpoint. It gets the clients of each family for which a port that it shares is open. */
function buildPorts(
  family: IpFamily,
  joined: Joined,
  ingress: readonly IngressPort[],
): readonly WorkloadPort[] {
  const { endpoint: { id: endpointId, ip, ip6 }, projected } = joined;
  const opened = projected.ports.flatMap((port) => {
    const isSame = (one: Pick<IngressPort, "protocol" | "hostPort">) =>
      one.protocol === port.protocol && one.hostPort === port.hostPort;
    const shared = port.mode === "ingress" ? ingress.find(isSame) : undefined;
    const further = (shared === undefined ? [] : addressesOf(shared)).filter((hostAddress) =>
      !projected.ports.some((one) => isSame(one) && one.hostAddress === hostAddress)
    );
    return [
      port,
      ...further.map((hostAddress) => ({ ...port, hostAddress, isUnasked: true as const })),
    ];
  });
  const target = {
    endpointId,
    ip: addressIn(family, joined) ?? ip,
    ...(!joined.isReady && { isStandby: true as const }),
  };
  return opened.flatMap((port) =>
    portIn(family, { ...port, ...target }, { hasIpv6: ip6 !== undefined })
  );
}

/** A workload in one family. It has no address there if it has neither a way out nor a port. */
function buildWorkload(
  family: IpFamily,
  joined: readonly Joined[],
  ingress: readonly IngressPort[],
): GatewayWorkload | null {
  const [first] = joined;
  if (first === undefined) return null;
  const isOpen = (one: Joined) => !one.network.internal && addressIn(family, one) !== undefined;
  const ports = joined.flatMap((one) => buildPorts(family, one, ingress));
  const hasWayOut = joined.some(isOpen);
  const isUsed = family === 4 || hasWayOut || ports.some(({ isRelayed }) => !isRelayed);
  const inOrder = [...joined.filter(isOpen), ...joined.filter((one) => !isOpen(one))];
  return {
    id: first.endpoint.id,
    target: first.endpoint.target,
    addresses: isUsed ? inOrder.flatMap((one) => addressIn(family, one) ?? []) : [],
    hasWayOut,
    ports,
    ...(joined.some(({ endpoint }) => endpoint.isContainer) ? { holdsPorts: true } : {}),
    ...(joined.some(({ endpoint }) => endpoint.isSandboxed) && { isSandboxed: true }),
  };
}
