/** What the rules of a network say about a probe. */
import { addressBits } from "../../base/mod.ts";
import type { ProjectedRule, ProjectedRules, RuleEnd, TraceStep } from "../../model/mod.ts";
import {
  egressOf,
  formatRule,
  formatRuleCommand,
  hostRuleNamesOf,
  matcherOf,
  PUBLIC,
  ruleNamesOf,
  type RuleParty,
  spellRule,
  trustsEnds,
  UNKNOWN_ADDRESS,
} from "../mod.ts";
import { bad, ok, onManager, type TraceFinding } from "./finding.ts";
import { type AskedConnection, type ProbeEnd, serviceWords, type TracePlan } from "./plan.ts";

/** A connection, and the network whose rules judge it. */
export type RuledConnection = AskedConnection & Pick<TracePlan, "world" | "network">;

/** The line about the rules, and the finding for the case that they drop the probe. */
export interface RulesVerdict {
  readonly step: TraceStep;
  /** Null: they allow it. */
  readonly refusal: TraceFinding | null;
}

export function judgeRules(plan: RuledConnection): RulesVerdict {
  const { world, network, from, to } = plan;
  const allowed = (text: string) => ({ step: ok(network, "rules", text), refusal: null });
  const isOutside = to.kind === "outside";
  const projected = isOutside ? egressRulesOf(plan) : world.rulesOf(network.id);
  if (projected === undefined) {
    return allowed(isOutside ? "the rules do not apply to egress" : `${network.name} is open`);
  }
  if (to.kind === "virtual") {
    return allowed("rules are checked against the replica, not the virtual IP");
  }
  const { rule, distrusting } = findRule(plan, projected.rules);
  if (rule !== undefined) {
    const verdict = allowed(`allowed by "${formatRule(spellRule(rule, world.hostnameOf))}"`);
    if (rule.to.kind !== "outside" || rule.to.name !== PUBLIC) return verdict;
    // Only the workload's host knows whether the address is on one of its links.
    const refusal = refusalOf(plan, undefined);
    const step = {
      ...verdict.step,
      text: `${verdict.step.text}, unless the address is on the host's LAN`,
    };
    return {
      step,
      refusal: {
        ...refusal,
        summary: `${refusal.summary} outside:public excludes the host's own LAN.`,
      },
    };
  }
  const refusal = refusalOf(plan, distrusting);
  if (isOutside && projected.rules.some(({ to }) => to.kind === "outside" && to.name)) {
    const text =
      `no rule matches the address ${to.address}; a rule for a name applies only after ` +
      `${from.label} has resolved that name`;
    return { step: { subject: "rules", state: "warn", text }, refusal };
  }
  if (projected.defaultAction === "deny") {
    return { step: { ...refusal.step, state: "warn" }, refusal };
  }
  const text = `no rule allows it; it passes only because ${network.name} is in count mode`;
  return { step: { subject: "rules", state: "warn", text }, refusal };
}

/** The rule that allows a connection, or else the id of one that would on other hosts. */
export function findRule(
  { from, to, service }: AskedConnection,
  rules: readonly ProjectedRule[],
): { readonly rule: ProjectedRule | undefined; readonly distrusting: string | undefined } {
  const parties = [partyOf(from), partyOf(to)] as const;
  const port = service.protocol === "icmp" ? null : service.port;
  const fitting = rules
    .filter((rule) => matcherOf(rule)({ protocol: service.protocol, port }, ...parties));
  // A device runs on no host, so only the target's host has to be trusted.
  const rule = fitting.find((one) =>
    trustsEnds(
      from.selectors ? { ...one, from: { kind: "any" } } : one,
      parties,
      (nodeId) => one.nodeIds?.some((id) => id === nodeId) ?? true,
    )
  );
  return { rule, distrusting: fitting[0]?.id };
}

/** Undefined: the network allows all egress. */
function egressRulesOf({ world, network }: RuledConnection): ProjectedRules | undefined {
  const defaultAction = egressOf([network]);
  return defaultAction === "allow"
    ? undefined
    : { defaultAction, rules: world.borderRulesOf(network.id) };
}

/** For a connection that no rule allows. */
export function refusalOf(plan: RuledConnection, distrusting: string | undefined): TraceFinding {
  const { world, network, from, to, service: { protocol, port } } = plan;
  const what = `${serviceWords(plan)} from ${from.label} to ${to.label}`;
  const state = to.kind === "outside"
    ? "denies egress"
    : from.kind === "outside"
    ? "denies ingress"
    : "has default deny";
  const closed = `${network.name} ${state}, and no rule allows ${what}.`;
  const finding = { cause: "rule", step: bad("rules", `none allows ${what}`) } as const;
  const listing = onManager(`agent rule ls ${network.name}`);
  if (distrusting !== undefined) {
    const summary =
      `${closed} The rule ${distrusting} would allow it, but only on the hosts that it trusts.`;
    return { ...finding, summary, remedy: listing };
  }
  if (from.kind === "outside" && `${from.address}` === UNKNOWN_ADDRESS) {
    const summary = `${closed} The host or a proxy on it hides this client's address. ` +
      "Only outside:any can match it, and that also allows all other clients.";
    return { ...finding, summary, remedy: listing };
  }
  const [source, target] = [ruleEndOf(from), ruleEndOf(to)];
  if (source === null || target === null) {
    const { address } = source === null ? from : to;
    const summary = `${closed} The workload at ${address} has no name, and a rule needs one.`;
    return { ...finding, summary, remedy: listing };
  }
  const ports = protocol === "icmp" ? [] : [{ first: port, last: port }];
  const rule = spellRule({ from: source, to: target, protocol, ports }, world.hostnameOf);
  return { ...finding, summary: closed, remedy: onManager(formatRuleCommand(network.name, rule)) };
}

function partyOf({ kind, address, endpoint, asked, selectors = [] }: ProbeEnd): RuleParty {
  if (kind === "outside" || kind === "virtual") {
    return { address, names: asked === undefined ? [] : [asked], isOutside: kind === "outside" };
  }
  if (kind === "host") return { address, endpoint, names: hostRuleNamesOf(endpoint ?? {}) };
  if (kind !== "workload" || endpoint === undefined) return { address, names: selectors };
  return { address, endpoint, names: ruleNamesOf(endpoint) };
}

/** Null: a rule could name it only by an address that may pass to a different workload. */
function ruleEndOf(party: ProbeEnd): RuleEnd | null {
  const { kind, address, endpoint } = party;
  const label = party.asked ?? party.label;
  if (party.selectors) return { kind: "name", name: label };
  if (kind === "host" && endpoint !== undefined) return { kind: "host", nodeId: endpoint.nodeId };
  if (kind === "outside" && party.asked !== undefined) return { kind, name: party.asked };
  if (kind !== "workload" && kind !== "virtual") {
    const prefix = `${address}/${addressBits(address.family)}`;
    return kind === "outside" ? { kind, prefix } : { kind: "subnet", prefix };
  }
  const { names } = partyOf(party);
  const name = names.includes(label) ? label : names[0];
  return name === undefined ? null : { kind: "name", name };
}
