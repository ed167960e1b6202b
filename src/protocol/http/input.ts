import type * as z from "zod";
import {
  type Bytes,
  concatBytes,
  decodeUtf8,
  type Json,
  messageOf,
  quote,
} from "../../base/mod.ts";
import { FOR_WORDS, sentenceOf } from "./input_words.ts";
import { ApiProblem, type ProblemOptions } from "./problem.ts";

/** Maximum length of a body, unless the route has its own limit. */
export const MAX_BODY_BYTES = 64 * 1024;
/** Maximum length of a body that has all rules or DNS records of a network, or a part of a program. */
export const MAX_RULES_BODY_BYTES = 1024 * 1024;
/** Maximum number of faults of a body that the answer lists. */
const MAX_NAMED_FAULTS = 16;

/** The limit of a client's body, for those who read it without knowing its route. */
export function bodyLimitBytesAt(path: string): number {
  return /^\/v1\/(networks\/[^/]+(\/(rules|spec))?|programs\/[^/]+)$/.test(path)
    ? MAX_RULES_BODY_BYTES
    : MAX_BODY_BYTES;
}

/** Whether HTTP itself ends the body within `limitBytes` (RFC 9112 section 6.3). */
export function isBounded({ headers }: Request, limitBytes: number): boolean {
  return Number(headers.get("content-length") ?? Infinity) <= limitBytes &&
    !headers.has("transfer-encoding");
}

/**
 * Reads a body of at most `limitBytes`.
 *
 * @throws {ApiProblem} 413 as soon as the body exceeds the limit
 */
export async function readBody(request: Request, limitBytes: number): Promise<Bytes> {
  const declared = request.headers.get("content-length");
  if (declared !== null && Number(declared) > limitBytes) throw tooLarge(limitBytes);
  // To read a stream costs more than the rest of a small request.
  if (isBounded(request, limitBytes)) return new Uint8Array(await request.arrayBuffer());
  if (request.body === null) return new Uint8Array();
  const pieces: Uint8Array[] = [];
  let length = 0;
  for await (const piece of request.body) {
    length += piece.length;
    // Leaving the loop cancels the rest of the upload.
    if (length > limitBytes) throw tooLarge(limitBytes);
    pieces.push(piece);
  }
  return concatBytes(...pieces);
}

/**
 * Reads a body that must be JSON.
 *
 * @throws {ApiProblem} 415, 413 or 400
 */
export async function readJson(request: Request, limitBytes: number): Promise<Json> {
  const accepted = request.method === "PATCH"
    ? ["application/json", "application/merge-patch+json"]
    : ["application/json"];
  const mediaType = request.headers.get("content-type")?.split(";")[0]?.trim().toLowerCase();
  if (mediaType === undefined || !accepted.includes(mediaType)) {
    throw new ApiProblem(
      "unsupported-media-type",
      `The body is ${mediaType ?? "of no declared type"}. Send ${accepted.join(" or ")}`,
      {
        in: "header",
        field: "Content-Type",
        headers: request.method === "PATCH"
          ? { "accept-patch": accepted.join(", ") }
          : { "accept": accepted.join(", ") },
      },
    );
  }
  const bytes = await readBody(request, limitBytes);
  let text: string;
  try {
    text = decodeUtf8(bytes);
  } catch {
    throw new ApiProblem("malformed-json", "The body is not UTF-8");
  }
  try {
    const json: Json = JSON.parse(text, PROTO.test(text) ? refuseProto : undefined);
    return json;
  } catch (error) {
    if (error instanceof ApiProblem) throw error;
    // The engine's message has the position. It quotes only a few characters, and is never logged.
    const reason = messageOf(error);
    throw new ApiProblem("malformed-json", `The body is not JSON: ${reason}`);
  }
}

/** Matches the name itself, and any escape that could spell it. */
const PROTO = /__proto__|\\u/;

/** Some code silently drops a member with this name, and the request would seem to succeed. */
function refuseProto(key: string, value: Json): Json {
  if (key !== "__proto__") return value;
  throw new ApiProblem("invalid-value", '"__proto__" is not allowed as a field name');
}

/**
 * Validates a body.
 *
 * @throws {ApiProblem} 422, naming each field that is at fault
 */
export function checkBody<T>(schema: z.ZodType<T>, json: Json | undefined): T {
  const result = schema.safeParse(json, FOR_WORDS);
  if (result.success) return result.data;
  const faults = result.error.issues.flatMap((issue) => faultsOf(issue, []));
  const [first] = faults;
  const detail = first === undefined ? "The body is not valid" : first.message;
  throw new ApiProblem("invalid-value", detail, {
    field: first?.field,
    details: faults.length < 2 ? undefined : { faults: faults.slice(0, MAX_NAMED_FAULTS) },
  });
}

/**
 * Validates the query.
 *
 * @throws {ApiProblem} 400, naming the parameter
 */
export function checkQuery<T>(schema: z.ZodType<T>, query: URLSearchParams): T {
  const values = new Map<string, string>();
  for (const [name, value] of query) {
    if (values.has(name)) {
      throw badParameter(`The parameter ${quote(name)} is given twice`, name);
    }
    values.set(name, value);
  }
  const result = schema.safeParse(Object.fromEntries(values), FOR_WORDS);
  if (result.success) return result.data;
  const [fault] = result.error.issues.flatMap((issue) => faultsOf(issue, []));
  throw badParameter(fault?.message ?? "The query is not valid", fault?.field.slice(1) ?? "");
}

interface Fault {
  readonly field: string;
  readonly message: string;
  /** Depth of the fault in the body. Of a union, the branch with the deepest fault is reported. */
  readonly depth: number;
}

type NamedFault = Omit<Fault, "depth">;

function faultsOf(issue: z.core.$ZodIssue, above: readonly PropertyKey[]): NamedFault[] {
  return deepFaultsOf(issue, above).map(({ field, message }) => ({ field, message }));
}

function deepFaultsOf(issue: z.core.$ZodIssue, above: readonly PropertyKey[]): Fault[] {
  const path = [...above, ...issue.path];
  if (issue.code === "unrecognized_keys") {
    return issue.keys.map((key) => ({
      field: pointer([...path, key]),
      message: `The field ${quote(key)} is not known`,
      depth: path.length + 1,
    }));
  }
  if (issue.code === "invalid_union") {
    const branches = issue.errors.map((issues) => issues.flatMap((one) => deepFaultsOf(one, path)));
    const depthOf = (faults: readonly Fault[]) => Math.max(0, ...faults.map(({ depth }) => depth));
    const furthest = branches.reduce<Fault[]>(
      (best, branch) => depthOf(branch) > depthOf(best) ? branch : best,
      [],
    );
    if (depthOf(furthest) > path.length) return furthest;
  }
  return [{ field: pointer(path), message: sentenceOf(issue, path), depth: path.length }];
}

/** JSON pointer, RFC 6901. */
function pointer(path: readonly PropertyKey[]): string {
  return path.map((part) =>
    `/${String(part).slice(0, 80).replaceAll("~", "~0").replaceAll("/", "~1")}`
  ).join("");
}

function badParameter(message: string, name: string): ApiProblem {
  const options: ProblemOptions = { in: "query", field: name };
  return new ApiProblem("invalid-parameter", message, options);
}

function tooLarge(limitBytes: number): ApiProblem {
  return new ApiProblem("body-too-large", `The request body exceeds ${limitBytes} bytes`, {
    details: { limitBytes },
    // Do not read the rest of the body.
    headers: { "connection": "close" },
  });
}
