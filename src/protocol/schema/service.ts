import * as z from "zod";
import type { DrainReport, PortReport } from "../../model/mod.ts";
import {
  CHECK_HOST,
  CHECK_MS,
  CHECK_PATH,
  CHECK_STATES,
  MAX_CHECKS,
  MAX_HOLDER_LENGTH,
  MAX_PUBLISHED_PORTS,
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
  "Path for an HTTP GET check, which expects a status from 200 to 399. " +
  "If omitted, the check only opens a connection.",
] as const;

const CHECK_RANGE = { error: "Must be between 250 ms and 10 minutes" };
const checkMs = z.int().min(CHECK_MS.least, CHECK_RANGE).max(CHECK_MS.most, CHECK_RANGE).optional();
const checkOptions = {
  path,
  isHttps: [
    z.boolean().optional(),
    "If true, the request uses TLS. The certificate is not verified.",
  ],
  host: [
    z.string().regex(CHECK_HOST, {
      error: "Expected a host name, such as shop.example.com or shop.example.com:8443",
    }).optional(),
    "Hostname for the request and the TLS handshake (default: the replica's address).",
  ],
  intervalMs: [checkMs, "Time between health checks (default: 2 s)."],
  timeoutMs: [checkMs, "Timeout for each health check (default: 2 s)."],
} as const;
const affinity = z.literal("client-ip").nullable();

const ports = z.array(
  shape({
    protocol,
    port: [port, "The port on the virtual IP."],
    lastPort: [
      port.optional(),
      "Last port of a range that starts at `port`. Omitted for a single port.",
    ],
    targetPort: [port.optional(), "Port that the replicas listen on (default: the service port)."],
  }),
).min(1).max(MAX_SERVICE_ITEMS);
const published = z.array(shape({
  protocol,
  hostAddress: [
    z.literal("::").optional(),
    "Set to `::` to serve IPv6 clients, or omit to serve IPv4 clients.",
  ],
  hostPort: [port, "The port that each host opens."],
  port: [port, "One of the service's ports."],
})).max(MAX_PUBLISHED_PORTS);
const prefer = z.enum(["host", "site"]).nullable();
const addresses = z.array(addressText).max(MAX_SERVICE_ITEMS);

/** What a person says of a service. */
export const serviceFields = {
  name: [alias, "Service name. Endpoints with this name or alias are the service's replicas."],
  ports: [ports, "The service's ports. Connections to any other port are refused."],
  published: [published.optional(), "Ingress ports that forward to the service."],
  check: [
    shape({
      port: [port.optional(), "Port to check (default: the replicas' first TCP port)."],
      ...checkOptions,
    })
      .nullable()
      .optional(),
    "The health check that each replica's host runs periodically, or null for none.",
  ],
  prefer: [
    prefer.optional(),
    "Prefer ready replicas on the client's own host or site. If null, clients use all replicas.",
  ],
  failsClosed: [
    z.boolean().optional(),
    "Whether replicas must pass their health checks to receive and keep connections.",
  ],
  affinity: [
    affinity.optional(),
    "With `client-ip`, all connections from one address go to the same replica. " +
    "If null, each connection is balanced separately.",
  ],
  keepsSource: [
    z.boolean().optional(),
    "Whether replicas see the client's address instead of the virtual IP on connections to " +
    "published TCP ports.",
  ],
  addresses: [
    addresses.optional(),
    "Routed IPv4 addresses to use as backends instead of replicas.",
  ],
  ip: [
    addressText.optional(),
    "The service's virtual IP, which never changes (default: the highest free address in the subnet).",
  ],
} as const;

export const serviceRequest = named("ServiceRequest", shape(serviceFields));
export type ServiceRequest = z.output<typeof serviceRequest>;

const replicaView = named(
  "Replica",
  shape({
    endpointId: [id, "ID of the replica's endpoint."],
    name: [endpointName.nullable(), "The endpoint's name."],
    nodeId: [id, "ID of the replica's host."],
    ip: [addressText, "The replica's own address."],
    state: [
      z.enum(["ready", ...WORKLOAD_TROUBLES, "unchecked", "drained", "silent", "unreachable"]),
      "The replica's state in this service, as seen by the leader. " +
      "It is `unhealthy` if its runtime reports a failure, `unchecked` until the first " +
      "check result, and `silent` if its host is not reporting.",
    ],
    isBackend: [
      z.boolean(),
      "Whether the replica receives new connections. If no replica is ready, unready ones may receive them.",
    ],
  }),
);
export type ReplicaView = z.output<typeof replicaView>;

export const serviceView = named(
  "Service",
  shape({
    name: serviceFields.name,
    networkId: [id, "Network ID."],
    ip: [addressText, "The service's virtual IP."],
    ip6: [
      addressText.nullable(),
      "The service's virtual IPv6 address, or null if it is IPv4-only.",
    ],
    ports: serviceFields.ports,
    published: [published, serviceFields.published[1]],
    check: [
      shape({ port: [port, "TCP port used for the health check."], ...checkOptions }).nullable(),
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
    warnings: [
      z.array(z.string()).optional(),
      "Published ports that another program uses on a host. Present only in responses to a " +
      "`POST`, and omitted if empty.",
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
  id: [id, "ID of an endpoint on the node."],
  reason: [
    z.enum(WORKLOAD_TROUBLES).optional(),
    "Why the endpoint is excluded from all services. Omitted if it is not excluded.",
  ],
  checks: [
    listOf(
      shape({
        check: [lineOfText(1, MAX_CHECKS.keyLength), "The check, such as `http:80/healthz`."],
        state: [z.enum(CHECK_STATES), "Result of the check."],
      }),
      0,
      MAX_CHECKS.count,
    ).optional(),
    "The checks that have a result. Omitted if empty.",
  ],
});

export const drainRequest = named(
  "DrainRequest",
  shape({
    isDrained: [z.boolean(), "Set to false to put the replica back into service."],
    resets: [
      z.boolean().optional(),
      "If true, also reset the TCP connections that virtual IPs forwarded to the drained replica.",
    ],
  }),
);

const use = shape({
  isChosen: [z.boolean(), "Whether the host may still send new connections to the replica."],
  connections: [wholeNumber, "Open TCP connections that the host has forwarded to the replica."],
}).nullable();

export const drainView = named(
  "Drain",
  shape({
    isDrained: [z.boolean(), "Whether the replica is drained."],
    hosts: [
      z.array(
        shape({
          nodeId: [id, "A host on the replica's network."],
          use: [use, "Null if the host has not reported."],
        }),
      ),
      "Hosts that may still be using the replica. The drain is complete when this list is empty.",
    ],
    silentNodes: [
      z.array(id).optional(),
      "Hosts that were not asked, because the leader has not heard from them for a long time. " +
      "Omitted if empty.",
    ],
  }),
);
export type DrainView = z.output<typeof drainView>;

export const drainReport: z.ZodType<DrainReport> = named(
  "DrainReport",
  shape({
    v: [z.literal(1), "Version of the format."],
    orderId: [id, "The ID of the leader's request."],
    use: [use, "Null if the host cannot currently determine this."],
  }),
);

export const portReport: z.ZodType<PortReport> = named(
  "PortReport",
  shape({
    v: [z.literal(1), "Version of the format."],
    orderId: [id, "The ID of the leader's request."],
    conflicts: [
      listOf(
        shape({
          index: [wholeNumber, "Index of the port in the leader's request."],
          holder: [lineOfText(0, MAX_HOLDER_LENGTH), "The programs that use the port."],
        }),
        0,
        MAX_SERVICE_ITEMS,
      ),
      "The ports that other programs use.",
    ],
  }),
);
