import * as z from "zod";
import type { Fault } from "../../model/mod.ts";
import { FAULT_LIMITS } from "../mod.ts";
import { lineOfText, listOf, recordOf } from "./parts.ts";
import { modelShape, named } from "./shape.ts";

/** Any word, not a list of the known ones: a newer host has more. */
const word = z.string().regex(/^[a-z][a-zA-Z0-9-]{0,39}$/, {
  error: "Must be at most 40 letters, digits and hyphens",
});
const text = lineOfText(0, FAULT_LIMITS.characters);

const fewArguments = recordOf(word, text, {
  max: FAULT_LIMITS.arguments,
  error: `A fault can have at most ${FAULT_LIMITS.arguments} arguments`,
});

/** The faults in a host's report. */
export const faultsInReport: z.ZodType<readonly Fault[]> = listOf(
  modelShape("Fault", { code: word, subject: text.nullable(), arguments: fewArguments }),
  0,
  FAULT_LIMITS.faults,
);

/** The faults of a host in an answer. */
export const hostFaults: z.ZodType<readonly Fault[]> = z.array(named(
  "Fault",
  modelShape("Fault", {
    code: z.string(),
    subject: z.string().nullable(),
    arguments: z.record(z.string(), z.string()),
  }),
));
