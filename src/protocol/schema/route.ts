import * as z from "zod";
import { addressText, endpointName, id, inQuery, listLimit, reference } from "./parts.ts";
import { named, shape } from "./shape.ts";

const PREFIX = "The prefix behind the endpoint, such as `192.168.7.0/24`.";
const KEEPS_SOURCE =
  "Whether connections into a LAN keep their source address instead of using the host's.";
const TO = "Actual prefix of the host's LAN, such as `192.168.1.0/24`. " +
  "The host maps `prefix` to it one-to-one.";

/** The field `source` of a router. */
export const sourceField = [
  addressText.optional(),
  "Fixed source: the IPv4 address of the router's host that all connections to the prefix get. " +
  "Either every router of a route has one, or none has.",
] as const;

export const routeRequest = named(
  "RouteRequest",
  shape({
    prefix: [addressText, PREFIX],
    via: [
      reference.nullish(),
      "An endpoint's name, alias, address or ID, or a hostname (default: the host interface of `node`).",
    ],
    node: [
      reference.optional(),
      "ID or hostname of the endpoint's node. If set, the endpoint does not have to exist yet.",
    ],
    nodeId: [reference.optional(), "Alias for `node`, matching the field name in responses."],
    keepsSource: [z.boolean().optional(), `${KEEPS_SOURCE} False by default.`],
    to: [addressText.optional(), `${TO} By default the route is not mapped.`],
    source: sourceField,
    standby: [
      z.boolean().optional(),
      "If true, adds this router as a standby for the prefix's existing route.",
    ],
  }),
);
export type RouteRequest = z.output<typeof routeRequest>;

const routerFields = {
  nodeId: [id, "The host that the router runs on."],
  via: [
    endpointName.nullable(),
    "Name of the router's endpoint, or null for the host's own interface.",
  ],
  endpointId: [id.nullable(), "ID of the router's endpoint, or null while it does not exist."],
  source: sourceField,
  state: [
    z.enum(["open", "unattached", "closed"]),
    "`closed` means that the route is down because it has no endpoint. " +
    "`unattached` means that the host has not reported an interface for the endpoint.",
  ],
} as const;

export const routeView = named(
  "Route",
  shape({
    prefix: [addressText, `${PREFIX} It never overlaps another route in the cluster.`],
    networkId: [id, "The network whose members use the route."],
    kind: [
      z.enum(["workload", "lan", "pods"]),
      "Where the route goes: to a workload, or through a host's own interface to a LAN or to the node's pods.",
    ],
    ...routerFields,
    keepsSource: [z.boolean(), KEEPS_SOURCE],
    to: [addressText.optional(), `${TO} Omitted if the route is not mapped.`],
    standbys: [
      z.array(
        shape({
          ...routerFields,
          tookOver: [
            z.boolean(),
            "Whether this standby has taken over the route, as reported by its host.",
          ],
        }),
      ).optional(),
      "Standby routers, in failover order. Omitted if empty.",
    ],
  }),
);
export type RouteView = z.output<typeof routeView>;

/** Routes have no ids, so their pages go by prefix. */
export const routePageQuery = shape({
  limit: [inQuery(listLimit.default(100)), "Maximum number of items in the response."],
  after: [
    addressText.optional(),
    "Return only routes with a higher prefix. Use `next` from the previous page.",
  ],
});

export const routePage = shape({
  items: [z.array(routeView), "At most `?limit` items, ordered by prefix."],
  next: [
    addressText.nullable(),
    "Value of `?after` for the next page; null when this is the last one.",
  ],
});

export const routeQuery = shape({
  prefix: [addressText, "The route's prefix: `192.168.7.0/24`."],
  node: [
    reference.optional(),
    "Node ID or hostname. " +
    "Removes only the router on that node. The remaining routers move up in priority.",
  ],
});
