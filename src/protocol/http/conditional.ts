import { ApiProblem } from "./problem.ts";

/** What `If-Match` may be: `*`, or one strong tag with a revision. */
export const IF_MATCH = /^(\*|"(0|[1-9][0-9]{0,14})")$/;

/** An object's revision as an entity tag (RFC 9110 section 8.8.3). */
export function formatEtag(revision: number): string {
  return `"${revision}"`;
}

/**
 * The revision that `If-Match` demands; null when it is absent, or `*`. With `*` the object only has to exist,
 * which every write checks anyway.
 *
 * @throws {ApiProblem} 400 when it is neither `*` nor one strong tag with a revision
 */
export function parseIfMatch(headers: Headers): number | null {
  const text = headers.get("if-match");
  if (text === null || text === "*") return null;
  const match = IF_MATCH.exec(text);
  if (match === null) {
    throw new ApiProblem(
      "invalid-parameter",
      'If-Match must be * or a single quoted revision from an ETag, such as "42"',
      { in: "header", field: "If-Match" },
    );
  }
  return Number(match[2]);
}
