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
    title: [z.string(), "Short summary of the problem. It is always the same for a given `code`."],
    status: [z.int(), "The HTTP status code."],
    detail: [
      z.string(),
      "Human-readable explanation of the problem: the affected object, the cause and the next step.",
    ],
    code: [code, "Machine-readable error code."],
    field: [
      z.string().optional(),
      "JSON pointer (RFC 6901) to the invalid value; for a parameter or header, its name.",
    ],
    in: [
      z.enum(["path", "query", "header"]).optional(),
      "The part of the request that contains the field. Omitted if the field is in the body.",
    ],
    details: [jsonObject.optional(), "Additional machine-readable data."],
  }),
);
export type ProblemDocument = z.output<typeof problemDocument>;
