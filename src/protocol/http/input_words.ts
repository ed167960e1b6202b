import type * as z from "zod";
import { plainDuration, quote } from "../../base/mod.ts";

/** The message of an issue for which the schema has no words of its own. */
const UNWORDED = "\0";

/** Options of a parse whose issues {@linkcode sentenceOf} can read. */
export const FOR_WORDS: z.core.ParseContext<z.core.$ZodIssue> = {
  reportInput: true,
  error: () => UNWORDED,
};

const KINDS: Readonly<Record<string, string>> = {
  string: "text",
  number: "a number",
  int: "a whole number",
  boolean: "true or false",
  array: "a list",
  object: "an object",
  record: "an object",
  null: "null",
};

/** What is wrong with the value at `path`, in our words. It never repeats the value, which may be a secret. */
export function sentenceOf(issue: z.core.$ZodIssue, path: readonly PropertyKey[]): string {
  if (issue.code === "invalid_key") {
    const rule = issue.issues[0] ?? issue;
    return `A key of ${subjectOf(path.slice(0, -1))} ${predicateOf(rule, "")}`;
  }
  const subject = subjectOf(path);
  if (issue.code !== "custom" && issue.input === undefined) return `${subject} is missing`;
  if (issue.message !== UNWORDED) return `${subject}: ${issue.message}`;
  return `${subject} ${predicateOf(issue, String(path.at(-1)))}`;
}

function subjectOf(path: readonly PropertyKey[]): string {
  const [last, above] = [path.at(-1), path.at(-2)];
  if (last === undefined) return "The body";
  if (typeof last !== "number" || above === undefined) return quote(String(last));
  return `Item ${last + 1} of ${quote(String(above))}`;
}

function predicateOf(issue: z.core.$ZodIssue, field: string): string {
  if (issue.code === "too_big") return limitOf("at most", issue.maximum, issue.origin, field);
  if (issue.code === "too_small") return limitOf("at least", issue.minimum, issue.origin, field);
  const forms = formsOf(issue);
  return forms.length === 0 ? "is not valid" : `must be ${forms.join(" or ")}`;
}

/** What would have been accepted. */
function formsOf(issue: z.core.$ZodIssue): string[] {
  if (issue.code === "invalid_value") return issue.values.map((value) => JSON.stringify(value));
  if (issue.code === "invalid_union") return issue.errors.flat().flatMap(formsOf);
  const kind = issue.code === "invalid_type" ? KINDS[issue.expected] : undefined;
  return kind === undefined ? [] : [kind];
}

function limitOf(side: string, limit: number | bigint, origin: string, field: string): string {
  const unit = { string: "character", array: "item" }[origin];
  if (unit !== undefined) return `must have ${side} ${limit} ${unit}${limit === 1 ? "" : "s"}`;
  // Units come last in the names of fields.
  const isDuration = field.endsWith("Ms") && limit > 0 && limit < Number.MAX_SAFE_INTEGER;
  return `must be ${side} ${isDuration ? `${plainDuration(Number(limit))} (${limit} ms)` : limit}`;
}
