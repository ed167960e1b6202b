import { MAX_PUBLIC_ADDRESSES, parsePublicAddress, parseSiteName } from "../../protocol/mod.ts";
import { type Parameter, repeatedOption, type Value } from "./command.ts";
import { CommandError } from "./errors.ts";
import { EXIT_CODES } from "./exit.ts";

/** The name of a site. */
export const siteName: Value<string> = { metavar: "SITE", read: parseSiteName };

/** It stays as typed: the default port is the node's own. */
const publicAddress: Value<string> = {
  metavar: "ADDRESS",
  read: (text) => {
    parsePublicAddress(text, 1);
    return text;
  },
};

/** `--public`, which can be given several times. */
export function publicOption(brief: string): Parameter<readonly string[]> {
  return repeatedOption(
    "--public",
    publicAddress,
    `${brief} Accepts up to ${MAX_PUBLIC_ADDRESSES} addresses or DNS names, each with an optional port.`,
  );
}

/** @throws {CommandError} when more than one of these options is given */
export function requireAtMostOne(options: Readonly<Record<string, unknown>>): void {
  const given = Object.keys(options).filter((name) => options[name]);
  if (given.length < 2) return;
  throw new CommandError(EXIT_CODES.usage, `Specify only one of ${given.join(" and ")}`);
}

/** What `--site` and `--new-site` ask for. @throws {CommandError} when both are given */
export function siteChoice(
  site: string | undefined,
  newSite: string | undefined,
): { readonly site?: string; readonly newSite?: true } {
  requireAtMostOne({ "--site": site, "--new-site": newSite });
  if (newSite !== undefined) return { site: newSite, newSite: true };
  return site === undefined ? {} : { site };
}
