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

const IS_SPARE = "True while its host may give it to a workload without asking a leader.";

const chosen = {
  node: [reference.optional(), "Id or hostname; by default the calling node."],
  name: [
    endpointName.optional(),
    "Unique in its network, or just on its host if it is also listed in `aliases`.",
  ],
  aliases: [aliases.optional(), "Additional names. Several endpoints can have the same alias."],
  publish: [publishRequests.optional(), "Ports of the node that forward to the endpoint."],
  ip: [
    addressText.optional(),
    "The endpoint's address; by default the lowest free one of the network.",
  ],
  mac: [
    addressText.optional(),
    "The endpoint's MAC address; by default derived from network and address.",
  ],
  isHost: [z.boolean().optional(), `${IS_HOST} A node has at most one on a network.`],
  hasPods: [z.boolean().optional(), `${HAS_PODS} Only with \`isHost\`, on a pod network.`],
} as const;

export const endpointRequest = named("EndpointRequest", shape(chosen));
export type EndpointRequest = z.output<typeof endpointRequest>;

const networkEndpointRequest = shape({
  network: [reference, "Id or name of its network."],
  id: [
    id.optional(),
    "128 random bits chosen by the caller, so that it can delete the endpoint even if the " +
    "response is lost.",
  ],
  ...chosen,
  isSpare: [z.boolean().optional(), `${IS_SPARE} Hosts ask for these themselves.`],
  resumes: [
    z.boolean().optional(),
    "True: the endpoint replaces the kept endpoint with this `id`, and has its addresses. Hosts ask for that themselves.",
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
    name: [endpointName.nullish(), "Unique in its network. Null removes the name."],
    aliases: [aliases.nullish(), "Replaces all aliases."],
    hasPods: [
      z.boolean().optional(),
      `${HAS_PODS} With false, the node keeps its prefix, which is blocked.`,
    ],
    claim: [
      shape({ publish: [publishRequests, "Ports of the node that forward to the endpoint."] })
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
      "Unique in its network, or just on its host if it is also listed in `aliases`.",
    ],
    aliases: [aliases, "Additional names."],
    ports: [publishedPorts, "Ports of its node that forward to the endpoint."],
    ip: [addressText, "Its address, without a prefix length."],
    ip6: [addressText.optional(), "Its IPv6 address. Absent: the network has only IPv4."],
    mac: [addressText, "Its MAC address: six pairs of digits."],
    isHost: [z.boolean().optional(), IS_HOST],
    hasPods: [z.boolean().optional(), HAS_PODS],
    isSpare: [z.boolean().optional(), IS_SPARE],
    spoke: [
      site.optional(),
      "The site of its node, if that is a spoke. Its names are valid only in that site. " +
      "Otherwise absent.",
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
    "One for each requested endpoint, in the order of the request.",
  ],
});

export const endpointsQuery = shape({
  ...pageFields,
  kept: [
    z.enum(["true", "false"]).optional(),
    "`true`: list the kept endpoints of stopped workloads, instead of the other endpoints.",
  ],
});

export const deletionQuery = shape({
  force: [
    z.enum(["true", "false"]).optional(),
    "`true`: delete the endpoint even if it is a spare or a Kubernetes node, whose pods " +
    "lose their interfaces.",
  ],
});
