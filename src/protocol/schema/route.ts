import * as z from "zod";
import { addressText, endpointName, id, inQuery, listLimit, reference } from "./parts.ts";
import { named, shape } from "./shape.ts";

const PREFIX = "The addresses behind the endpoint: `192.168.7.0/24`.";
const KEEPS_SOURCE =
  "Whether connections into a LAN keep their source address instead of using the host's.";
const TO =
  "The real prefix of a host's LAN, to which the host maps `prefix` one to one: `192.168.1.0/24`.";

export const routeRequest = named(
  "RouteRequest",
  shape({
    prefix: [addressText, PREFIX],
    via: [
      reference.nullish(),
      "Name, alias, address or id of an endpoint, or the name of a host. By default the own interface of `node`.",
    ],
    node: [
      reference.optional(),
      "Id or hostname of the endpoint's node. With it, the endpoint need not exist yet.",
    ],
    nodeId: [reference.optional(), "The same field, under the name that responses use."],
    keepsSource: [z.boolean().optional(), `${KEEPS_SOURCE} False by default.`],
    to: [addressText.optional(), `${TO} By default the route is not mapped.`],
    standby: [
      z.boolean().optional(),
      "If true, adds this router as a standby for the prefix's existing route.",
    ],
  }),
);
export type RouteRequest = z.output<typeof routeRequest>;

const routerFields = {
  nodeId: [id, "Host of its endpoint."],
  via: [
    endpointName.nullable(),
    "Name of its endpoint on that host; null: the host's own interface.",
  ],
  endpointId: [id.nullable(), "Null while there is no such endpoint."],
  state: [
    z.enum(["open", "unattached", "closed"]),
    "`closed`: the route is down, because it has no endpoint. `unattached`: its host has not reported an interface for the endpoint.",
  ],
} as const;

export const routeView = named(
  "Route",
  shape({
    prefix: [addressText, `${PREFIX} No other route of the cluster overlaps it.`],
    networkId: [id, "The network whose members use the route."],
    kind: [
      z.enum(["workload", "lan", "pods"]),
      "Where the route goes: to a workload, or through a host's own interface to a LAN or to the node's pods.",
    ],
    ...routerFields,
    keepsSource: [z.boolean(), KEEPS_SOURCE],
    to: [addressText.optional(), `${TO} Absent: the route is not mapped.`],
    standbys: [
      z.array(
        shape({
          ...routerFields,
          tookOver: [z.boolean(), "Whether its host reports that it has taken the route over."],
        }),
      ).optional(),
      "The routers that take over when the one above fails, in their order. Absent: none.",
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
    "Id or hostname. Removes only the router on that node, and the others move up.",
  ],
});
