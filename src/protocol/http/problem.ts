import type { JsonObject } from "../../base/mod.ts";
import type { Rejection, RejectionCode } from "../../model/mod.ts";
import { Header } from "../mod.ts";
import { jsonResponse } from "./json_response.ts";
import type { ProblemDocument } from "./problem_schema.ts";

/** Reasons of the API for refusing a request; the state has further ones for rejecting a command. */
export type ApiCode =
  | "malformed-json"
  | "invalid-parameter"
  | "unsupported-media-type"
  | "body-too-large"
  | "no-such-path"
  | "method-not-allowed"
  | "not-authenticated"
  | "not-leader"
  | "unavailable"
  | "busy"
  | "internal"
  | "host-exhausted"
  | "token-already-shown"
  | "log-unavailable"
  | "device-host-failed"
  | "not-confirmed"
  | "locked"
  | "unlock-refused"
  | "netns-not-found"
  | "process-not-found"
  | "already-attached"
  | "interface-taken"
  | "kernel-refused";

/** Every `code` that a problem document may have. Programs use the code, never the text. */
export type ProblemCode = RejectionCode | ApiCode;

/**
 * The error with which a port refuses: any error that has a {@linkcode ProblemCode} as its `code`. Its message
 * becomes the `detail`, so it must not contain secrets.
 */
export interface PortError extends Error {
  /** Becomes the answer's `code`, and determines its status. */
  readonly code: ProblemCode;
  /** JSON pointer to the invalid value. */
  readonly field?: string | undefined;
  /** Further data for programs. */
  readonly details?: JsonObject | undefined;
  /** With `not-leader`: the leader's address, if it is known. */
  readonly leaderAddress?: string | null | undefined;
  /** The manager's incarnation, when it refuses a node of a different one. */
  readonly incarnation?: string | undefined;
}

interface ProblemKind {
  readonly status: number;
  readonly title: string;
}

/**
 * Status and title of every code. 409: a conflict that a different request can resolve. 422: the request itself
 * has to change. Tokens get 403, not 401 or 410: the secret is in the body, and the answer asks for no other
 * credentials.
 */
export const PROBLEMS: Readonly<Record<ProblemCode, ProblemKind>> = {
  "cluster-exists": { status: 409, title: "The cluster exists" },
  "no-cluster": { status: 503, title: "There is no cluster yet" },
  // A leader proposes only commands that it knows, so this is a defect of the agent.
  "unknown-command": { status: 500, title: "Unknown command" },
  "invalid-value": { status: 422, title: "A value is not valid" },
  "not-found": { status: 404, title: "Not found" },
  "name-taken": { status: 409, title: "The name is taken" },
  "subnet-taken": { status: 409, title: "The subnet is taken" },
  "subnet-in-use-on-host": { status: 409, title: "The subnet is in use on a host" },
  "address-taken": { status: 409, title: "The address is taken" },
  "address-outside-subnet": { status: 422, title: "The address is outside the subnet" },
  "mac-taken": { status: 409, title: "The MAC address is taken" },
  "port-taken": { status: 409, title: "The port is taken" },
  "pool-exhausted": { status: 409, title: "The address pool is exhausted" },
  "subnet-exhausted": { status: 409, title: "The subnet is exhausted" },
  "routes-exhausted": { status: 409, title: "There are too many routes" },
  "rules-exhausted": { status: 409, title: "There are too many rules" },
  "quota-exceeded": { status: 409, title: "A quota or a limit of size is reached" },
  "indexes-exhausted": { status: 409, title: "The node indexes are exhausted" },
  "vnis-exhausted": { status: 409, title: "The VNIs are exhausted" },
  "in-use": { status: 409, title: "In use" },
  "node-not-allowed": { status: 403, title: "The node is not allowed on the network" },
  "encryption-unavailable": { status: 409, title: "Encryption is not available" },
  "gateway-unavailable": { status: 409, title: "Ports cannot be published on the node" },
  "slots-exhausted": { status: 409, title: "The slots of encrypted networks are exhausted" },
  "not-encrypted": { status: 409, title: "The network is not encrypted" },
  "epoch-conflict": { status: 409, title: "A different epoch has begun" },
  "stale-key": { status: 409, title: "The boot key is not a new one" },
  "token-unknown": { status: 403, title: "The token is not known" },
  "token-expired": { status: 403, title: "The token has expired" },
  "token-used-up": { status: 403, title: "The token is used up" },
  "token-dead": { status: 403, title: "The token is of a replaced root CA" },
  "rotation-conflict": { status: 409, title: "A CA rotation is beginning" },
  "node-exists": { status: 409, title: "The node exists" },
  "last-manager": { status: 409, title: "The last manager cannot be removed" },
  "upgrade-needed": { status: 409, title: "A host has to be upgraded first" },
  "revision-mismatch": { status: 412, title: "The object has changed" },
  "request-expired": { status: 409, title: "The request is too old" },
  "request-reused": { status: 422, title: "The request id was used for a different request" },
  "too-many-requests": { status: 429, title: "Too many requests are remembered" },

  "malformed-json": { status: 400, title: "The body is not JSON" },
  "invalid-parameter": { status: 400, title: "A parameter is not valid" },
  "unsupported-media-type": { status: 415, title: "The media type is not supported" },
  "body-too-large": { status: 413, title: "The body is too large" },
  "no-such-path": { status: 404, title: "No such path" },
  "method-not-allowed": { status: 405, title: "The method is not allowed" },
  "node-copied": { status: 409, title: "A different machine is this node" },
  "not-authenticated": { status: 401, title: "Not authenticated" },
  "not-permitted": { status: 403, title: "Not permitted" },
  "not-leader": { status: 421, title: "A different manager leads" },
  "unavailable": { status: 503, title: "Not available now" },
  "busy": { status: 429, title: "Too many requests at once" },
  "internal": { status: 500, title: "A defect of the agent" },
  "host-exhausted": { status: 507, title: "The host lacks room on a disk, or descriptors" },
  "quorum-at-risk": { status: 409, title: "The remaining managers would have no quorum" },
  "csr-rejected": { status: 422, title: "The certificate signing request was refused" },
  "managers-apart": { status: 422, title: "The managers would not reach each other" },
  "approval-needed": { status: 409, title: "The joining host waits for an operator's approval" },
  "trial-needed": { status: 409, title: "The joining host must first dial the managers" },
  "address-unreachable": { status: 422, title: "The address does not answer" },
  "clock-skewed": { status: 422, title: "The clocks differ" },
  "recovering-too-often": { status: 429, title: "A certificate was issued a moment ago" },
  "token-already-shown": { status: 409, title: "The token was shown already" },
  // Not 503, which would make the caller look for a different leader.
  "log-unavailable": { status: 409, title: "The node's log is unavailable" },
  "device-host-failed": { status: 409, title: "The node cannot host devices" },
  "not-confirmed": { status: 409, title: "The change is stored, but a host has not confirmed it" },
  "locked": { status: 503, title: "The manager is locked" },
  "unlock-refused": { status: 403, title: "The key does not open this disk" },
  "netns-not-found": { status: 422, title: "No such network namespace" },
  "process-not-found": { status: 422, title: "No such process" },
  "already-attached": { status: 409, title: "Attached already" },
  "interface-taken": { status: 409, title: "The interface name is taken" },
  "kernel-refused": { status: 503, title: "The kernel refused" },
};

/** How long a client should wait before it retries, in seconds. */
const RETRY_AFTER_SECONDS: Readonly<Partial<Record<ProblemCode, number>>> = {
  "busy": 1,
  "unavailable": 1,
  "no-cluster": 1,
  "recovering-too-often": 10,
  "too-many-requests": 3600,
};

/** Place of the fault, and further data of an {@linkcode ApiProblem}. */
export interface ProblemOptions {
  readonly field?: string | undefined;
  readonly in?: ProblemDocument["in"];
  readonly details?: JsonObject | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

/** The refusal of a request. */
export class ApiProblem extends Error implements PortError {
  override name = "ApiProblem";
  readonly code: ProblemCode;
  readonly field: string | undefined;
  readonly in: ProblemDocument["in"];
  readonly details: JsonObject | undefined;
  readonly headers: Readonly<Record<string, string>>;

  constructor(code: ProblemCode, detail: string, options: ProblemOptions = {}) {
    super(detail);
    this.code = code;
    this.field = options.field;
    this.in = options.in;
    this.details = options.details;
    this.headers = options.headers ?? {};
  }
}

/** Converts the state's rejection to a problem. `fieldOf` maps the command's field to the client's name for it. */
export function problemOfRejection(
  rejection: Rejection,
  fieldOf: (field: string) => string | null,
): ApiProblem {
  const { code, message, field, details } = rejection;
  return new ApiProblem(code, message, {
    field: field === undefined ? undefined : fieldOf(field) ?? undefined,
    details,
  });
}

/** Whether a port has refused with this error. All other errors are defects. */
export function isPortError(error: unknown): error is PortError {
  return error instanceof Error && "code" in error && typeof error.code === "string" &&
    Object.hasOwn(PROBLEMS, error.code);
}

/** The answer to a refused request. */
export function problemResponse(error: PortError): Response {
  const { status, title } = PROBLEMS[error.code];
  const retryAfterSeconds = RETRY_AFTER_SECONDS[error.code];
  const leaderAddress = error.leaderAddress ?? undefined;
  const problem: ProblemDocument = {
    type: `urn:agent:problem:${error.code}`,
    title,
    status,
    detail: error.message,
    code: error.code,
    field: error.field,
    in: error instanceof ApiProblem ? error.in : undefined,
    details: leaderAddress === undefined ? error.details : { ...error.details, leaderAddress },
  };
  const headers = new Headers({
    "content-type": "application/problem+json",
    "cache-control": "no-store",
  });
  if (retryAfterSeconds !== undefined) headers.set("retry-after", String(retryAfterSeconds));
  if (leaderAddress !== undefined) headers.set(Header.leader, leaderAddress);
  if (error.incarnation !== undefined) headers.set(Header.incarnation, error.incarnation);
  if (error instanceof ApiProblem) {
    for (const [name, value] of Object.entries(error.headers)) headers.set(name, value);
  }
  return jsonResponse(problem, status, headers);
}
