import type { Id, OperatorRole } from "../base/mod.ts";
import type { Moment } from "./cluster.ts";
import type { ManagerRecord } from "./protocol.ts";

/** A person or a program that uses the API from a machine that is no member. */
export interface Operator {
  /** Never changes, and is in its certificates, too. */
  readonly id: Id;
  /** Unique among operators. */
  readonly name: string;
  /** Its rights. They are in the state alone, not in its certificates. */
  readonly role: OperatorRole;
  /** SHA-256 of the secret of its login token, base64url. */
  readonly secretHash: string;
  /** SHA-256 of its public key, base64url. Null until it has logged in; then it never changes. */
  readonly spkiHash: string | null;
  /** When it was added. */
  readonly created: Moment;
  /** When its rights were last extended. */
  readonly extended?: Moment;
  /** How long its rights last from the later of the two, 1 s … 10 years. */
  readonly lifetimeMs: number;
  /** Revision of its last change. */
  readonly revision: number;
}

/** An operator to be added. The leader draws the secret of its token. */
export type NewOperator = Pick<Operator, "id" | "name" | "role" | "lifetimeMs">;

/** `POST /v1/login` */
export interface LoginRequest {
  /** The secret of a login token, base64url. A key that is on record needs none. */
  readonly secret?: string | undefined;
  /** PKCS #10 DER, base64url. */
  readonly csr: string;
}

/** The answer to a {@linkcode LoginRequest}. Nothing in it is secret. */
export interface LoginReply extends Pick<Operator, "name" | "role"> {
  /** DER, base64url. It ends with the operator's rights. */
  readonly certificate: string;
  /** DER of each trusted root, base64url. */
  readonly roots: readonly string[];
  /** Where the managers listen, and their keys. */
  readonly managers: readonly ManagerRecord[];
}
