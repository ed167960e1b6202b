import * as z from "zod";
import type { HostInterface, HostInterfaceRequest } from "../../model/mod.ts";
import { MAX_OPEN_PORT_RANGES } from "../mod.ts";
import { port, protocol } from "./endpoint.ts";
import { addressText, endpointName, id, listOf, networkName, wholeNumber } from "./parts.ts";
import { modelShape, named, shape } from "./shape.ts";

export const openPorts = named(
  "OpenPorts",
  modelShape("OpenPorts", { protocol, first: port, last: port }).refine(
    ({ first, last }) => first <= last,
    { path: ["last"], error: "The last port of a range must not be lower than the first" },
  ),
);

export const hostInterfaceRequest: z.ZodType<HostInterfaceRequest> = named(
  "HostInterfaceRequest",
  modelShape("HostInterfaceRequest", {
    name: endpointName.optional(),
    ip: addressText.optional(),
    openPorts: listOf(openPorts, 0, MAX_OPEN_PORT_RANGES).optional(),
    hasPods: z.literal(true).optional(),
    force: z.boolean().optional(),
  }),
);

export const hostInterface: z.ZodType<HostInterface> = named(
  "HostInterface",
  modelShape("HostInterface", {
    endpointId: id,
    networkId: id,
    networkName,
    name: endpointName.nullable(),
    interface: z.string(),
    ip: addressText,
    ip6: addressText.exactOptional(),
    prefixLength: wholeNumber,
    openPorts: z.array(openPorts),
    hasPods: z.boolean(),
    isUp: z.boolean(),
    nameServer: addressText,
    names: z.string(),
  }),
);

export const hostInterfaces = shape({
  items: [z.array(hostInterface), "The host's interfaces, ordered by network name."],
});
