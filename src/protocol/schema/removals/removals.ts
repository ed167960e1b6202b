import * as z from "zod";
import type { RejoinCheck, RejoinOutlook, RemovalReply } from "../../../model/mod.ts";
import { joinTerms } from "../node.ts";
import { id } from "../parts.ts";
import { modelShape, named, shape } from "../shape.ts";

export const removalReply: z.ZodType<RemovalReply> = named(
  "RemovalReply",
  modelShape("RemovalReply", {
    v: z.literal(1),
    isMember: z.boolean(),
    isEvicted: z.boolean(),
    isUnlisted: z.literal(true).optional(),
  }),
);

export const rejoinCheck: z.ZodType<RejoinCheck> = named(
  "RejoinCheck",
  modelShape("JoinRequest", joinTerms),
);

export const rejoinOutlook: z.ZodType<RejoinOutlook> = named(
  "RejoinOutlook",
  modelShape("RejoinOutlook", { v: z.literal(1), needsApproval: z.boolean() }),
);

const unlistedHost = modelShape("UnlistedHost", {
  nodeId: id,
  hostname: z.string().optional(),
  address: z.string(),
});

export const unlistedHostsView = named(
  "UnlistedHosts",
  shape({ items: [z.array(unlistedHost), "The hosts that have called in the last two minutes."] }),
);
