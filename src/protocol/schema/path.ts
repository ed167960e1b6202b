import * as z from "zod";
import type { CheckedPath, Line, NamedPath, PeerPath } from "../../model/mod.ts";
import { addressText, id, wholeNumber } from "./parts.ts";
import { modelShape, named, shape } from "./shape.ts";

const pathFields = {
  way: z.enum(["direct", "relayed", "none"]),
  relayId: id.nullable(),
  roundTripMs: z.number().min(0).max(60_000).nullable(),
  isByTcp: z.boolean().exactOptional(),
};

/** The path that the frames of a check took. */
export const checkedPath: z.ZodType<CheckedPath> = modelShape("PeerPath", pathFields);

/** How a host sends to a host of a different site. */
export const peerPath: z.ZodType<PeerPath> = modelShape("PeerPath", {
  nodeId: id,
  ...pathFields,
  isIdle: z.boolean(),
});

/** The same in a host's status. */
export const namedPath: z.ZodType<NamedPath> = modelShape("PeerPath", {
  nodeId: id,
  hostname: [z.string(), "The peer's name."],
  site: [z.string(), "The peer's site."],
  ...pathFields,
  relayHostname: [
    z.string().nullable(),
    "Name of the relay, or null if the path is not `relayed`.",
  ],
  isIdle: z.boolean(),
});

/** A host's line to other sites. */
export const line: z.ZodType<Line> = named(
  "Line",
  modelShape("Line", {
    condition: z.enum(["ok", "lossy", "congested"]),
    lossRatio: z.number().min(0).max(1).nullable(),
    roundTripMs: z.number().min(0).max(60_000),
    publicAddress: addressText.nullable(),
    path: z.enum(["direct", "relayed", "tcp"]),
  }),
);

/** The paths between sites, as the hosts have reported them. */
export const pathsView = named(
  "Paths",
  shape({
    items: [
      z.array(modelShape("PeerPath", {
        from: [id, "The sending host."],
        to: [id, "The receiving host, in another site."],
        ...pathFields,
        isIdle: z.boolean(),
      })),
      "One entry per direction, at most 1,000, in this order: no path, TCP, relayed, " +
      "direct, idle.",
    ],
    total: [wholeNumber, "Total number of directions, excluding those of unreachable hosts."],
  }),
);
export type PathsView = z.output<typeof pathsView>;
