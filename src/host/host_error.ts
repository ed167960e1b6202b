import type { JsonObject } from "../base/mod.ts";

/**
 * A request on the host's unix socket has failed. `code` is one of the API's problem codes; when the leader
 * has refused, it is the leader's code.
 */
export class HostError extends Error {
  /** `HostError`. */
  override name = "HostError";
  /** For programs. */
  readonly code: string;
  /** Which field of the request is at fault, as a JSON pointer. */
  readonly field?: string;
  /** Further details for programs. */
  readonly details?: JsonObject;

  /** Makes an error with a sentence for a person. */
  constructor(
    code: string,
    message: string,
    more: {
      readonly field?: string;
      readonly details?: JsonObject;
      readonly cause?: unknown;
    } = {},
  ) {
    super(message, { cause: more.cause });
    this.code = code;
    if (more.field !== undefined) this.field = more.field;
    if (more.details !== undefined) this.details = more.details;
  }
}
