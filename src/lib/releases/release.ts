import { ReleaseError } from "./release_error.ts";

/** What a `SHA256SUMS` says of the single files of the agent. */
export interface Release {
  /** That of all its programs. */
  readonly version: string;
  /** By architecture. */
  readonly programs: ReadonlyMap<string, { readonly name: string; readonly sha256: string }>;
}

/** The pattern of a release's version. */
export const VERSION: string = String.raw`\d{1,9}\.\d{1,9}\.\d{1,9}(?:-[\w.]{1,24})?`;

/** A line of `sha256sum`, also in binary mode and with a directory. */
const PROGRAM_LINE = new RegExp(
  String.raw`^\uFEFF?([0-9a-fA-F]{64}) [ *](?:.*/)?(agent-(${VERSION})-linux-(\w{1,32}))$`,
  "gm",
);

/** Common near misses, each with its description. */
const OTHER_FORMATS: readonly (readonly [RegExp, string])[] = [
  [/^SHA(2-)?256 ?\(/m, "is in the BSD format of `sha256sum --tag` or `openssl dgst`"],
  [/^[0-9a-f]{64}(\t| [^ *]| {3})/im, "needs exactly two spaces between hash and file name"],
  [/-linux-\w+[ \t]+$/m, "has whitespace after a file name"],
];

/** Ignores the lines of other files, such as packages. @throws {ReleaseError} */
export function parseRelease(text: string): Release {
  const programs = new Map<string, { name: string; sha256: string }>();
  const versions = new Set<string>();
  for (
    const [, hash = "", name = "", version = "", architecture = ""] of text.matchAll(PROGRAM_LINE)
  ) {
    if (versions.add(version).size > 1) {
      throw new ReleaseError(`The list has several versions: ${[...versions].join(" and ")}`);
    }
    if (programs.has(architecture)) throw new ReleaseError(`The list has ${name} twice`);
    programs.set(architecture, { name, sha256: hash.toLowerCase() });
  }
  const [version] = versions;
  if (version !== undefined) return { version, programs };
  // These are refused rather than read, because hosts with 0.6.0 must parse the same signed text.
  const [, cause] = OTHER_FORMATS.find(([pattern]) => pattern.test(text)) ?? [];
  if (cause !== undefined) {
    throw new ReleaseError(
      `The list ${cause}. Run \`sha256sum agent-* >SHA256SUMS\`, and sign it again`,
    );
  }
  throw new ReleaseError(
    "The list has no sha256sum line for a file such as agent-0.7.0-linux-x86_64",
  );
}
