import { encodeBase32 } from "./bytes.ts";
import type { Random } from "./ports.ts";

/** 128 random bits as 26 lower-case base32 characters: names every object for its whole life. */
export type Id = string;

/** Draws a new {@linkcode Id}. */
export function newId(random: Random): Id {
  return encodeBase32(random.bytes(16));
}

/** Whether `text` is an {@linkcode Id}; no {@linkcode isName name} is. */
export function isId(text: string): boolean {
  // The last digit holds three bits of the id, and two zeros.
  return /^[a-z2-7]{25}[aeimquy4]$/.test(text);
}

/**
 * Whether `text` can name an object: a DNS label (RFC 1123 section 2.1: 1 to 63 of a-z, 0-9 and hyphens, no
 * hyphen at the ends). It must not look like an {@linkcode Id}, because paths of the API take either.
 */
export function isName(text: string): boolean {
  return /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.test(text) && !/^[a-z2-7]{26}$/.test(text);
}

/**
 * Whether `text` can be the name of an endpoint: as {@linkcode isName}, but underscores may stand for
 * hyphens. Names of containers often have them, and resolvers accept them (RFC 2181 section 11).
 */
export function isEndpointName(text: string): boolean {
  return isName(text.replaceAll("_", "-"));
}

/** Whether an alias is the short id that runtimes give each container. */
export function isContainerId(alias: string): boolean {
  return /^[0-9a-f]{12}$/.test(alias);
}

/** Whether `text` can identify a workload: 1 to 128 letters, digits and `._-`. The ID of a container always can. */
export function isWorkloadId(text: string): boolean {
  return /^[\w.-]{1,128}$/.test(text);
}

/** Maximum length of a domain name as text (RFC 1035 section 2.3.4). */
const MAX_DOMAIN_CHARACTERS = 253;

/** Whether `text` can be an alias of an endpoint: such a name, or a domain name like `files.example.com`. */
export function isAlias(text: string): boolean {
  if (!text.includes(".")) return isEndpointName(text);
  return text.length <= MAX_DOMAIN_CHARACTERS &&
    text.split(".").every((label) => /^[a-z0-9]([a-z0-9_-]{0,61}[a-z0-9])?$/.test(label));
}

/** Whether `text` can be the login name of a person: 1 to 64 letters, digits and `._@-`. */
export function isUserName(text: string): boolean {
  return /^[\w.@-]{1,64}$/.test(text);
}

/** Maximum number of aliases of an endpoint. */
export const MAX_ALIASES = 32;
/** The same up to release 0.4.0. */
export const FORMER_MAX_ALIASES = 8;

/**
 * The names of a container that its endpoint can have, in lower case. A name with dots becomes an alias.
 *
 * A name that the user has also given as an alias stays one, so that other hosts can share it. Runtimes put the short id
 * behind the user's aliases, and the hostname behind that.
 */
export function containerNames(
  name: string | null | undefined,
  aliases: readonly string[],
): { readonly name: string | null; readonly aliases: string[] } {
  const own = name?.toLowerCase() ?? "";
  const others = [...new Set(aliases.map((alias) => alias.toLowerCase()))];
  const shortId = others.findIndex(isContainerId);
  const kept = others.filter((alias, at) => alias !== own || shortId < 0 || at < shortId);
  if (own.includes(".") && !kept.includes(own)) kept.push(own);
  return {
    name: isEndpointName(own) ? own : null,
    aliases: fittingAliases(kept.filter(isAlias), MAX_ALIASES),
  };
}

/** Guesses the hostname among the aliases from {@linkcode containerNames}. Undefined: the container has the default, which is its id. */
export function containerHostnameIn(aliases: readonly string[]): string | undefined {
  const [before = "", last = ""] = aliases.slice(-2);
  return isContainerId(before) && last !== "" && !isContainerId(last) ? last : undefined;
}

/** Keeps at most `room` of a container's aliases. The container's id is dropped first, and then aliases with dots, which a low format level cannot have. */
export function fittingAliases(all: readonly string[], room: number): string[] {
  const rank = (alias: string): number => isContainerId(alias) ? 2 : isEndpointName(alias) ? 0 : 1;
  const fitting = all.toSorted((one, other) => rank(one) - rank(other)).slice(0, room);
  return all.filter((alias) => fitting.includes(alias));
}

/**
 * Finds one of the networks that a host may join, by its id or name.
 *
 * @throws the error that `refusal` makes of a message, when there is none
 */
export function findJoinable<Network extends { readonly id: Id; readonly name: string }>(
  joinable: readonly Network[],
  wanted: string,
  refusal: (message: string) => Error,
): Network {
  const found = joinable.find(({ id, name }) => wanted === id || wanted === name);
  if (found !== undefined) return found;
  throw refusal(
    `There is no network "${wanted}" that this host may join. See \`agent network ls\` on a manager`,
  );
}
