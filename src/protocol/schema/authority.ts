import * as z from "zod";
import type { AuthorityView, RootRotationRequest } from "./authority_types.ts";
import { id, named, timestamp, wholeNumber } from "./parts.ts";

export const authorityView: z.ZodType<AuthorityView> = named(
  "Authority",
  z.strictObject({
    rootNumber: wholeNumber,
    since: timestamp,
    roots: z.array(z.strictObject({ pin: z.string(), notAfter: timestamp })),
    rotation: z.enum(["none", "due", "under-way"]),
    knownTo: z.array(z.string()),
    nodes: wholeNumber,
    pending: z.array(z.strictObject({
      id,
      hostname: z.string(),
      alive: z.boolean(),
      reason: z.enum(["rotation", "given-up", "asked"]),
    })),
  }),
);

const pem = z.string().min(1).max(16384);

export const rootRotationRequest: z.ZodType<RootRotationRequest> = named(
  "RootRotationRequest",
  z.strictObject({ external: z.strictObject({ certificate: pem, key: pem }).optional() }),
);

export const rootRotationBegun = z.strictObject({ rootNumber: wholeNumber });

/** Id or hostname. */
const node = z.string().min(1).max(253);

export const renewalRequest = z.strictObject({ node: node.optional() });

export const renewalAsked = z.strictObject({ nodes: wholeNumber });

export const giveUpRequest = z.strictObject({ node });

/** `?rotate=false`: the root stays although a manager departs. */
export const departureQuery = z.strictObject({ rotate: z.enum(["true", "false"]).optional() });
