/**
 * What is to do for the gateway, as pure functions. The order keeps it closed whatever fails in between:
 *
 * 1. The gateway's namespace, without links.
 * 2. Its rules, which drop all that they do not accept.
 * 3. Routes that refuse overlay addresses: packets to them never leave, whatever the rules say.
 * 4. The link to the host, still down.
 * 5. The gateway's share in the host's namespace: rules, forwarding and other firewalls.
 * 6. The link goes up, and both its ends begin to forward.
 * 7. Each workload's link and routes: see `plan_workload_routes.ts`.
 * 8. The tunnels to the other gateways. They are last because the rest works without them.
 *
 * Before all that, an encrypted tunnel goes that is no longer protected. IPv6 has the same order after IPv4, and finds the links.
 */
import { Cidr, type Id, IpAddress } from "../../base/mod.ts";
import {
  deleteLink,
  deleteRoute,
  type NewRoute,
  replaceNeighbour,
  RT_SCOPE_LINK,
} from "../../lib/netlink/mod.ts";
import {
  byDestination,
  deletion,
  GATEWAY_LINK,
  hasAddress,
  HOST,
  isGatewayLink,
  isRoute,
  LINK_GROUP,
  NOTHING,
  type ObservedNamespace,
  planAddress,
  planLink,
  planRoutes,
  planSettings,
  request,
  withoutIpv6,
} from "../access/mod.ts";
import type { DesiredGateway, GatewayWorkload } from "./desired.ts";
import {
  alone,
  type Family,
  familyOf,
  gatewayAddressAt,
  IPV6,
  SOLICITING,
} from "./families/family.ts";
import { planIpv4Workload, planIpv6Host } from "./families/plan_ipv6.ts";
import { type ObservedGateway, type ObservedPeer } from "./observed.ts";
import {
  ALIAS,
  GATEWAY,
  gatewayPort,
  HOST_MAC,
  inWorkload,
  isTunnel,
  LINK_INDEX,
  UPLINK,
  WORKLOAD_LINK,
  WORKLOAD_MAC,
} from "./names.ts";
import { afterPair, findLink, planPair } from "./pair.ts";
import { barredPrefixes } from "./rules/metadata_rules.ts";
import { planWorkloadRoutes } from "./plan_workload_routes.ts";
import { GATEWAY_LINK_SETTINGS, GATEWAY_SETTINGS } from "./settings.ts";
import {
  type GatewayPlan,
  type GatewayStep,
  MAKE_GATEWAY,
  planHost,
  planRules,
  REMOVE_GATEWAY,
} from "./steps.ts";
import { planTunnels, planUnprotected } from "./tunnel.ts";

/** Ifindex of `lo` in every namespace. */
const LOOPBACK_INDEX = 1;

/** `RTPROT_KERNEL`: the kernel has made the route with an address, and removes it with that. */
const RTPROT_KERNEL = 2;

/** Compares the gateway with what it should be. If all is right, there are no steps. */
export function planGateway(desired: DesiredGateway, observed: ObservedGateway): GatewayPlan {
  const gateway = observed.gateway ?? NOTHING;
  const ports = numberPorts(desired.workloads, observed);
  const workloads = new Map<Id, readonly GatewayStep[]>();
  const routesBy = Map.groupBy(gateway.routes, ({ nextHops }) => nextHops[0]?.index);
  const neighboursOn = Map.groupBy(gateway.neighbours, ({ index }) => index);
  for (const [workload, index] of ports) {
    const peer = observed.workloads.get(workload.id);
    const [routes = [], neighbours = []] = [routesBy.get(index), neighboursOn.get(index)];
    const atPort = { ...gateway, routes, neighbours };
    const steps = peer === undefined
      ? []
      : planWorkload(familyOf(desired), workload, index, atPort, peer);
    if (steps.length > 0) workloads.set(workload.id, steps);
  }
  const common = [...planUnprotected(observed), ...planCommon(desired, observed, ports)];
  return { common, workloads, tunnels: planTunnels(desired.tunnels, observed), ports };
}

/** Ends the gateway: the host's part first, so that no interface forwards without the host's rules. */
export function planRemoval(observed: ObservedGateway): GatewayPlan {
  const { gateway, host } = observed;
  const link = host.links.get(LINK_INDEX);
  const common: readonly GatewayStep[] = [
    ...planUnprotected(observed),
    ...planHost(observed),
    ...(link && isGatewayLink(link) ? [deletion(HOST, deleteLink(LINK_INDEX))] : []),
    ...(gateway === null ? [] : [REMOVE_GATEWAY]),
  ];
  return { common, workloads: new Map(), tunnels: [], ports: new Map() };
}

/** Ifindexes of the gateway's ends of the workloads' links, also of those that are still to be made. */
function numberPorts(
  workloads: readonly GatewayWorkload[],
  { gateway, settled = new Map() }: ObservedGateway,
): ReadonlyMap<GatewayWorkload, number> {
  const { links } = gateway ?? NOTHING;
  const byName = new Map([...links.values()].map(({ name, index }) => [name, index]));
  let last = Math.max(LINK_INDEX, ...links.keys());
  for (const { index } of settled.values()) last = Math.max(last, index);
  return new Map(
    workloads.filter(({ id }) => !settled.has(id))
      .map((one) => [one, byName.get(gatewayPort(one.id)) ?? ++last]),
  );
}

function planCommon(
  desired: DesiredGateway,
  observed: ObservedGateway,
  ports: ReadonlyMap<GatewayWorkload, number>,
): readonly GatewayStep[] {
  const family = familyOf(desired);
  const isIpv4 = family.version === 4;
  const gateway = observed.gateway ?? NOTHING;
  const host = afterPair(gateway, observed.host, LINK_INDEX);
  const uplink = { name: UPLINK, index: LINK_INDEX, peerName: GATEWAY_LINK, peerMac: HOST_MAC };
  const { barred, exempt } = barredPrefixes(desired);
  const refused = [
    ...barred,
    ...desired.overlayPrefixes.map((prefix) => Cidr.parse(prefix)),
  ];
  const barriers = refused.map((destination): NewRoute => ({ destination, type: "unreachable" }));
  const wayOut: NewRoute = {
    destination: family.anywhere,
    gateway: family.host.address,
    index: LINK_INDEX,
  };
  const waysOut = [wayOut, ...exempt.map((destination) => ({ ...wayOut, destination }))];
  const toWorkloads = [...ports].flatMap(([workload, index]) => routesTo(workload, index));
  const index = LINK_INDEX;
  // The scope keeps programs from taking it for an address of the host.
  const hostAddress = { index, ...family.host, scope: RT_SCOPE_LINK };
  return [
    ...(observed.gateway === null ? [MAKE_GATEWAY] : []),
    // A kernel without IPv6 has no settings of it.
    ...planSettings(
      GATEWAY,
      gateway,
      GATEWAY_SETTINGS.filter(([name]) => observed.gateway === null || gateway.settings.has(name)),
    ),
    ...planLink(GATEWAY, gateway.links.get(LOOPBACK_INDEX), LOOPBACK_INDEX),
    ...planAddress(GATEWAY, gateway, gatewayAddressAt(family, LOOPBACK_INDEX), "lo"),
    ...planRules(observed),
    ...planRoutes(GATEWAY, gateway, barriers),
    ...removeOthers(gateway, new Set(ports.values()), [...barriers, ...waysOut, ...toWorkloads]),
    ...planPair(HOST, gateway, observed.host, uplink),
    ...planAddress(GATEWAY, gateway, { index, ...family.uplink }, UPLINK),
    ...(isIpv4
      ? planAddress(HOST, host, hostAddress, GATEWAY_LINK)
      : planAddress(GATEWAY, gateway, { index, ...SOLICITING }, UPLINK)),
    ...planHost(observed),
    ...planLink(GATEWAY, findLink(gateway, observed.host, index), index),
    ...planLink(HOST, host.links.get(index), index, { alias: ALIAS }),
    ...planRoutes(GATEWAY, gateway, waysOut),
    ...planSettings(GATEWAY, gateway, [[family.forwarding, "1"]]),
    ...(isIpv4 ? planSettings(HOST, host, GATEWAY_LINK_SETTINGS) : planIpv6Host(host)),
  ];
}

function planWorkload(
  family: Family,
  workload: GatewayWorkload,
  index: number,
  gateway: ObservedNamespace,
  observed: ObservedPeer,
): readonly GatewayStep[] {
  const { id } = workload;
  const near = findLink(gateway, observed, index);
  // A link that IPv6 made would lack the routes of IPv4.
  if (family.version === 6 && near === undefined) return [];
  const peer = afterPair(gateway, observed, index);
  const [source] = workload.addresses.map((address) => IpAddress.parse(address));
  const link = { name: gatewayPort(id), index, peerName: WORKLOAD_LINK, peerMac: WORKLOAD_MAC };
  return [
    ...planPair(inWorkload(id), gateway, observed, link),
    ...planLink(GATEWAY, near, index),
    ...planLink(inWorkload(id), peer.links.get(LINK_INDEX), LINK_INDEX, {
      alias: ALIAS,
      address: WORKLOAD_MAC,
    }),
    ...(family.version === 6 ? planIpv6Link(workload, index, gateway, peer) : []),
    ...planNeighbours(workload, index, near === undefined ? NOTHING : gateway),
    ...planRoutes(GATEWAY, near === undefined ? NOTHING : gateway, routesTo(workload, index)),
    ...(workload.isSandboxed ? planSandboxAddresses(workload, peer) : []),
    ...(source === undefined ? [] : planWorkloadRoutes(id, peer, source)),
  ];
}

/**
 * gVisor copies one interface after the other, and deletes their addresses. It skips an interface that has none, and the routes of
 * `gw0` would go with the address of `eth0`. So `gw0` gets the workload's addresses too, unless the sandbox has already taken them.
 */
function planSandboxAddresses(
  { id, addresses }: GatewayWorkload,
  peer: ObservedNamespace,
): readonly GatewayStep[] {
  return addresses.map((text) => IpAddress.parse(text))
    .filter((address) => peer.addresses.some((one) => one.address.equals(address)))
    .flatMap((address) => {
      const { prefixLength } = alone(address);
      const wanted = { index: LINK_INDEX, address, prefixLength };
      return planAddress(inWorkload(id), peer, wanted, WORKLOAD_LINK);
    });
}

/** Unlike ARP, neighbour discovery needs an address at each end of a link. */
function planIpv6Link(
  { id, addresses }: GatewayWorkload,
  index: number,
  gateway: ObservedNamespace,
  peer: ObservedNamespace,
): readonly GatewayStep[] {
  const [near, name] = [gatewayAddressAt(IPV6, index), gatewayPort(id)];
  if (addresses.length === 0) {
    const hasIpv6 = hasAddress(gateway, near.address, index);
    return [...(hasIpv6 ? [withoutIpv6(GATEWAY, name)] : []), ...planIpv4Workload(id, peer)];
  }
  return [
    ...planAddress(GATEWAY, gateway, near, name),
    ...planAddress(inWorkload(id), peer, { index: LINK_INDEX, ...SOLICITING }, WORKLOAD_LINK),
  ];
}

/** The workload's kernel may not answer ARP for an address of a different interface (`arp_ignore`). */
function planNeighbours(
  { addresses }: GatewayWorkload,
  index: number,
  { neighbours }: ObservedNamespace,
): readonly GatewayStep[] {
  const mac = WORKLOAD_MAC;
  const known = new Set(
    neighbours.filter((one) => one.index === index && one.mac === mac && one.state === "permanent")
      .map(({ address }) => `${address}`),
  );
  return addresses.filter((address) => !known.has(address)).map((address) =>
    request(
      GATEWAY,
      replaceNeighbour({ index, address: IpAddress.parse(address), mac, state: "permanent" }),
    )
  );
}

/** Links and routes in the gateway that nothing needs any more. */
function removeOthers(
  { links, routes }: ObservedNamespace,
  ports: ReadonlySet<number>,
  wanted: readonly NewRoute[],
): readonly GatewayStep[] {
  const gone = [...links.values()].filter(({ index, group }) =>
    group === LINK_GROUP && index !== LINK_INDEX && !isTunnel(index) && !ports.has(index)
  ).map(({ index }) => index);
  const wantedTo = byDestination(wanted);
  const left = routes.filter((route) =>
    route.protocol !== RTPROT_KERNEL && !wantedTo(route).some((one) => isRoute(route, one)) &&
    !route.nextHops.some(({ index }) => gone.includes(index))
  );
  return [
    ...gone.map((index) => deletion(GATEWAY, deleteLink(index))),
    ...left.map(({ destination, metric }) =>
      deletion(GATEWAY, deleteRoute({ destination, metric }))
    ),
  ];
}

function routesTo({ addresses }: GatewayWorkload, index: number): readonly NewRoute[] {
  return addresses.map((ip) => ({ destination: alone(IpAddress.parse(ip)), index }));
}
