import { addressBits, type Cidr, type IpAddress, type IpFamily } from "../../../base/mod.ts";
import { AttributeWriter } from "../attribute_writer.ts";
import {
  AF_UNSPEC,
  NLM_F_ACK,
  NLM_F_APPEND,
  NLM_F_CREATE,
  NLM_F_DUMP,
  NLM_F_EXCL,
  NLM_F_REPLACE,
  NLM_F_REQUEST,
} from "../constants.ts";
import { DecodeError } from "../errors.ts";
import type { Dump, Query, Request } from "../request.ts";
import { checkIfindex } from "./check.ts";
import * as c from "./constants.ts";
import { addressFamily } from "./family.ts";
import { decodeRoute, type Route } from "./route_message.ts";
import { encodeRtmsg } from "./rtmsg.ts";

const ROUTE_TYPES = { unicast: c.RTN_UNICAST, unreachable: c.RTN_UNREACHABLE } as const;

/** A route. A unicast route needs `gateway`, `index` or both; an unreachable one has neither. */
export interface NewRoute {
  /** A prefix of length 0 is the default route. */
  readonly destination: Cidr;
  /** `unreachable`: the kernel refuses packets to the destination, and tells their sender. By default `unicast`. */
  readonly type?: "unicast" | "unreachable";
  /** Gives an unreachable route of IPv4 the scope of a link. The kernel treats it the same. */
  readonly hasLinkScope?: boolean;
  /** The next router. */
  readonly gateway?: IpAddress;
  /** The router is on the link, although no route says so. It needs `index`. */
  readonly onLink?: boolean;
  /** Ifindex of the link that packets leave by. */
  readonly index?: number;
  /** Source address of packets that have none yet. */
  readonly preferredSource?: IpAddress;
  /** Among routes to the same destination, the one with the lowest metric is used. */
  readonly metric?: number;
  /** Maximum size of packets to this destination; by default the link's MTU. */
  readonly mtuBytes?: number;
  /** By default 254, the main table. */
  readonly table?: number;
}

/** The route to delete: the first that matches all given fields. */
export type OldRoute = Omit<NewRoute, "mtuBytes" | "onLink" | "type" | "hasLinkScope">;

/** A packet whose route is asked for. */
export interface RouteLookup {
  /** Where the packet goes. */
  readonly destination: IpAddress;
  /** An address of this host, unless the packet is forwarded. */
  readonly source?: IpAddress;
  /** The packet is forwarded, and has arrived on this link. */
  readonly inputIndex?: number;
  /** Only routes by this link. */
  readonly index?: number;
  /** The packet's mark, which routing rules can match. */
  readonly mark?: number;
  /**
   * `entry`: the route as it is in its table, with all next hops of a multipath route. By default, the
   * route of this packet: one next hop, and the learned path MTU.
   */
  readonly answer?: "packet" | "entry";
}

/** Limits a dump of routes. */
export interface RouteFilter {
  /** Only IPv4 or only IPv6. */
  readonly family?: IpFamily;
  /** Only this table; 254 is the main one. */
  readonly table?: number;
  /** Only routes by this link. */
  readonly index?: number;
  /** Only routes of this type. */
  readonly type?: "unicast" | "unreachable";
}

/**
 * Adds a route; `EEXIST` when there is one with the same destination, table and metric.
 *
 * @throws {RangeError}
 */
export function addRoute(route: NewRoute): Request {
  return makeRoute("add", NLM_F_CREATE | NLM_F_EXCL, route);
}

/**
 * Adds a route, and replaces an existing one with the same destination, table and metric.
 *
 * @throws {RangeError}
 */
export function replaceRoute(route: NewRoute): Request {
  return makeRoute("replace", NLM_F_CREATE | NLM_F_REPLACE, route);
}

/**
 * Adds a route behind those with the same destination, table and metric. It is used when they are gone.
 *
 * @throws {RangeError}
 */
export function appendRoute(route: NewRoute): Request {
  return makeRoute("append", NLM_F_CREATE | NLM_F_APPEND, route);
}

function makeRoute(verb: string, flags: number, route: NewRoute): Request {
  const { type = "unicast", gateway, index, onLink = false } = route;
  if (type === "unicast" && gateway === undefined && index === undefined) {
    throw new RangeError(`Cannot encode route to ${route.destination}: no gateway and no ifindex`);
  }
  // Without a gateway the destination is on the link itself.
  const isOnLink = type === "unicast" ? gateway === undefined : route.hasLinkScope === true;
  const writer = new AttributeWriter(encodeRtmsg({
    ...routeKey(route),
    protocol: c.RTPROT_BOOT,
    // IPv6 has no scopes of routes.
    scope: isOnLink && route.destination.family === 4 ? c.RT_SCOPE_LINK : c.RT_SCOPE_UNIVERSE,
    type: ROUTE_TYPES[type],
    flags: onLink ? c.RTNH_F_ONLINK : 0,
  }));
  writeRoute(writer, route);
  const { mtuBytes } = route;
  if (mtuBytes !== undefined) {
    writer.nest(c.RTA_METRICS, () => writer.u32(c.RTAX_MTU, mtuBytes));
  }
  return {
    describe: () => `${verb} ${type === "unicast" ? "" : `${type} `}${describeRoute(route)}`,
    type: c.RTM_NEWROUTE,
    flags: NLM_F_REQUEST | NLM_F_ACK | flags,
    payload: writer.finish(),
  };
}

/**
 * Deletes a route; `ESRCH` when there is none.
 *
 * @throws {RangeError}
 */
export function deleteRoute(route: OldRoute): Request {
  // Scope "nowhere" and type 0 match any.
  const head = encodeRtmsg({ ...routeKey(route), scope: c.RT_SCOPE_NOWHERE });
  const writer = new AttributeWriter(head);
  writeRoute(writer, route);
  return {
    describe: () => `delete ${describeRoute(route)}`,
    type: c.RTM_DELROUTE,
    flags: NLM_F_REQUEST | NLM_F_ACK,
    payload: writer.finish(),
  };
}

function routeKey(route: OldRoute): { family: number; destinationLength: number; table: number } {
  const table = route.table ?? c.RT_TABLE_MAIN;
  return {
    family: addressFamily(route.destination.family),
    destinationLength: route.destination.prefixLength,
    table: table > 0xff ? c.RT_TABLE_UNSPEC : table,
  };
}

function writeRoute(writer: AttributeWriter, route: OldRoute): void {
  const { destination, gateway, preferredSource, index, table, metric } = route;
  for (const address of [gateway, preferredSource]) {
    if (address !== undefined && address.family !== destination.family) {
      throw new RangeError(
        `Cannot encode route to ${destination}: ${address} is of another family`,
      );
    }
  }
  if (destination.prefixLength > 0) writer.ip(c.RTA_DST, destination.address);
  if (gateway !== undefined) writer.ip(c.RTA_GATEWAY, gateway);
  if (preferredSource !== undefined) writer.ip(c.RTA_PREFSRC, preferredSource);
  if (metric !== undefined) writer.u32(c.RTA_PRIORITY, metric);
  if (table !== undefined && table > 0xff) writer.u32(c.RTA_TABLE, table);
  if (index !== undefined) {
    checkIfindex(index);
    writer.u32(c.RTA_OIF, index);
  }
}

function describeRoute(route: OldRoute): string {
  const via = route.gateway === undefined ? "" : ` via ${route.gateway}`;
  const by = route.index === undefined ? "" : ` by ifindex ${route.index}`;
  return `route to ${route.destination}${via}${by}`;
}

/**
 * Asks for the route of a packet. The answer's `mtuBytes` is null when the link's own MTU applies.
 *
 * @throws {RangeError}
 */
export function getRoute(lookup: RouteLookup): Query<Route> {
  const { destination, source, index, inputIndex, mark, answer = "packet" } = lookup;
  if (source !== undefined && source.family !== destination.family) {
    throw new RangeError(`Cannot encode route lookup: ${source} is not of ${destination}'s family`);
  }
  const bits = addressBits(destination.family);
  const writer = new AttributeWriter(encodeRtmsg({
    family: addressFamily(destination.family),
    destinationLength: bits,
    sourceLength: source === undefined ? 0 : bits,
    // Makes the kernel return the real table of an IPv4 route. IPv6 always does, and refuses this flag.
    flags: (destination.family === 4 ? c.RTM_F_LOOKUP_TABLE : 0) |
      (answer === "entry" ? c.RTM_F_FIB_MATCH : 0),
  }));
  writer.ip(c.RTA_DST, destination);
  if (source !== undefined) writer.ip(c.RTA_SRC, source);
  if (index !== undefined) {
    checkIfindex(index);
    writer.u32(c.RTA_OIF, index);
  }
  if (inputIndex !== undefined) {
    checkIfindex(inputIndex);
    writer.u32(c.RTA_IIF, inputIndex);
  }
  if (mark !== undefined) writer.u32(c.RTA_MARK, mark);
  return {
    answer: "one",
    describe: () => `get route to ${destination}`,
    type: c.RTM_GETROUTE,
    flags: NLM_F_REQUEST,
    payload: writer.finish(),
    decode(message) {
      const route = decodeRoute(message);
      if (route === null) throw new DecodeError(`The route to ${destination} is not an IP route`);
      return route;
    },
  };
}

/**
 * Asks for the routes of the namespace, of all tables unless one is named, filtered in the kernel.
 *
 * @throws {RangeError}
 */
export function dumpRoutes(filter: RouteFilter = {}): Dump<Route> {
  const { family, table, index, type } = filter;
  const writer = new AttributeWriter(encodeRtmsg({
    family: family === undefined ? AF_UNSPEC : addressFamily(family),
    type: type === undefined ? 0 : ROUTE_TYPES[type],
  }));
  if (table !== undefined) writer.u32(c.RTA_TABLE, table);
  if (index !== undefined) {
    checkIfindex(index);
    writer.u32(c.RTA_OIF, index);
  }
  return {
    answer: "many",
    describe: () => "dump routes",
    type: c.RTM_GETROUTE,
    flags: NLM_F_REQUEST | NLM_F_DUMP,
    payload: writer.finish(),
    decode: decodeRoute,
  };
}
