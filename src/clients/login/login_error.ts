/** A login cannot be made or used. The message is a sentence for the user. */
export class LoginError extends Error {
  /** `LoginError`. */
  override name = "LoginError";
  /** `unavailable`: no leader has answered, so a later try may succeed. */
  readonly code: "unavailable" | "failed";

  /** `message` has no secret. */
  constructor(code: LoginError["code"], message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
