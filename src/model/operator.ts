import type { Id, OperatorRole } from "../base/mod.ts";
import type { Labels, Moment } from "./cluster.ts";
import type { ManagerRecord } from "./protocol.ts";

/** A person or a program that uses the API from a machine that is no member. */
export interface Operator {
  /** Never changes, and is in its certificates, too. */
  readonly id: Id;
  /** Unique among operators. */
  readonly name: string;
  /** Its rights. They are in the state alone, not in its certificates. */
  readonly role: OperatorRole;
  /** Confines the operator to some networks, and never changes. Omitted if its role applies to the whole cluster. */
  readonly limits?: OperatorLimits;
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

/** The networks that a limited operator owns, and how much they may take from the cluster. */
export interface OperatorLimits {
  /** Network names, or prefixes followed by `*`. All other networks are hidden from the operator. */
  readonly networks: readonly string[];
  /** The operator can use only nodes that have all of these labels. If empty, it can use all nodes outside spokes. */
  readonly nodeLabels: Labels;
  /** Maximum number of its networks. */
  readonly maxNetworks: number;
  /** Maximum number of rules on all of its networks. */
  readonly maxRules: number;
  /** Maximum number of endpoints and services on all of its networks. */
  readonly maxEndpoints: number;
}

/** An operator to be added. The leader draws the secret of its token. */
export type NewOperator = Pick<Operator, "id" | "name" | "role" | "limits" | "lifetimeMs">;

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
