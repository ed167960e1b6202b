/** The checks of rules that need no state. They also bring a rule into the one form from which its id follows. */
import { Cidr, encodeUtf8, isObject } from "../../../base/mod.ts";
import type {
  CommandBodies,
  PortRange,
  Rule,
  RuleEnd,
  RuleTerms,
  TrustedHosts,
} from "../../../model/mod.ts";
import {
  isNamePattern,
  isRuleName,
  knowEachOther,
  MAX_RULES,
  namesSpokeHosts,
  PUBLIC,
  RULE_ID,
  splitSpokeRuleName,
} from "../../../protocol/mod.ts";
import { array, type Check, flag, integer, object, oneOf, pattern } from "../check.ts";
import { reject, rejectValue } from "../rejected.ts";
import { defaultAction, id, labels, nodeIds, prefix } from "../validate.ts";

const ruleId = pattern(RULE_ID, "the id of a rule");

const workloadName: Check<string> = (value, at) => {
  if (typeof value !== "string" || !isRuleName(value)) rejectValue(at, "This is no name or alias");
  return value;
};

const namePattern: Check<string> = (value, at) => {
  if (typeof value !== "string" || !isNamePattern(value)) rejectValue(at, "This is no name of DNS");
  return value;
};

const ENDS: { readonly [Kind in RuleEnd["kind"]]: Check<RuleEnd> } = {
  any: object({ kind: oneOf("any") }, {}),
  name: object({ kind: oneOf("name"), name: workloadName }, {}),
  host: object({ kind: oneOf("host"), nodeId: id }, {}),
  subnet: object({ kind: oneOf("subnet"), prefix }, {}),
  outside: object({ kind: oneOf("outside") }, { prefix, name: namePattern }),
};
const endKind = oneOf("any", "name", "host", "subnet", "outside");

const end: Check<RuleEnd> = (value, at) =>
  ENDS[endKind(isObject(value) ? value.kind : undefined, `${at}/kind`)](value, at);

const port = integer(1, 65535);
const portRanges = array(object({ first: port, last: port }, {}), 0, MAX_RULES.portRanges);

/** Ascending, and joined where they touch. */
const ports: Check<readonly PortRange[]> = (value, at) => {
  const joined: PortRange[] = [];
  for (const { first, last } of portRanges(value, at).toSorted((a, b) => a.first - b.first)) {
    if (last < first) rejectValue(at, `The range ${first}-${last} ends before it begins`);
    const before = joined.at(-1);
    if (before === undefined || first > before.last + 1) joined.push({ first, last });
    else joined.splice(-1, 1, { first: before.first, last: Math.max(before.last, last) });
  }
  return joined;
};

const hostChoice = object({ ids: nodeIds, labels }, {});

const trusted: Check<TrustedHosts> = (value, at) => {
  const hosts = hostChoice(value, at);
  if (hosts.ids.length > MAX_RULES.hosts) {
    rejectValue(at, `A rule lists at most ${MAX_RULES.hosts} hosts: give them a label`);
  }
  if (hosts.ids.length + Object.keys(hosts.labels).length === 0) {
    rejectValue(at, "Name a trusted host or a label");
  }
  return hosts;
};

const fields = { from: end, to: end, protocol: oneOf("tcp", "udp", "icmp", "any"), ports };
const anyTerms = object(fields, { trusted });

/** The terms of one rule. */
export const terms: Check<RuleTerms> = (value, at) => {
  const rule = anyTerms(value, at);
  const { from, to, protocol } = rule;
  if (rule.ports.length > 0 && protocol !== "tcp" && protocol !== "udp") {
    rejectValue(`${at}/ports`, "Only TCP and UDP have ports");
  }
  if (rule.trusted !== undefined && from.kind !== "name" && to.kind !== "name") {
    rejectValue(
      `${at}/trusted`,
      "Trusted hosts limit the names of a rule, and this one has no name",
    );
  }
  if (
    from.kind === "subnet" && to.kind === "subnet" &&
    Cidr.parse(from.prefix).family !== Cidr.parse(to.prefix).family
  ) rejectValue(`${at}/to`, "No connection leads from IPv4 to IPv6, or back");
  requireOneCrossing(rule, at);
  requireOneSpoke(rule, at);
  return rule;
};

function requireOneSpoke({ from, to }: RuleTerms, at: string): void {
  const [one, other] = [from, to].map((end) =>
    end.kind === "name" ? splitSpokeRuleName(end.name)?.site : undefined
  );
  if (knowEachOther(one, other)) return;
  rejectValue(`${at}/to`, `No packet passes between two spokes, such as ${one} and ${other}`);
}

function requireOneCrossing({ from, to }: RuleTerms, at: string): void {
  if (from.kind !== "outside" && to.kind !== "outside") return;
  if (from.kind === to.kind) rejectValue(`${at}/to`, "Only one end of a rule can be outside");
  if ([from, to].some((end) => end.kind === "host" || namesSpokeHosts(end))) {
    rejectValue(
      `${at}/${from.kind === "outside" ? "to" : "from"}`,
      "The border of a network does not govern a host: name a workload, or any",
    );
  }
  if (from.kind === "outside" && from.name !== undefined) {
    rejectValue(
      `${at}/from`,
      from.name === PUBLIC
        ? "Only a destination can be outside:public: write outside:any, or the prefix of the clients"
        : "A client has no name that a rule could check: write its address or prefix, such as outside:203.0.113.0/24",
    );
  }
  if (to.kind === "outside" && to.name !== undefined && to.prefix !== undefined) {
    rejectValue(`${at}/to`, "An end has a name or a prefix, and not both");
  }
}

const change = object({
  networkId: id,
  add: array(terms, 0, MAX_RULES.network),
  remove: array(ruleId, 0, MAX_RULES.network),
}, { removesOthers: flag, defaultAction, egress: defaultAction, ingress: defaultAction });

/** The body of `rules.change`. */
export const ruleChange: Check<CommandBodies["rules.change"]> = (value, at) => {
  const body = change(value, at);
  requireWithinBytes(body.add);
  return body;
};

const savedRule: Check<Rule> = object({ id: ruleId, ...fields }, { trusted });

/** The rules of one network in a snapshot. */
export const savedRules = object({
  networkId: id,
  rules: array(savedRule, 1, MAX_RULES.network),
}, {});

/** So what a network has can always be exported, and applied again as one entry of the log. */
export function requireWithinBytes(rules: readonly RuleTerms[]): void {
  if (encodeUtf8(JSON.stringify(rules)).length <= MAX_RULES.networkBytes) return;
  reject(
    "rules-exhausted",
    `The rules of a network take at most ${MAX_RULES.networkBytes / 1024} KiB: ` +
      "join ports into ranges, or replace lists of hosts by a label",
  );
}
