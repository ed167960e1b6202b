/**
 * The limits of rules, and their text. The API, the command line, a file of rules and the events spell a rule in one way:
 * `from web to db port 5432/tcp`.
 */
import {
  addressBits,
  Cidr,
  type Id,
  IpAddress,
  isAlias,
  isName,
  quote,
  shellQuote,
} from "../base/mod.ts";
import type {
  BorderDirection,
  DefaultAction,
  EndpointNames,
  OutsideEnd,
  PortRange,
  RuleEnd,
  RuleTerms,
  SpelledRule,
} from "../model/mod.ts";
import { isNamePattern, OUTSIDE, parseNamePattern } from "./border/ends.ts";
import { DEVICE_PREFIX } from "./devices/terms.ts";
import { isSiteName } from "./places.ts";
import { ANY_HOST, splitSpokeRuleName, SPOKE_PREFIX, spokeRuleName } from "./spokes/spokes.ts";

/** Maximum sizes of rules. */
export const MAX_RULES = {
  network: 2000,
  cluster: 50_000,
  /** Of all rules of a network, as JSON. They must fit into one entry of the log, which has 512 KiB. */
  networkBytes: 480 * 1024,
  /** Of one rule. */
  portRanges: 16,
  /** Ranges of more than one port in all rules of a network. Each takes up to 105 elements in the kernel. */
  wideRanges: 1000,
  /** Trusted hosts that one rule lists. */
  hosts: 64,
  /** Different choices of trusted hosts in a network. Each is looked up for all its members when an endpoint changes. */
  trusts: 64,
  /** Banned prefixes of a network. */
  bans: 1000,
  /** Kinds of refused connections that a host reports of a network. */
  refusedKinds: 1024,
} as const;

/** Linux and others choose the port of a client from these. */
export const CLIENT_PORTS: PortRange = { first: 32_768, last: 65_535 };

/** What the id of a rule looks like. */
export const RULE_ID = /^[a-z2-7]{12}$/;

/** Needs no quotes. After a last comma, a file of rules would join the next word to it. */
const PLAIN_WORD = /^[\w.,:/=@-]*[\w.:/=@-]$/;

/** No public name ends like this (`.internal` is reserved). */
const ONE_OFF_SUFFIX = ".one-off.internal";

/**
 * The alias of a workload that does one job for a service, as `compose run` starts it. It has the service's rules. It
 * does not have the service's name in DNS, because it must not get the service's clients.
 */
export function oneOffAliasOf(service: string): string {
  return service + ONE_OFF_SUFFIX;
}

/** The names by which rules know a workload, its own one first. A plain name never stands for a workload of a spoke. */
export function ruleNamesOf(
  endpoint: EndpointNames & { readonly givenNames?: EndpointNames },
): string[] {
  const { name, aliases } = endpoint.givenNames ?? endpoint;
  const { spoke } = endpoint;
  const services = aliases.filter((alias) => alias.endsWith(ONE_OFF_SUFFIX))
    .map((alias) => alias.slice(0, -ONE_OFF_SUFFIX.length));
  const plain = [...new Set([...name === null ? [] : [name], ...services, ...aliases])];
  if (spoke === undefined) return plain;
  return [undefined, spoke].flatMap((site) => plain.map((one) => spokeRuleName(one, site)));
}

/** Whether a text is among the names that {@linkcode ruleNamesOf} can return, or selects devices. */
export function isRuleName(text: string): boolean {
  if (text.startsWith(DEVICE_PREFIX)) return isName(text.slice(DEVICE_PREFIX.length));
  const { name, site } = splitSpokeRuleName(text) ?? { name: text };
  return (isAlias(name) || (name === ANY_HOST && name !== text)) &&
    (site === undefined || isSiteName(site));
}

/** An end of a rule as people name it: a host by its hostname or id. */
export type NamedEnd =
  | Exclude<RuleEnd, { readonly kind: "host" }>
  | { readonly kind: "host"; readonly node: string };

/**
 * Reads `web`, `spoke:till`, `spoke:till@shop7`, `spoke:host:any`, `device:alice`, `host:host2`, `10.64.0.0/28`, an address, `any` or `outside:…`. `name:any` is the workload of that name.
 *
 * @throws {SyntaxError} when it is none of these
 */
export function parseRuleEnd(given: string): NamedEnd {
  const text = given.toLowerCase();
  if (text === "any") return { kind: "any" };
  if (text.startsWith(OUTSIDE)) return parseOutside(text.slice(OUTSIDE.length));
  if (/^host:./.test(text)) return { kind: "host", node: given.slice("host:".length) };
  if (text.startsWith(SPOKE_PREFIX)) return { kind: "name", name: parseSpokeName(text) };
  if (text.startsWith(DEVICE_PREFIX)) {
    if (isRuleName(text)) return { kind: "name", name: text };
    throw new SyntaxError(
      `${quote(given)} is not valid. Write device:NAME, device:GROUP or device:any`,
    );
  }
  const name = text.replace(/^name:/, "");
  if (name === text && isLikeAddress(text)) {
    return { kind: "subnet", prefix: parseRulePrefix(text) };
  }
  if (isAlias(name)) return { kind: "name", name };
  if (text.includes("://")) parseNamePattern(text);
  const hint = isNamePattern(text) && text.split(".").length > 2
    ? `. For names outside of the network, write ${OUTSIDE}${text}`
    : text.includes("*")
    ? ". Wildcards are not supported. Give the workloads a shared alias"
    : text.includes(",")
    ? ". Use a separate rule for each name"
    : isRuleName(SPOKE_PREFIX + text)
    ? `. For a workload in a spoke, write ${SPOKE_PREFIX}${text}`
    : "";
  throw new SyntaxError(
    `${quote(given)} is not a workload's name, host:HOSTNAME, a subnet or any${hint}`,
  );
}

/** The text that {@linkcode parseRuleEnd} reads. */
export function formatRuleEnd(end: RuleEnd, hostnameOf: (nodeId: Id) => string): string {
  switch (end.kind) {
    case "any":
      return "any";
    case "host":
      return `host:${hostnameOf(end.nodeId)}`;
    case "outside":
      return OUTSIDE + (end.prefix ?? end.name ?? "any");
    case "subnet":
      return end.prefix;
    case "name":
      return end.name === "any" || isLikeAddress(end.name) ? `name:${end.name}` : end.name;
  }
}

/** A rule with hostnames in the place of ids. */
export function spellRule(rule: RuleTerms, hostnameOf: (nodeId: Id) => string): SpelledRule {
  return {
    from: formatRuleEnd(rule.from, hostnameOf),
    to: formatRuleEnd(rule.to, hostnameOf),
    protocol: rule.protocol,
    ports: rule.ports,
    nodes: rule.trusted?.ids.map(hostnameOf).sort() ?? [],
    nodeLabels: rule.trusted?.labels ?? {},
  };
}

/** `from web to db port 5432/tcp`, as a file of rules has it. */
export function formatRule(rule: SpelledRule): string {
  // The reader of a file takes these characters for damage.
  const escape = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  const word = (text: string) =>
    PLAIN_WORD.test(text.replace(`${OUTSIDE}*`, OUTSIDE))
      ? text
      : JSON.stringify(text).replaceAll(/[\u200b\ufeff\ufffd]/g, escape);
  return termsOf(rule).map(([key, value]) => `${key} ${word(value)}`).join(" ");
}

/** A text as one word of a command that people paste. */
export function shellWord(text: string): string {
  return PLAIN_WORD.test(text) ? text : shellQuote(text);
}

/** The command that adds a rule. */
export function formatRuleCommand(networkName: string, rule: SpelledRule): string {
  const options = termsOf(rule).map(([key, value]) => `--${key} ${shellWord(value)}`);
  return `agent rule add ${networkName} ${options.join(" ")}`;
}

/** `80/tcp,8000-8100/tcp`; without ports, the protocol alone. */
export function formatRulePorts(
  { protocol, ports }: { readonly protocol: string; readonly ports: readonly PortRange[] },
): string {
  const range = ({ first, last }: PortRange) => first === last ? `${first}` : `${first}-${last}`;
  return ports.map((one) => `${range(one)}/${protocol}`).join(",") || protocol;
}

function termsOf(rule: SpelledRule): (readonly [key: string, value: string])[] {
  const { from, to, protocol, ports, nodes, nodeLabels } = rule;
  const terms: [string, string][] = [["from", from], ["to", to]];
  if (protocol !== "any") {
    terms.push([ports.length > 0 ? "port" : "protocol", formatRulePorts(rule)]);
  }
  if (nodes.length > 0) terms.push(["node", nodes.join(",")]);
  for (const key of Object.keys(nodeLabels).sort()) {
    terms.push(["node-label", `${key}=${nodeLabels[key]}`]);
  }
  return terms;
}

function parseSpokeName(text: string): string {
  // As a name, `any` would match nothing, without a visible reason.
  if (isRuleName(text) && splitSpokeRuleName(text)?.name !== "any") return text;
  throw new SyntaxError(
    `${quote(text)} is not a valid spoke workload. ` +
      `Write spoke:NAME or spoke:NAME@SITE, or spoke:${ANY_HOST} for spoke hosts`,
  );
}

function parseOutside(text: string): OutsideEnd {
  if (text === "any") return { kind: "outside" };
  if (isLikeAddress(text)) return { kind: "outside", prefix: parseRulePrefix(text) };
  return { kind: "outside", name: parseNamePattern(text) };
}

/** A mistyped address must not pass for a name that no workload has yet. */
function isLikeAddress(text: string): boolean {
  return /^[0-9]+\.[0-9.]*(-[0-9.]+)?$|^[0-9.]+\/|^[0-9a-f]*:[0-9a-f]*:/.test(text);
}

/** Reads an address or a prefix. @throws {SyntaxError} with what to type */
export function parseRulePrefix(text: string): string {
  const [host = "", length, ...rest] = text.split("/");
  let prefix: Cidr;
  let address: IpAddress;
  try {
    if (rest.length > 0 || !/^(0|[1-9][0-9]{0,2})$/.test(length ?? "0")) throw new TypeError(text);
    address = IpAddress.parse(host);
    prefix = Cidr.containing(address, Number(length ?? addressBits(address.family)));
  } catch {
    throw new SyntaxError(`${quote(text)} is not an address, or a subnet such as 10.64.0.0/28`);
  }
  if (prefix.address.equals(address)) return prefix.toString();
  throw new SyntaxError(
    `${
      quote(text)
    } has host bits set: write ${prefix} for the subnet, or ${address} for one address`,
  );
}

/** Of the directions that rules have, those in which everything passes anyway. Null: within the network. */
export function idleDirections(
  directions: readonly (BorderDirection | null)[],
  actions: { readonly [Name in BorderDirection | "defaultAction"]?: DefaultAction | undefined },
): (BorderDirection | null)[] {
  return (["egress", "ingress", null] as const).filter((one) =>
    directions.includes(one) && (actions[one ?? "defaultAction"] ?? "allow") === "allow"
  );
}

/** One sentence that says so. */
export function formatIdleRules(network: string, direction: BorderDirection | null): string {
  const state = direction === null ? "is open: all traffic is allowed" : `allows all ${direction}`;
  return `${network} ${state}, regardless of its rules.`;
}
