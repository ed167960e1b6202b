import * as z from "zod";
import { MAX_ALIASES } from "../../base/mod.ts";
import type { PublishedPort, PublishRequest } from "../../model/mod.ts";
import { MAX_PUBLISHED_PORTS } from "../mod.ts";
import { site } from "./node.ts";
import {
  addressText,
  alias,
  common,
  endpointName,
  id,
  listOf,
  pageFields,
  reference,
  workloadId,
} from "./parts.ts";
import { modelShape, named, shape } from "./shape.ts";

/** Maximum number of endpoints in a request, and of an attachment. */
export const MAX_ENDPOINTS = 16;

const mode = z.enum(["host", "ingress"]);
export const protocol = z.enum(["tcp", "udp"]);
export const port = z.int().min(1).max(65_535);

export const publishRequests: z.ZodType<readonly PublishRequest[]> = listOf(
  named(
    "PublishRequest",
    modelShape("PublishRequest", {
      mode: mode.optional(),
      protocol: protocol.optional(),
      hostAddress: addressText.optional(),
      hostPort: port,
      port,
    }),
  ),
  0,
  MAX_PUBLISHED_PORTS,
  `a workload can publish at most ${MAX_PUBLISHED_PORTS} ports, and a port for both TCP and UDP counts twice`,
);

export const publishedPorts: z.ZodType<readonly PublishedPort[]> = listOf(
  named(
    "PublishedPort",
    modelShape("PublishedPort", {
      mode,
      protocol,
      hostAddress: addressText.nullable(),
      hostPort: port,
      port,
    }),
  ),
  0,
  MAX_PUBLISHED_PORTS,
);

export const aliases: z.ZodType<readonly string[]> = listOf(alias, 0, MAX_ALIASES);

const IS_HOST = "True if the endpoint is the host's own interface.";
const HAS_PODS = "True if the node's pod prefix is routed to this endpoint.";

const IS_SPARE =
  "True if the endpoint is a spare, which its host can assign to a workload without " +
  "contacting a leader.";

const WORKLOAD_ID = "Identifies the workload on its host, so all its endpoints have the same. " +
  "For a container, this is the ID from its runtime. Hosts set this automatically.";
const HOSTNAME = "The hostname that the workload's owner has chosen. Hosts set this automatically.";

const chosen = {
  node: [reference.optional(), "Node ID or hostname (default: the calling node)."],
  name: [
    endpointName.optional(),
    "Endpoint name. Must be unique within the network, or only within the host if it is also " +
    "listed in `aliases`.",
  ],
  aliases: [aliases.optional(), "Additional names. Several endpoints can have the same alias."],
  publish: [publishRequests.optional(), "Host ports that forward to the endpoint."],
  ip: [
    addressText.optional(),
    "The endpoint's address (default: the network's lowest free address).",
  ],
  mac: [
    addressText.optional(),
    "The endpoint's MAC address (default: derived from the network and IP address).",
  ],
  workloadId: [workloadId.optional(), WORKLOAD_ID],
  hostname: [alias.optional(), HOSTNAME],
  isHost: [z.boolean().optional(), `${IS_HOST} A node can have only one per network.`],
  hasPods: [z.boolean().optional(), `${HAS_PODS} Requires \`isHost\` and a pod network.`],
} as const;

export const endpointRequest = named("EndpointRequest", shape(chosen));
export type EndpointRequest = z.output<typeof endpointRequest>;

const networkEndpointRequest = shape({
  network: [reference, "ID or name of the endpoint's network."],
  id: [
    id.optional(),
    "128 random bits chosen by the caller, so that it can delete the endpoint even if the " +
    "response is lost.",
  ],
  ...chosen,
  isSpare: [z.boolean().optional(), `${IS_SPARE} Hosts request spares automatically.`],
  resumes: [
    z.boolean().optional(),
    "If true, replace the kept endpoint that has this `id`, and reuse its addresses. " +
    "Hosts set this automatically.",
  ],
  keepsMetadata: [
    z.boolean().optional(),
    "If true, a resumed endpoint keeps its shared labels. Hosts set this automatically.",
  ],
});

export const endpointsRequest = named(
  "EndpointsRequest",
  shape({
    endpoints: [
      listOf(networkEndpointRequest, 1, MAX_ENDPOINTS),
      "The endpoints are created atomically, and returned in the same order.",
    ],
  }),
);

/** A JSON Merge Patch (RFC 7396). */
export const endpointPatch = named(
  "EndpointPatch",
  shape({
    name: [
      endpointName.nullish(),
      "Endpoint name, unique within the network. Set to null to remove the name.",
    ],
    aliases: [aliases.nullish(), "Replaces all aliases."],
    workloadId: [workloadId.optional(), WORKLOAD_ID],
    hostname: [alias.nullish(), HOSTNAME],
    hasPods: [
      z.boolean().optional(),
      `${HAS_PODS} If set to false, the node keeps its prefix, but traffic to it is blocked.`,
    ],
    claim: [
      shape({ publish: [publishRequests, "Host ports that forward to the endpoint."] })
        .optional(),
      "Converts a spare into an ordinary endpoint. Used by the spare's host. If the " +
      "endpoint is not a spare, nothing changes.",
    ],
  }),
);

export const endpointView = named(
  "Endpoint",
  shape({
    id: common.id,
    networkId: [id, "The endpoint's network."],
    nodeId: [id, "The endpoint's host."],
    name: [
      endpointName.nullable(),
      "Endpoint name. " +
      "Unique within the network, or only within the host if it is also listed in `aliases`.",
    ],
    aliases: [aliases, "Additional names."],
    ports: [publishedPorts, "Host ports that forward to the endpoint."],
    ip: [addressText, "The endpoint's address, without a prefix length."],
    ip6: [addressText.optional(), "The endpoint's IPv6 address. Omitted on IPv4-only networks."],
    mac: [addressText, "The endpoint's MAC address, as six pairs of hex digits."],
    workloadId: [workloadId.optional(), WORKLOAD_ID],
    hostname: [alias.optional(), HOSTNAME],
    isHost: [z.boolean().optional(), IS_HOST],
    hasPods: [z.boolean().optional(), HAS_PODS],
    isSpare: [z.boolean().optional(), IS_SPARE],
    spoke: [
      site.optional(),
      "The spoke that the endpoint's node belongs to, if any. " +
      "The endpoint's names are valid only in that site.",
    ],
    isKept: [
      z.boolean().optional(),
      "True for the kept endpoint of a stopped workload. Its former names and ports are " +
      "listed, but inactive.",
    ],
    attachment: [
      z.enum(["attached", "unattached"]),
      "Whether a workload is attached; always `unattached` in responses to a `POST`.",
    ],
    createdAt: common.createdAt,
    revision: common.revision,
  }),
);
export type EndpointView = z.output<typeof endpointView>;

export const endpointsReply = shape({
  endpoints: [
    z.array(endpointView),
    "One item per requested endpoint, in request order.",
  ],
});

export const endpointsQuery = shape({
  ...pageFields,
  kept: [
    z.enum(["true", "false"]).optional(),
    "If true, list only the endpoints kept for stopped workloads, which are otherwise excluded.",
  ],
});

export const deletionQuery = shape({
  force: [
    z.enum(["true", "false"]).optional(),
    "If true, delete the endpoint even if it is a spare or belongs to a Kubernetes node. " +
    "The node's pods lose their interfaces.",
  ],
});
