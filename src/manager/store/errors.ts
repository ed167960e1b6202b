import type { MemberId, RefusalCode } from "../../lib/raft/mod.ts";

/** The manager to ask instead. */
export interface LeaderHint {
  /** The member that leads. */
  readonly id: MemberId;
  /** Its control address, where that is known. */
  readonly address: string | null;
}

/** The disk has lost entries that were acknowledged, or holds damaged ones. */
export class DataLostError extends Error {
  /** `DataLostError`. */
  override name = "DataLostError";
}

/** The disk refused a write, or the program has a defect: nothing can be acknowledged any longer. */
export class StoreFailedError extends Error {
  /** `StoreFailedError`. */
  override name = "StoreFailedError";
}

/** The state machine cannot follow the log, because a newer program has written it. Nothing is lost or damaged. */
export class NotUnderstoodError extends StoreFailedError {
  /** `NotUnderstoodError`. */
  override name = "NotUnderstoodError";
}

/** A different manager leads, or none at the moment. The request has not been done and will not be. */
export class NotLeaderError extends Error {
  /** `NotLeaderError`. */
  override name = "NotLeaderError";
  /** The leader to ask; `null` while none is known. */
  readonly leader: LeaderHint | null;

  /** Names the leader in its message. */
  constructor(leader: LeaderHint | null) {
    super(
      leader === null
        ? "There is currently no known leader. Try again in a second"
        : "This manager is not the leader. Send the request to " +
          `${leader.id}${leader.address === null ? "" : ` at ${leader.address}`}`,
    );
    this.leader = leader;
  }
}

/**
 * The entry may or may not have become part of the log. Repeat the request under the same request id: it is
 * done once, however often it arrives.
 */
export class OutcomeUnknownError extends Error {
  /** `OutcomeUnknownError`. */
  override name = "OutcomeUnknownError";
}

/**
 * Why a leader has refused a request. `closing`: the store is being closed. `alone`: it was opened without a
 * transport.
 */
export type StoreRefusalCode = Exclude<RefusalCode, "not-leader"> | "closing" | "alone";

/** The leader refused the request: nothing has changed. */
export class StoreRefusedError extends Error {
  /** `StoreRefusedError`. */
  override name = "StoreRefusedError";
  /** For a program. */
  readonly code: StoreRefusalCode;

  /** `message` is one sentence for a person. */
  constructor(code: StoreRefusalCode, message: string) {
    super(message);
    this.code = code;
  }
}
