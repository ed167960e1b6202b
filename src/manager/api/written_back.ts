import { isObject, isSameJson, quote } from "../../base/mod.ts";
import { ApiProblem } from "../../protocol/http/mod.ts";

/**
 * What a patch asks for. An answer that is written back asks only for what differs from the object. So it needs no right
 * for the rest, and does not confirm the labels that a host has claimed.
 *
 * @param present makes the answer that the object has now; undefined: there is no such object
 * @param fixed the fields of the answer that people may try to change, and no patch can
 * @throws {ApiProblem} 422 when one of those differs
 */
export function askedBy<Patch extends object, Answer extends object>(
  patch: Patch,
  present: () => Answer | undefined,
  fixed: readonly (keyof Answer & string)[],
): Patch {
  const answer = "revision" in patch ? present() : undefined;
  if (answer === undefined) return patch;
  const asked = differing(patch, answer);
  const field = fixed.find((name) => name in asked);
  if (field !== undefined) {
    throw new ApiProblem("invalid-value", `${quote(field)} cannot be changed`, {
      field: `/${field}`,
    });
  }
  return "labels" in asked && "labels" in answer && isObject(asked.labels) &&
      isObject(answer.labels)
    ? { ...asked, labels: differing(asked.labels, answer.labels) }
    : asked;
}

/** All fields of a patch are optional. */
function differing<Patch extends object>(patch: Patch, present: object): Patch {
  const rest = { ...patch };
  for (const name in patch) {
    if (isSameJson(patch[name], Reflect.get(present, name))) delete rest[name];
  }
  return rest;
}
