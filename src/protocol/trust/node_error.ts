/**
 * Why a host cannot work as a node:
 *
 * - `not-a-member`: it has not joined;
 * - `damaged`: its files on disk cannot be read;
 * - `unavailable`: no manager can be reached, or none leads, or the agent is stopping;
 * - `copied`: a different machine has the same identity, so one of the two is a copy;
 * - `superseded`: a manager belongs to a different incarnation of the cluster than this node;
 * - `unlisted`: so does the leader, and it has no record of this node.
 */
export type NodeErrorCode =
  | "not-a-member"
  | "damaged"
  | "unavailable"
  | "copied"
  | "superseded"
  | "unlisted";

/** A node cannot do what it should. */
export class NodeError extends Error {
  /** `NodeError`. */
  override name = "NodeError";
  /** For programs. */
  readonly code: NodeErrorCode;

  /** Makes an error with a sentence for a person. */
  constructor(code: NodeErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** Why a host could not join a cluster. */
export type JoinErrorCode =
  | "bad-token"
  | "no-answer"
  | "wrong-pin"
  | "not-a-manager"
  | "not-verified"
  | "clock"
  | "refused"
  | "port-busy"
  | "not-our-address";

/** A host could not join a cluster; nothing is left behind. */
export class JoinError extends Error {
  /** `JoinError`. */
  override name = "JoinError";
  /** For programs. */
  readonly code: JoinErrorCode;

  /** Makes an error with a sentence for a person. */
  constructor(code: JoinErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
