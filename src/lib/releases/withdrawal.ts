import type { Withdrawal } from "../../model/mod.ts";
import { VERSION } from "./release.ts";
import { ReleaseError } from "./release_error.ts";

/** It matches the whole text, so no list of programs or keys can pass for a withdrawal. */
const STATEMENT = new RegExp(String.raw`^agent-release-withdrawal ([1-9]\d{0,11})\s+(${VERSION})$`);

/** Reads the line `agent-release-withdrawal NUMBER`, and the version after it. @throws {ReleaseError} */
export function parseWithdrawal(text: string): Pick<Withdrawal, "number" | "version"> {
  const [, number, version] = STATEMENT.exec(text.trim()) ?? [];
  if (version !== undefined) return { number: Number(number), version };
  throw new ReleaseError(
    'A withdrawal must have two lines: a heading such as "agent-release-withdrawal 1", and one version such as "0.7.1"',
  );
}
