import {
  DataLostError,
  NotLeaderError,
  OutcomeUnknownError,
  StoreFailedError,
  StoreRefusedError,
} from "../store/mod.ts";

/** Why a manager cannot do what only a leader with a quorum can. */
export class UnavailableError extends Error {
  /** `UnavailableError`. */
  override name = "UnavailableError";
  /** For programs. */
  readonly code: "not-leader" | "unavailable" | "body-too-large" | "quorum-at-risk";
  /** With `not-leader`: the leader's address, to ask there instead. */
  readonly leaderAddress: string | null;
  /** This manager's incarnation, `<generation>.<id>`, when it differs from the caller's. */
  readonly incarnation: string | undefined;

  /** `message` says what to do next. */
  constructor(
    code: UnavailableError["code"],
    message: string,
    options: ErrorOptions & { readonly leaderAddress?: string; readonly incarnation?: string } = {},
  ) {
    super(message, options);
    this.code = code;
    this.incarnation = options.incarnation;
    this.leaderAddress = options.leaderAddress ?? null;
  }
}

/**
 * Translates an error of the store for the caller. `not-leader` always has the address of a different
 * manager: while there is none, the answer is `unavailable`.
 */
export function answerOf(error: unknown, selfId: string): unknown {
  if (error instanceof NotLeaderError) {
    const { leader } = error;
    if (leader === null || leader.address === null || leader.id === selfId) {
      const message = "The managers are electing a leader. Try again in a second";
      return new UnavailableError("unavailable", message, { cause: error });
    }
    const { id, address } = leader;
    return new UnavailableError(
      "not-leader",
      `The leader is ${id} at ${address}. Send the request there`,
      {
        cause: error,
        leaderAddress: address,
      },
    );
  }
  if (error instanceof StoreRefusedError) {
    return new UnavailableError(codeOf(error), error.message, { cause: error });
  }
  const isUnknown = error instanceof OutcomeUnknownError || error instanceof StoreFailedError ||
    error instanceof DataLostError;
  if (!isUnknown) return error;
  return new UnavailableError("unavailable", error.message, { cause: error });
}

function codeOf({ code }: StoreRefusedError): UnavailableError["code"] {
  if (code === "too-large") return "body-too-large";
  return code === "overloaded" || code === "transferring" || code === "closing"
    ? "unavailable"
    : "quorum-at-risk";
}
