/** Shapes of the question what hosts would lose with a prefix. */
import * as z from "zod";
import { Cidr } from "../../base/mod.ts";
import type { ClosingPrefix, SurveyReport } from "../../model/mod.ts";
import { CLOSING_ROLES, MAX_PREFIX_USES } from "../mod.ts";
import { id, listOf } from "./parts.ts";
import { modelShape, shape } from "./shape.ts";

const prefix = z.string().max(18).refine((text) => {
  try {
    return Cidr.parse(text).family === 4;
  } catch {
    return false;
  }
}, { error: "This is not an IPv4 prefix" });

export const surveyReport: z.ZodType<SurveyReport> = modelShape("SurveyReport", {
  v: z.literal(1),
  orderId: id,
  uses: listOf(
    modelShape("PrefixUse", {
      index: z.int().min(0),
      kind: z.enum(["route", "name-server", "connection", "own-address", "foreign-address"]),
      prefix,
      interfaceName: z.string().regex(/^\P{Cc}{1,15}$/u).optional(),
    }),
    0,
    MAX_PREFIX_USES,
  ),
});

const closingPrefix: z.ZodType<ClosingPrefix> = shape({
  prefix: [prefix, "IPv4."],
  role: [
    z.enum(CLOSING_ROLES).exclude(["source"]),
    "How the node uses the prefix. `own-lan` means a route via the node's own interface.",
  ],
});

export const closingPrefixes = shape({
  items: [z.array(closingPrefix), "The network's routes, and its ranges if it is a pod network."],
});

export const closingQuery = shape({
  force: [
    z.enum(["true", "false"]).optional(),
    "If true, continue even if hosts would lose access to addresses that they use.",
  ],
});

export const closingSubject = shape({
  network: [
    z.string().max(256).optional(),
    "Network ID or name. If omitted, the response is empty.",
  ],
});
