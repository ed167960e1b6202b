import * as z from "zod";
import { jsonObject } from "../schema/parts.ts";
import { named, shape } from "../schema/shape.ts";
import { type ProblemCode, PROBLEMS } from "./problem.ts";

const code = z.enum(Object.keys(PROBLEMS) as ProblemCode[]);

/** An RFC 9457 problem document. */
export const problemDocument = named(
  "Problem",
  shape({
    type: [z.string(), "`urn:agent:problem:<code>`."],
    title: [z.string(), "What `code` means; always the same text for a code."],
    status: [z.int(), "The HTTP status code."],
    detail: [z.string(), "What happened, to which object, why, and what to do next."],
    code: [code, "Machine-readable error code."],
    field: [
      z.string().optional(),
      "JSON pointer (RFC 6901) to the invalid value; for a parameter or header, its name.",
    ],
    in: [
      z.enum(["path", "query", "header"]).optional(),
      "Where the field is; absent for the body.",
    ],
    details: [jsonObject.optional(), "Additional machine-readable data."],
  }),
);
export type ProblemDocument = z.output<typeof problemDocument>;
