/** Shapes of `agent node logs`. */
import * as z from "zod";
import type { LogReport, NodeLog } from "../../../model/mod.ts";
import { LOG_LIMITS } from "../../mod.ts";
import { id, lineOfText, listOf } from "../parts.ts";
import { modelShape, shape } from "../shape.ts";

const line = lineOfText(0, LOG_LIMITS.lineLength);

export const logRequest = shape({
  tail: [
    z.int().min(1).max(LOG_LIMITS.lines).default(LOG_LIMITS.defaultLines),
    "Number of lines to return, from the end of the log.",
  ],
});

export const nodeLog: z.ZodType<NodeLog> = modelShape("NodeLog", {
  lines: z.array(z.string()),
  truncated: z.boolean(),
});

export const logReport: z.ZodType<LogReport> = modelShape("LogReport", {
  v: z.literal(1),
  orderId: id,
  lines: listOf(line, 0, LOG_LIMITS.lines),
  truncated: z.boolean(),
  problem: line.optional(),
});
