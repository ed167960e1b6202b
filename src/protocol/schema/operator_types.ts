import type { OperatorRole } from "../../base/mod.ts";
import type { Operator, Timestamp } from "../../model/mod.ts";

/** `POST /v1/operators` */
export interface OperatorRequest {
  /** Unique among operators. */
  readonly name: string;
  /** `viewer` by default. */
  readonly role?: OperatorRole | undefined;
  /** 1 s … 10 years; 90 days by default. */
  readonly lifetimeMs?: number | undefined;
}

/** An operator. */
export interface OperatorView extends Pick<Operator, "id" | "name" | "role" | "revision"> {
  /** `invited`: it has not logged in yet. `expired`: its rights have ended, or its unused token has. */
  readonly state: "invited" | "active" | "expired";
  /** When it was added. */
  readonly createdAt: Timestamp;
  /** When its rights end. */
  readonly expiresAt: Timestamp;
}

/** A new operator. */
export interface OperatorCreated extends OperatorView {
  /** `AGTOP-1-…`: good for one machine and 24 hours. No other answer has it. */
  readonly token: string;
}
