/** A key, a signature or a file of a release is refused. Its message is for people. */
export class ReleaseError extends Error {
  /** `ReleaseError`. */
  override name = "ReleaseError";
}
