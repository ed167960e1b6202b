/** Any JSON value. */
export type Json = null | boolean | number | string | readonly Json[] | JsonObject;

/** A JSON object. */
export interface JsonObject {
  /** A member; `undefined` means the same as absent. */
  readonly [key: string]: Json | undefined;
}

/** Whether the value is a JSON object. */
export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/**
 * The one JSON text of a value: keys sorted by code unit, no white space, `undefined` left out as
 * JSON does. Digests and body hashes are taken over this text, so that two replicas agree.
 */
export function canonicalJson(value: Json | undefined): string {
  // A replacer that sorts would take twice the time.
  return JSON.stringify(sorted(value));
}

function sorted(value: Json | undefined): Json | undefined {
  if (value === null || typeof value !== "object") return value;
  if (isList(value)) return value.map((part) => sorted(part) ?? null);
  const result: Record<string, Json | undefined> = {};
  for (const key of Object.keys(value).sort()) {
    const part = sorted(value[key]);
    if (key !== "__proto__") result[key] = part;
    // Assigning `__proto__` would set the prototype, not a member.
    else Object.defineProperty(result, key, { value: part, enumerable: true });
  }
  return result;
}

function isList(value: readonly Json[] | JsonObject): value is readonly Json[] {
  return Array.isArray(value);
}

/** Whether two values of JSON are equal. It is several times as fast as `isDeepStrictEqual`, or as comparing texts. */
export function isSameJson(one: unknown, other: unknown): boolean {
  if (one === other) return true;
  if (Array.isArray(one) && Array.isArray(other)) {
    return one.length === other.length && one.every((part, at) => isSameJson(part, other[at]));
  }
  if (!isObject(one) || !isObject(other)) return false;
  for (const key in one) if (!isSameJson(one[key], other[key])) return false;
  for (const key in other) if (other[key] !== undefined && one[key] === undefined) return false;
  return true;
}
