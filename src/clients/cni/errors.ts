/** Error codes of the CNI specification, section 5. Codes from 100 on are a plugin's own. */
export const ERROR_CODES = {
  "incompatible-version": 1,
  "unsupported-field": 2,
  "invalid-variable": 4,
  "undecodable": 6,
  "invalid-configuration": 7,
  "try-again": 11,
  "not-available": 50,
  "limited-connectivity": 51,
  "refused": 100,
  "check-failed": 101,
} as const;

/** A call has failed. The runtime shows the message to its user. */
export class PluginError extends Error {
  override name = "PluginError";
  readonly code: keyof typeof ERROR_CODES;

  constructor(code: PluginError["code"], message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
