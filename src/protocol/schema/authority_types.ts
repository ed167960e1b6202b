import type { Id } from "../../base/mod.ts";
import type { ExternalRoot, Timestamp } from "../../model/mod.ts";

/** Answer of `GET /v1/ca/status`. */
export interface AuthorityView {
  /** Number of the root that signs: 0 for the cluster's first, and one more with each rotation. */
  readonly rootNumber: number;
  /** Since when it signs. */
  readonly since: Timestamp;
  /** The trusted roots; the first signs. The pin is that in a join token. */
  readonly roots: readonly { readonly pin: string; readonly notAfter: Timestamp }[];
  /** `due`: a manager has departed or has locked its disk, and the new root is not made yet. */
  readonly rotation: "none" | "due" | "under-way";
  /** Hostnames of former managers that have had the key of the root that signs. */
  readonly knownTo: readonly string[];
  /** Number of members. */
  readonly nodes: number;
  /** The members that have yet to replace their certificate, ordered by hostname. */
  readonly pending: readonly PendingRenewal[];
}

/** A member that has yet to replace its certificate. */
export interface PendingRenewal {
  /** The node. */
  readonly id: Id;
  /** Its name. */
  readonly hostname: string;
  /** Whether it reports to the leader. */
  readonly alive: boolean;
  /** `rotation`: the rotation waits for it. `given-up`: it no longer does. `asked`: a person has asked. */
  readonly reason: "rotation" | "given-up" | "asked";
}

/** Body of `POST /v1/ca/rotate`. */
export interface RootRotationRequest {
  /** Absent: the leader makes the new root. */
  readonly external?: ExternalRoot | undefined;
}
