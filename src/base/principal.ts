import type { Id } from "./id.ts";

/** The role that a certificate gives its holder. */
export type Role = "manager" | "worker" | "operator";

/** The rights of an operator: a `viewer` only reads. */
export type OperatorRole = "viewer" | "operator";

/**
 * The caller of a request. It is a fact about the connection, never taken from a header:
 *
 * - `anonymous`: an unknown caller;
 * - `node`: a member, with the role that certificate and state both give it. Calls of the local root on that
 *   host come over the node's own connection, so they count as the node's;
 * - `operator`: a person or program whose key is on record, with the role that the state gives it;
 * - `recovering`: a member whose key is on record, but whose certificate no longer counts: it may
 *   ask for a new certificate and nothing else.
 */
export type Principal =
  | { readonly kind: "anonymous" }
  | { readonly kind: "node"; readonly id: Id; readonly role: "manager" | "worker" }
  | {
    readonly kind: "operator";
    readonly id: Id;
    readonly role: OperatorRole;
    /** The state limits it to some networks. If its record disappears during a request, it has no rights at all. */
    readonly isLimited?: true;
  }
  | { readonly kind: "recovering"; readonly id: Id };

/** Precedes the role in the text form of a limited operator: `limited-operator:<id>`. */
export const LIMITED_PREFIX = "limited-";

/** `anonymous`, or the role and the ID, such as `worker:<id>`, `limited-viewer:<id>` or `recovering:<id>`. */
export function formatPrincipal(principal: Principal): string {
  switch (principal.kind) {
    case "anonymous":
      return "anonymous";
    case "node":
      return `${principal.role}:${principal.id}`;
    case "operator":
      return `${principal.isLimited ? LIMITED_PREFIX : ""}${principal.role}:${principal.id}`;
    default:
      return `${principal.kind}:${principal.id}`;
  }
}
