/** Stored data is whole, but of a format that this program does not read. It must be left as it is. */
export class FormatError extends Error {
  /** `FormatError`. */
  override name = "FormatError";
  /** Compared with the formats that this program reads. */
  readonly age: "newer" | "older";
  /** The version that the data has. */
  readonly found: number;

  /** `what` names the data, as the subject of a sentence. */
  constructor(what: string, found: number, reads: number) {
    const age = found > reads ? "newer" : "older";
    const advice = age === "newer" ? "the newer program" : "the program that wrote it";
    super(
      `${what} is from ${
        age === "newer" ? "a" : "an"
      } ${age} version of agent: it has format ${found}, and this ` +
        `program reads ${reads}. Nothing was changed. Run ${advice}`,
    );
    this.age = age;
    this.found = found;
  }
}

/**
 * Checks the version of stored data, before the rest of it. A value that is no version is left to the caller's check for
 * damage. The first format of some files names no version: a later one has the member `v`.
 *
 * @throws {FormatError} when `found` is a different version than `reads`
 */
export function requireFormat(what: string, found: unknown, reads: number): void {
  if (typeof found !== "number" || !Number.isSafeInteger(found) || found < 0) return;
  if (found !== reads) throw new FormatError(what, found, reads);
}

/** The message for a token or a key, `PREFIX-VERSION-…`, whose version is above `reads`; otherwise null. */
export function newerTextFault(what: string, text: string, reads: number): string | null {
  const [, version] = /^[A-Z]+-([1-9][0-9]?)-/.exec(text.trim()) ?? [];
  return Number(version) > reads ? new FormatError(what, Number(version), reads).message : null;
}
