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
  deviceSelectorOf,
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

const ruleId = pattern(RULE_ID, "a rule ID");

const workloadName: Check<string> = (value, at) => {
  if (typeof value !== "string" || !isRuleName(value)) rejectValue(at, "Invalid name or alias");
  return value;
};

const namePattern: Check<string> = (value, at) => {
  if (typeof value !== "string" || !isNamePattern(value)) rejectValue(at, "Invalid DNS name");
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
    if (last < first) {
      rejectValue(at, `Invalid range ${first}-${last}: the lower port must come first`);
    }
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
    rejectValue(at, `A rule can list at most ${MAX_RULES.hosts} hosts. Use a label instead`);
  }
  if (hosts.ids.length + Object.keys(hosts.labels).length === 0) {
    rejectValue(at, "Specify a trusted host or a label");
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
      "Trusted hosts apply only to workload names, and this rule has none",
    );
  }
  if (
    from.kind === "subnet" && to.kind === "subnet" &&
    Cidr.parse(from.prefix).family !== Cidr.parse(to.prefix).family
  ) rejectValue(`${at}/to`, "A rule cannot mix IPv4 and IPv6");
  requireDevicesAsSource(rule, at);
  requireOneCrossing(rule, at);
  requireOneSpoke(rule, at);
  return rule;
};

function requireDevicesAsSource({ from, to, trusted }: RuleTerms, at: string): void {
  if (deviceSelectorOf(to) !== null) {
    rejectValue(`${at}/to`, "A device cannot be a destination: devices only open connections");
  }
  if (deviceSelectorOf(from) === null) return;
  if (to.kind === "outside") {
    rejectValue(
      `${at}/to`,
      "Devices have no egress. To reach a LAN, add a route and name its prefix",
    );
  }
  if (to.kind === "subnet" && to.prefix.includes(":")) {
    rejectValue(`${at}/to`, "Devices have only IPv4 addresses");
  }
  if (trusted !== undefined && to.kind !== "name") {
    rejectValue(`${at}/trusted`, "Trusted hosts apply only to workload names, not to devices");
  }
}

function requireOneSpoke({ from, to }: RuleTerms, at: string): void {
  const [one, other] = [from, to].map((end) =>
    end.kind === "name" ? splitSpokeRuleName(end.name)?.site : undefined
  );
  if (knowEachOther(one, other)) return;
  rejectValue(`${at}/to`, `Traffic cannot pass between two spokes (${one} and ${other})`);
}

function requireOneCrossing({ from, to }: RuleTerms, at: string): void {
  if (from.kind !== "outside" && to.kind !== "outside") return;
  if (from.kind === to.kind) rejectValue(`${at}/to`, "Only one end of a rule can be outside");
  if ([from, to].some((end) => end.kind === "host" || namesSpokeHosts(end))) {
    rejectValue(
      `${at}/${from.kind === "outside" ? "to" : "from"}`,
      "Egress and ingress rules do not apply to hosts. Specify a workload, or any",
    );
  }
  if (from.kind === "outside" && from.name !== undefined) {
    rejectValue(
      `${at}/from`,
      from.name === PUBLIC
        ? "Only a destination can be outside:public. Use outside:any, or the clients' prefix"
        : "Outside clients cannot be matched by name. Use an address or prefix, such as outside:203.0.113.0/24",
    );
  }
  if (to.kind === "outside" && to.name !== undefined && to.prefix !== undefined) {
    rejectValue(`${at}/to`, "A source or destination can have a name or a prefix, but not both");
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
    `A network's rules can take up at most ${MAX_RULES.networkBytes / 1024} KiB. ` +
      "Combine ports into ranges, or replace host lists with a label",
  );
}
