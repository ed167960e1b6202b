import * as z from "zod";
import type { DrainReport } from "../../model/mod.ts";
import {
  CHECK_HOST,
  CHECK_MS,
  CHECK_PATH,
  CHECK_STATES,
  MAX_CHECKS,
  MAX_SERVICE_ITEMS,
  WORKLOAD_TROUBLES,
} from "../mod.ts";
import {
  addressText,
  alias,
  endpointName,
  id,
  inQuery,
  lineOfText,
  listLimit,
  listOf,
  wholeNumber,
} from "./parts.ts";
import { named, shape } from "./shape.ts";

const port = z.int().min(1).max(65535);
const protocol = [z.enum(["tcp", "udp"]).default("tcp"), "`tcp` by default."] as const;
const path = [
  z.string().regex(CHECK_PATH, {
    error: "A path must start with /, and have at most 256 characters and no spaces",
  }).optional(),
  "The check sends a GET for it, and expects a status of 200 to 399. Absent: a connection is enough.",
] as const;

const CHECK_RANGE = { error: "Must be between 250 ms and 10 minutes" };
const checkMs = z.int().min(CHECK_MS.least, CHECK_RANGE).max(CHECK_MS.most, CHECK_RANGE).optional();
const checkOptions = {
  path,
  isHttps: [
    z.boolean().optional(),
    "True: the request uses TLS. The certificate is not checked.",
  ],
  host: [
    z.string().regex(CHECK_HOST, {
      error: "Expected a host name, such as shop.example.com or shop.example.com:8443",
    }).optional(),
    "The host name for the request and the TLS handshake. Absent: the replica's address.",
  ],
  intervalMs: [checkMs, "How often it runs. Absent: every 2 s."],
  timeoutMs: [checkMs, "How long it waits for the answer. Absent: 2 s."],
} as const;
const affinity = z.literal("client-ip").nullable();

const ports = z.array(
  shape({
    protocol,
    port: [port, "The port on the virtual IP."],
    lastPort: [
      port.optional(),
      "The end of a range that begins at `port`. Absent: it is one port.",
    ],
    targetPort: [port.optional(), "Where the replicas listen. Absent: on the same port."],
  }),
).min(1).max(MAX_SERVICE_ITEMS);
const published = z.array(shape({
  protocol,
  hostAddress: [z.literal("::").optional(), "`::`: for IPv6 clients. Absent: for IPv4 clients."],
  hostPort: [port, "The port that each host opens."],
  port: [port, "One of the service's ports."],
})).max(MAX_SERVICE_ITEMS);
const prefer = z.enum(["host", "site"]).nullable();
const addresses = z.array(addressText).max(MAX_SERVICE_ITEMS);

/** What a person says of a service. */
export const serviceFields = {
  name: [alias, "The endpoints with this alias or name are its replicas."],
  ports: [ports, "Connections to any other port are refused."],
  published: [published.optional(), "Ingress ports that forward to the service."],
  check: [
    shape({ port: [port.optional(), "By default the replicas' first TCP port."], ...checkOptions })
      .nullable()
      .optional(),
    "The health check that each replica's host runs periodically. Null: no check.",
  ],
  prefer: [
    prefer.optional(),
    "Clients use the replicas of their own host or site while one is ready. Null: they use all.",
  ],
  failsClosed: [
    z.boolean().optional(),
    "Whether only replicas that pass their checks get connections, and keep them.",
  ],
  affinity: [
    affinity.optional(),
    "`client-ip`: all connections from one address go to the same replica. Null: each is " +
    "balanced separately.",
  ],
  keepsSource: [
    z.boolean().optional(),
    "Whether replicas see the client's address at a published TCP port, and not the virtual IP.",
  ],
  addresses: [
    addresses.optional(),
    "IPv4 addresses behind routes, which serve in place of replicas.",
  ],
  ip: [
    addressText.optional(),
    "Its virtual IP, which never changes. By default the highest free address of the subnet.",
  ],
} as const;

export const serviceRequest = named("ServiceRequest", shape(serviceFields));
export type ServiceRequest = z.output<typeof serviceRequest>;

const replicaView = named(
  "Replica",
  shape({
    endpointId: [id, "Its endpoint."],
    name: [endpointName.nullable(), "The endpoint's name."],
    nodeId: [id, "Its host."],
    ip: [addressText, "Its own address."],
    state: [
      z.enum(["ready", ...WORKLOAD_TROUBLES, "unchecked", "drained", "silent", "unreachable"]),
      "The replica's state in this service, as the leader knows it. `unhealthy`: its runtime says so. `unchecked`: the check has no result yet. `silent`: its host does not report.",
    ],
    isBackend: [
      z.boolean(),
      "Whether it receives new connections. A replica that is not ready may receive them " +
      "if no other is ready.",
    ],
  }),
);
export type ReplicaView = z.output<typeof replicaView>;

export const serviceView = named(
  "Service",
  shape({
    name: serviceFields.name,
    networkId: [id, "Its network."],
    ip: [addressText, "Its virtual IP."],
    ip6: [addressText.nullable(), "Its virtual IPv6 address. Null if it has only IPv4."],
    ports: serviceFields.ports,
    published: [published, serviceFields.published[1]],
    check: [
      shape({ port: [port, "The TCP port of the check."], ...checkOptions }).nullable(),
      serviceFields.check[1],
    ],
    prefer: [prefer, serviceFields.prefer[1]],
    failsClosed: [z.boolean(), serviceFields.failsClosed[1]],
    affinity: [affinity, serviceFields.affinity[1]],
    keepsSource: [z.boolean(), serviceFields.keepsSource[1]],
    addresses: [addresses, serviceFields.addresses[1]],
    replicas: [z.array(replicaView), "Ordered by id."],
    outdatedNodes: [
      z.array(id),
      "Hosts on the network whose agents do not support services, or some of this " +
      "service's options.",
    ],
  }),
);
export type ServiceView = z.output<typeof serviceView>;

const cursor = lineOfText(1, 320);

/** Services have no ids, so their pages go by network and name. */
export const servicePageQuery = shape({
  limit: [inQuery(listLimit.default(100)), "Maximum number of items in the response."],
  after: [cursor.optional(), "The value of `next` from the previous page."],
});

export const servicePage = shape({
  items: [z.array(serviceView), "At most `?limit` items, ordered by network and name."],
  next: [cursor.nullable(), "Value of `?after` for the next page; null when this is the last one."],
});

export const serviceQuery = shape({ name: [alias, "The service's name."] });

/** A part of a node's report. */
export const workloadVerdict = shape({
  id: [id, "An endpoint of the node."],
  reason: [
    z.enum(WORKLOAD_TROUBLES).optional(),
    "Why it is excluded from all services. Absent if it is not.",
  ],
  checks: [
    listOf(
      shape({
        check: [lineOfText(1, MAX_CHECKS.keyLength), "The check, such as `http:80/healthz`."],
        state: [z.enum(CHECK_STATES), "Its result."],
      }),
      0,
      MAX_CHECKS.count,
    ).optional(),
    "The checks that have a result. Absent: none.",
  ],
});

export const drainRequest = named(
  "DrainRequest",
  shape({
    isDrained: [z.boolean(), "False gives the replica new connections again."],
    resets: [
      z.boolean().optional(),
      "True also resets the TCP connections that virtual IPs have forwarded to a drained " +
      "replica.",
    ],
  }),
);

const use = shape({
  isChosen: [z.boolean(), "Whether the host may give the replica new connections."],
  connections: [wholeNumber, "Open TCP connections that the host has passed to the replica."],
}).nullable();

export const drainView = named(
  "Drain",
  shape({
    isDrained: [z.boolean(), "Whether the replica is drained."],
    hosts: [
      z.array(
        shape({
          nodeId: [id, "A host of its network."],
          use: [use, "Null if the host has not reported."],
        }),
      ),
      "The hosts that still use it, or may. A drain is complete when there is none.",
    ],
    silentNodes: [
      z.array(id).optional(),
      "Hosts that were not asked, because the leader has not heard from them for a long " +
      "time. Absent: none.",
    ],
  }),
);
export type DrainView = z.output<typeof drainView>;

export const drainReport: z.ZodType<DrainReport> = named(
  "DrainReport",
  shape({
    v: [z.literal(1), "Version of the format."],
    orderId: [id, "The id of the leader's request."],
    use: [use, "Null: the host cannot tell now."],
  }),
);
