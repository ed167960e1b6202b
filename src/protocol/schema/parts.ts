// Import the namespace, not its export `z`, which would add error texts in fifty languages to the program.
import * as z from "zod";
import { type Id, isObject, type JsonObject, oneLine } from "../../base/mod.ts";
import type { Labels, LabelsPatch, Timestamp } from "../../model/mod.ts";
import { DURATIONS_MS } from "../mod.ts";
import { shape } from "./shape.ts";

/** Maximum value of a length, a revision or a time. */
const MAX_INTEGER = Number.MAX_SAFE_INTEGER;

/** Text of `min` … `max` characters. It becomes one line, so that a member cannot forge a row of a table or a log. */
export function lineOfText(min: number, max: number): z.ZodType<string> {
  return z.string().min(min).max(max).overwrite(oneLine);
}

/** Maximum length of a list in which all faults are looked for. */
const SHORT_LIST = 16;

/**
 * A list of `min` … `max` items. A long one is read only up to its first fault: half a million faults fit into one
 * body, and to describe them would hold the leader's thread for seconds.
 *
 * @param tooLong the error for too many items, if people can meet that limit
 */
export function listOf<Item>(
  item: z.ZodType<Item>,
  min: number,
  max: number,
  tooLong?: string,
): z.ZodType<Item[]> {
  return z.preprocess(
    (list) => Array.isArray(list) ? upToFault(list, item, max) : list,
    z.array(item).min(min).max(max, tooLong),
  );
}

function upToFault<Given>(list: Given[], item: z.ZodType, max: number): Given[] {
  if (list.length <= SHORT_LIST) return list;
  const fault = list.findIndex((one, at) => at === max || !item.safeParse(one).success);
  return fault < 0 ? list : list.slice(0, fault + 1);
}

/** An object with at most `max` members. A large one is read only up to its first fault, as in {@linkcode listOf}. */
export function recordOf<Value>(
  key: z.ZodType<string>,
  value: z.ZodType<Value>,
  limit: { readonly max: number; readonly error: string },
): z.ZodType<Readonly<Record<string, Value>>> {
  const { max, error } = limit;
  const member = z.tuple([key, value]);
  return z.preprocess(
    (all) => isObject(all) ? Object.fromEntries(upToFault(Object.entries(all), member, max)) : all,
    z.record(key, value).refine((all) => Object.keys(all).length <= max, { error }),
  );
}

/** No body, or no query. */
export const nothing: z.ZodType<undefined> = z.undefined();

/** A query that has no parameters. */
export const noQuery: z.ZodType<Readonly<Record<string, never>>> = z.strictObject({});

/** An object's id. */
export const id: z.ZodType<Id> = z.string().regex(/^[a-z2-7]{26}$/, {
  error: "An ID must be 26 characters from a-z and 2-7",
});

/**
 * A new object's name, with the same rule as `isName`. The look-ahead refuses names that look like an id,
 * because paths accept both.
 */
export const name: z.ZodType<string> = z.string().regex(
  /^(?![a-z2-7]{26}$)[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/,
  {
    error:
      "A name must be 1 to 63 characters from a-z, 0-9 and hyphens, must not start or end with " +
      "a hyphen, and must not look like an ID (26 characters from a-z and 2-7)",
  },
);

/** Name of an endpoint, with the same rule as `isEndpointName`. */
export const endpointName: z.ZodType<string> = z.string().regex(
  /^(?![a-z2-7]{26}$)[a-z0-9]([a-z0-9_-]{0,61}[a-z0-9])?$/,
  {
    error: "A name must be 1 to 63 characters from a-z, 0-9, hyphens and underscores, must start " +
      "and end with a letter or digit, and must not look like an ID (26 characters from a-z and 2-7)",
  },
);

/** Name of a network. It may have underscores, as `mail_default` of Compose has. */
export const networkName: z.ZodType<string> = endpointName;

/** Alias of an endpoint, with the same rule as `isAlias`. */
export const alias: z.ZodType<string> = z.string().regex(
  /^(?![a-z2-7]{26}$)(?!.{254})[a-z0-9]([a-z0-9_-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9_-]{0,61}[a-z0-9])?)*$/,
  {
    error: "A name must be 1 to 63 characters from a-z, 0-9, hyphens and underscores, must start " +
      "and end with a letter or digit, and must not look like an ID (26 characters from a-z " +
      "and 2-7). An alias can join names with dots, up to 253 characters",
  },
);

/** Identifies a workload on its host, with the same rule as `isWorkloadId`. */
export const workloadId: z.ZodType<string> = z.string().regex(/^[\w.-]{1,128}$/, {
  error: "A workload ID must be 1 to 128 letters, digits, dots, hyphens and underscores",
});

/** Id or name of an existing object. */
export const reference: z.ZodType<string> = lineOfText(1, 253);

/** An address, prefix or MAC address. The state parses it, and reports what is wrong with it. */
export const addressText: z.ZodType<string> = lineOfText(1, 64);

export const role: z.ZodType<"manager" | "worker"> = z.enum(["manager", "worker"]);

export const wholeNumber: z.ZodType<number> = z.int().min(0).max(MAX_INTEGER);

/** A duration in milliseconds. */
export function duration(kind: keyof typeof DURATIONS_MS): z.ZodType<number> {
  const [min, max] = DURATIONS_MS[kind];
  return z.int().min(min).max(max);
}

export const timestamp: z.ZodType<Timestamp> = z.iso.datetime({ precision: 3 });

/** Formats milliseconds since 1970 as a {@linkcode timestamp}. */
export function formatTime(timeMs: number): Timestamp {
  return new Date(timeMs).toISOString();
}

/** Bytes, base64url without padding. */
export function bytesText(maxCharacters: number): z.ZodType<string> {
  return z.string().max(maxCharacters).regex(/^[A-Za-z0-9_-]+$/, {
    error: "Bytes must be encoded as base64url without padding",
  });
}

const labelKey = z.string().min(1).max(256);
const labelValue = z.string().max(256);
const MAX_LABELS = 64;

function fewKeys(labels: object): boolean {
  return Object.keys(labels).length <= MAX_LABELS;
}

const tooMany = { error: `At most ${MAX_LABELS} labels are allowed` };

export const labels: z.ZodType<Labels> = z.record(labelKey, labelValue).refine(fewKeys, tooMany);

/** Labels from a host that is no member yet. */
export const joinLabels: z.ZodType<Labels> = recordOf(lineOfText(1, 256), lineOfText(0, 256), {
  max: MAX_LABELS,
  ...tooMany,
});

export const labelsPatch: z.ZodType<LabelsPatch> = z.record(labelKey, labelValue.nullable())
  .refine(fewKeys, tooMany).nullable();

/** A number in a query: digits, without a leading zero. */
export function inQuery(number: z.ZodType<number>): z.ZodType<number> {
  return z.preprocess(
    (text) => typeof text === "string" && /^(0|[1-9][0-9]{0,14})$/.test(text) ? Number(text) : text,
    number,
  );
}

/** Maximum number of items that a client asks for. */
export const listLimit = z.int({ error: "The limit must be a whole number from 1 to 1000" }).min(1)
  .max(
    1000,
  );

/** `?limit` and `?after` of a list. */
export const pageFields = {
  limit: [inQuery(listLimit.default(100)), "Maximum number of items in the response."],
  after: [id.optional(), "Return only items with a higher ID. Use `next` from the previous page."],
} as const;

export const pageQuery = shape(pageFields);

/** One page of a list, ordered by id. */
export function pageOf<Item>(item: z.ZodType<Item>) {
  return shape({
    items: [z.array(item), "At most `?limit` items, ordered by ID."],
    next: [id.nullable(), "Value of `?after` for the next page; null when this is the last one."],
  });
}
export type Page<Item> = z.output<ReturnType<typeof pageOf<Item>>>;

/** Fields that most objects have. */
export const common = {
  id: [id, "Never changes."],
  createdAt: [timestamp, "Creation time, according to the leader's clock."],
  revision: [wholeNumber, "Revision at which the object last changed. Also used as its `ETag`."],
} as const;

/** Any JSON object. */
export const jsonObject: z.ZodType<JsonObject> = z.record(z.string(), z.any());
