import type { Id } from "../base/mod.ts";

/** A host that a different one tries to reach at its control port. */
export type DialTarget = {
  /** Its node. */
  readonly id: Id;
  /** IP addresses or names, with a port. One that leads to it is enough. */
  readonly addresses: readonly string[];
  /** What it sends to each caller, because it is no manager yet. Absent: its certificate tells it. */
  readonly mark?: string;
};

/** What has come of a {@linkcode DialTarget}. */
export interface DialResult {
  /** The target's node. */
  readonly id: Id;
  /** `elsewhere`: a different server has answered. `silent`: none has. Of several addresses, one decides. */
  readonly outcome: "reached" | "elsewhere" | "silent";
  /** For a person; empty if it was reached. */
  readonly reason: string;
}

/** The leader asks a member to dial, before a change that needs managers to reach each other. */
export interface DialOrder {
  /** Drawn by the leader. */
  readonly orderId: Id;
  /** What to send to each caller at the control port, until the next order; null: do not listen. */
  readonly mark: string | null;
  /** Whom to dial. */
  readonly targets: readonly DialTarget[];
}

/** `POST /v1/self/dials`: the answer to a {@linkcode DialOrder}. */
export interface DialReport {
  /** Version of the format. */
  readonly v: 1;
  /** From the order. */
  readonly orderId: Id;
  /** Why the member cannot listen; null: it does, or was not asked to. */
  readonly listenFault: string | null;
  /** One for each target, in their order. */
  readonly results: readonly DialResult[];
}
