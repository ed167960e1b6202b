import * as z from "zod";
import { MAX_ALIASES } from "../../base/mod.ts";
import type { PublishedPort, PublishRequest } from "../../model/mod.ts";
import {
  addressText,
  endpointName,
  id,
  listOf,
  named,
  reference,
  timestamp,
  wholeNumber,
} from "./parts.ts";
import type {
  EndpointPatch,
  EndpointRequest,
  EndpointsReply,
  EndpointsRequest,
  EndpointView,
} from "./types.ts";

/** Maximum number of endpoints in a request, and of an attachment. */
export const MAX_ENDPOINTS = 16;

const mode = z.enum(["host", "ingress"]);
export const protocol = z.enum(["tcp", "udp"]);
export const port = z.int().min(1).max(65_535);

export const publishRequests: z.ZodType<readonly PublishRequest[]> = listOf(
  named(
    "PublishRequest",
    z.strictObject({
      mode: mode.optional(),
      protocol: protocol.optional(),
      hostAddress: addressText.optional(),
      hostPort: port,
      port,
    }),
  ),
  0,
  32,
);

export const publishedPorts: z.ZodType<readonly PublishedPort[]> = z.array(
  named(
    "PublishedPort",
    z.strictObject({ mode, protocol, hostAddress: addressText.nullable(), hostPort: port, port }),
  ),
);

export const aliases: z.ZodType<readonly string[]> = listOf(endpointName, 0, MAX_ALIASES);

const chosen = {
  node: reference.optional(),
  name: endpointName.optional(),
  aliases: aliases.optional(),
  publish: publishRequests.optional(),
  ip: addressText.optional(),
  mac: addressText.optional(),
};

export const endpointRequest: z.ZodType<EndpointRequest> = named(
  "EndpointRequest",
  z.strictObject(chosen),
);

export const endpointsRequest: z.ZodType<EndpointsRequest> = named(
  "EndpointsRequest",
  z.strictObject({
    endpoints: listOf(
      z.strictObject({ network: reference, id: id.optional(), ...chosen }),
      1,
      MAX_ENDPOINTS,
    ),
  }),
);

export const endpointPatch: z.ZodType<EndpointPatch> = named(
  "EndpointPatch",
  z.strictObject({ name: endpointName.nullish(), aliases: aliases.nullish() }),
);

export const endpointView: z.ZodType<EndpointView> = named(
  "Endpoint",
  z.strictObject({
    id,
    networkId: id,
    nodeId: id,
    name: endpointName.nullable(),
    aliases,
    ports: publishedPorts,
    ip: addressText,
    mac: addressText,
    attachment: z.enum(["attached", "unattached"]),
    createdAt: timestamp,
    revision: wholeNumber,
  }),
);

export const endpointsReply: z.ZodType<EndpointsReply> = z.strictObject({
  endpoints: z.array(endpointView),
});
