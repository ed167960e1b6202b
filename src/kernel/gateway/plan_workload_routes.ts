/**
 * The routes of a workload to the gateway:
 *
 * ```
 * default via 169.254.1.1 dev gw0 src 10.64.0.2 metric 4278094 onlink
 * 169.254.1.1 dev gw0 scope link src 10.64.0.2     # so that the workload can add routes via the gateway
 * ```
 *
 * IPv6 has the same routes and marks. They are the workload's own from then on. A VPN client deletes or replaces the default route so that nothing leaves
 * without its tunnel, and the route must not come back. But the kernel deletes routes, too, with their link or their source
 * address; the agent repairs those, and has to add the routes again.
 *
 * Marks tell the two cases apart, also after a restart of the agent. A mark is a route in a table that no rule looks up.
 * The kernel deletes it when its link goes down, or loses its last address.
 *
 * | mark                                   | says                                                              |
 * |----------------------------------------|-------------------------------------------------------------------|
 * | `169.254.1.1 dev LINK metric IFINDEX`  | the routes were added; LINK is `gw0`, and the link of the source  |
 * | `default dev gw0 metric IFINDEX`       | a runtime's veth has the default route; ours is due when it goes  |
 */
import type { Cidr, Id, IpAddress } from "../../base/mod.ts";
import { deleteRoute, type NewRoute, replaceRoute, type Route } from "../../lib/netlink/mod.ts";
import { deletion, isRoute, type ObservedNamespace, request, type Step } from "../access/mod.ts";
import { alone, familyOf } from "./families/family.ts";
import { type ObservedPeer } from "./observed.ts";
import { inWorkload, LINK_INDEX, MARK_TABLE } from "./names.ts";

/** Metric of a workload's default route: every other default route goes first. */
const LAST_METRIC = 0x41474e;

/** Compares a workload's routes with what the agent owes it. The marks come last, so an interrupted plan is made again. */
export function planWorkloadRoutes(
  id: Id,
  workload: ObservedPeer,
  preferredSource: IpAddress,
): readonly Step[] {
  const { addresses, links, routes, marks } = workload;
  const { anywhere, gatewayAddress } = familyOf(preferredSource);
  const sourceIndex = addresses.find(({ address }) => address.equals(preferredSource))?.index;
  // The kernel refuses a route whose source address the workload does not have.
  if (sourceIndex === undefined) return [];
  const toGateway: NewRoute = {
    destination: alone(gatewayAddress),
    index: LINK_INDEX,
    preferredSource,
  };
  const ownDefault: NewRoute = {
    ...toGateway,
    destination: anywhere,
    gateway: gatewayAddress,
    onLink: true,
    metric: LAST_METRIC,
  };
  const others = otherDefaults(workload);
  const added = [LINK_INDEX, sourceIndex].map((index) => mark(alone(gatewayAddress), index, index));
  const ofRuntimes = [
    ...new Set(others.flatMap(({ nextHops }) => nextHops.map(({ index }) => index))),
  ]
    .filter((index) => links.get(index)?.info?.kind === "veth")
    .map((index) => mark(anywhere, LINK_INDEX, index));
  const wanted = [...added, ...ofRuntimes];

  const isNew = !has(routes, toGateway) && !added.every((one) => has(marks, one));
  // A runtime may take the address from its link before it deletes the link.
  const isAwaited = ({ destination, metric }: Route) =>
    destination.equals(anywhere) && links.has(metric);
  const isRuntimeGone = marks.some((one) => one.destination.equals(anywhere) && !isAwaited(one));
  const isDue = others.length === 0 && (isNew || isRuntimeGone) && !has(routes, ownDefault);
  const givesWay = others.length > 0 && has(routes, ownDefault);
  // The kernel refuses a route by a link that is down. `gw0` is up by then.
  const isPossible = ({ index = LINK_INDEX }: NewRoute) =>
    index === LINK_INDEX || links.get(index)?.up === true;
  const add = (route: NewRoute) => request(inWorkload(id), replaceRoute(route));
  return [
    ...(isDue || lacksSource(routes, ownDefault) && others.length === 0 ? [add(ownDefault)] : []),
    ...(isNew || lacksSource(routes, toGateway) ? [add(toGateway)] : []),
    ...wanted.filter((one) => !has(marks, one) && isPossible(one)).map(add),
    ...(givesWay ? [deletion(inWorkload(id), deleteRoute(ownDefault))] : []),
    ...marks.filter((found) => !wanted.some((one) => isRoute(found, one)) && !isAwaited(found))
      .map(({ destination, metric }) =>
        deletion(inWorkload(id), deleteRoute({ destination, metric, table: MARK_TABLE }))
      ),
  ];
}

/** Whether a workload has a default route that does not lead to the gateway. */
export function hasOtherWayOut(workload: ObservedNamespace): boolean {
  return otherDefaults(workload).length > 0;
}

function otherDefaults({ routes }: ObservedNamespace): readonly Route[] {
  return routes.filter(({ destination, type, nextHops }) =>
    destination.prefixLength === 0 && type === "unicast" &&
    nextHops.every(({ index }) => index !== LINK_INDEX)
  );
}

function mark(destination: Cidr, index: number, metric: number): NewRoute {
  return { destination, index, metric, table: MARK_TABLE };
}

function has(routes: readonly Route[], wanted: NewRoute): boolean {
  return routes.some((route) => isRoute(route, wanted));
}

/** When its source address goes, an IPv6 route stays without one. */
function lacksSource(routes: readonly Route[], wanted: NewRoute): boolean {
  const { preferredSource = null, destination } = wanted;
  return destination.family === 6 &&
    routes.some((one) =>
      one.preferredSource === null && isRoute({ ...one, preferredSource }, wanted)
    );
}
