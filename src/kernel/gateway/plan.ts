/**
 * What is to do for the gateway, as pure functions. The order keeps it closed whatever fails in between:
 *
 * 1. The gateway's namespace, without links.
 * 2. Its rules, which drop all that they do not accept.
 * 3. Routes that refuse overlay addresses: packets to them never leave, whatever the rules say.
 * 4. The link to the host, still down.
 * 5. The host's rules.
 * 6. The link goes up, and both sides begin to forward.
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
import { LINK_GROUP } from "../access/mod.ts";
import {
  byDestination,
  deletion,
  hasAddress,
  isRoute,
  planAddress,
  planLink,
  planRoutes,
  planSettings,
  request,
  withoutIpv6,
} from "./compare.ts";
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
import { type FoundGateway, type FoundNamespace, type FoundPeer, NOTHING } from "./found.ts";
import {
  ALIAS,
  gatewayPort,
  HOST_LINK,
  HOST_MAC,
  isTunnel,
  LINK_INDEX,
  UPLINK,
  WORKLOAD_LINK,
  WORKLOAD_MAC,
} from "./names.ts";
import { afterPair, findLink, planPair } from "./pair.ts";
import { planWorkloadRoutes } from "./plan_workload_routes.ts";
import { forwardingOf, GATEWAY_SETTINGS, HOST_LINK_SETTINGS } from "./settings.ts";
import { planHostRules, planRules, type Step } from "./step.ts";
import { planTunnels, planUnprotected } from "./tunnel.ts";

/** Ifindex of `lo` in every namespace. */
const LOOPBACK_INDEX = 1;

/** `RTPROT_KERNEL`: the kernel has made the route with an address, and removes it with that. */
const RTPROT_KERNEL = 2;

/** The due changes. */
export interface GatewayPlan {
  /** Those that all workloads need. */
  readonly common: readonly Step[];
  /** Then those for each workload that has some. */
  readonly workloads: ReadonlyMap<Id, readonly Step[]>;
  /** Then those for each tunnel. One that fails does not hold back the others. */
  readonly tunnels: readonly (readonly Step[])[];
  /** The workloads that are not settled, each with the ifindex of its link in the gateway. */
  readonly ports: ReadonlyMap<GatewayWorkload, number>;
}

/** Compares the gateway with what it should be. If all is right, there are no steps. */
export function planGateway(desired: DesiredGateway, found: FoundGateway): GatewayPlan {
  const gateway = found.gateway ?? NOTHING;
  const ports = numberPorts(desired.workloads, found);
  const workloads = new Map<Id, readonly Step[]>();
  const routesBy = Map.groupBy(gateway.routes, ({ nextHops }) => nextHops[0]?.index);
  const neighboursOn = Map.groupBy(gateway.neighbours, ({ index }) => index);
  for (const [workload, index] of ports) {
    const peer = found.workloads.get(workload.id);
    const [routes = [], neighbours = []] = [routesBy.get(index), neighboursOn.get(index)];
    const atPort = { ...gateway, routes, neighbours };
    const steps = peer === undefined
      ? []
      : planWorkload(familyOf(desired), workload, index, atPort, peer);
    if (steps.length > 0) workloads.set(workload.id, steps);
  }
  const common = [...planUnprotected(found), ...planCommon(desired, found, ports)];
  return { common, workloads, tunnels: planTunnels(desired.tunnels, found), ports };
}

/** Ends the gateway: the host's part first, so that no interface forwards without the host's rules. */
export function planRemoval(found: FoundGateway): GatewayPlan {
  const { gateway, host, shared = [] } = found;
  const opened = found.opened.filter((name) => !shared.includes(name));
  const link = host.links.get(LINK_INDEX);
  const common: readonly Step[] = [
    ...planUnprotected(found),
    ...planSettings("host", host, opened.map((name) => [forwardingOf(name), "0"])),
    ...planHostRules(found),
    ...(link?.name === HOST_LINK ? [deletion("host", deleteLink(LINK_INDEX))] : []),
    ...(gateway === null ? [] : [{ kind: "remove-gateway" } as const]),
  ];
  return { common, workloads: new Map(), tunnels: [], ports: new Map() };
}

/** Ifindexes of the gateway's ends of the workloads' links, also of those that are still to be made. */
function numberPorts(
  workloads: readonly GatewayWorkload[],
  { gateway, settled = new Map() }: FoundGateway,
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
  found: FoundGateway,
  ports: ReadonlyMap<GatewayWorkload, number>,
): readonly Step[] {
  const family = familyOf(desired);
  const isIpv4 = family.version === 4;
  const gateway = found.gateway ?? NOTHING;
  const host = afterPair(gateway, found.host, LINK_INDEX);
  const uplink = { name: UPLINK, index: LINK_INDEX, peerName: HOST_LINK, peerMac: HOST_MAC };
  const refused = [
    ...family.barred,
    ...desired.overlayPrefixes.map((prefix) => Cidr.parse(prefix)),
  ];
  const barriers = refused.map((destination): NewRoute => ({ destination, type: "unreachable" }));
  const wayOut: NewRoute = {
    destination: family.anywhere,
    gateway: family.host.address,
    index: LINK_INDEX,
  };
  const toWorkloads = [...ports].flatMap(([workload, index]) => routesTo(workload, index));
  const index = LINK_INDEX;
  // The scope keeps programs from taking it for an address of the host.
  const hostAddress = { index, ...family.host, scope: RT_SCOPE_LINK };
  return [
    ...(found.gateway === null ? [{ kind: "make-gateway" } as const] : []),
    // A kernel without IPv6 has no settings of it.
    ...planSettings(
      "gateway",
      gateway,
      GATEWAY_SETTINGS.filter(([name]) => found.gateway === null || gateway.settings.has(name)),
    ),
    ...planLink("gateway", gateway.links.get(LOOPBACK_INDEX), LOOPBACK_INDEX),
    ...planAddress("gateway", gateway, gatewayAddressAt(family, LOOPBACK_INDEX), "lo"),
    ...planRules("gateway", found.rules.gateway),
    ...planRoutes("gateway", gateway, barriers),
    ...removeOthers(gateway, new Set(ports.values()), [...barriers, wayOut, ...toWorkloads]),
    ...planPair("host", gateway, found.host, uplink),
    ...planAddress("gateway", gateway, { index, ...family.uplink }, UPLINK),
    ...(isIpv4
      ? planAddress("host", host, hostAddress, HOST_LINK)
      : planAddress("gateway", gateway, { index, ...SOLICITING }, UPLINK)),
    ...planHostRules(found),
    ...planLink("gateway", findLink(gateway, found.host, index), index),
    ...planLink("host", host.links.get(index), index, { alias: ALIAS }),
    ...planRoutes("gateway", gateway, [wayOut]),
    ...planSettings("gateway", gateway, [[family.forwarding, "1"]]),
    ...(isIpv4
      ? planSettings("host", host, [
        ...HOST_LINK_SETTINGS,
        ...found.opened.map((name) => [forwardingOf(name), "1"] as const),
      ])
      : planIpv6Host(host, found.opened)),
  ];
}

function planWorkload(
  family: Family,
  workload: GatewayWorkload,
  index: number,
  gateway: FoundNamespace,
  found: FoundPeer,
): readonly Step[] {
  const { id } = workload;
  const near = findLink(gateway, found, index);
  // A link that IPv6 made would lack the routes of IPv4.
  if (family.version === 6 && near === undefined) return [];
  const peer = afterPair(gateway, found, index);
  const [source] = workload.addresses.map((address) => IpAddress.parse(address));
  const link = { name: gatewayPort(id), index, peerName: WORKLOAD_LINK, peerMac: WORKLOAD_MAC };
  return [
    ...planPair(id, gateway, found, link),
    ...planLink("gateway", near, index),
    ...planLink(id, peer.links.get(LINK_INDEX), LINK_INDEX, {
      alias: ALIAS,
      address: WORKLOAD_MAC,
    }),
    ...(family.version === 6 ? planIpv6Link(workload, index, gateway, peer) : []),
    ...planNeighbours(workload, index, near === undefined ? NOTHING : gateway),
    ...planRoutes("gateway", near === undefined ? NOTHING : gateway, routesTo(workload, index)),
    ...(source === undefined ? [] : planWorkloadRoutes(id, peer, source)),
  ];
}

/** Unlike ARP, neighbour discovery needs an address at each end of a link. */
function planIpv6Link(
  { id, addresses }: GatewayWorkload,
  index: number,
  gateway: FoundNamespace,
  peer: FoundNamespace,
): readonly Step[] {
  const [near, name] = [gatewayAddressAt(IPV6, index), gatewayPort(id)];
  if (addresses.length === 0) {
    const hasIpv6 = hasAddress(gateway, near.address, index);
    return [...(hasIpv6 ? [withoutIpv6("gateway", name)] : []), ...planIpv4Workload(id, peer)];
  }
  return [
    ...planAddress("gateway", gateway, near, name),
    ...planAddress(id, peer, { index: LINK_INDEX, ...SOLICITING }, WORKLOAD_LINK),
  ];
}

/** The workload's kernel may not answer ARP for an address of a different interface (`arp_ignore`). */
function planNeighbours(
  { addresses }: GatewayWorkload,
  index: number,
  { neighbours }: FoundNamespace,
): readonly Step[] {
  const mac = WORKLOAD_MAC;
  const known = new Set(
    neighbours.filter((one) => one.index === index && one.mac === mac && one.state === "permanent")
      .map(({ address }) => `${address}`),
  );
  return addresses.filter((address) => !known.has(address)).map((address) =>
    request(
      "gateway",
      replaceNeighbour({ index, address: IpAddress.parse(address), mac, state: "permanent" }),
    )
  );
}

/** Links and routes in the gateway that nothing needs any more. */
function removeOthers(
  { links, routes }: FoundNamespace,
  ports: ReadonlySet<number>,
  wanted: readonly NewRoute[],
): readonly Step[] {
  const gone = [...links.values()].filter(({ index, group }) =>
    group === LINK_GROUP && index !== LINK_INDEX && !isTunnel(index) && !ports.has(index)
  ).map(({ index }) => index);
  const wantedTo = byDestination(wanted);
  const left = routes.filter((route) =>
    route.protocol !== RTPROT_KERNEL && !wantedTo(route).some((one) => isRoute(route, one)) &&
    !route.nextHops.some(({ index }) => gone.includes(index))
  );
  return [
    ...gone.map((index) => deletion("gateway", deleteLink(index))),
    ...left.map(({ destination, metric }) =>
      deletion("gateway", deleteRoute({ destination, metric }))
    ),
  ];
}

function routesTo({ addresses }: GatewayWorkload, index: number): readonly NewRoute[] {
  return addresses.map((ip) => ({ destination: alone(IpAddress.parse(ip)), index }));
}
