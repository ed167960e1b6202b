import { walk } from "../../../base/mod.ts";
import type { Network, NetworkPut, RuleEnd } from "../../../model/mod.ts";
import { directionOf, formatIdleRules, idleDirections } from "../../../protocol/mod.ts";
import type { SpecChange } from "../../../protocol/schema/spec.ts";
import { canonicalTerms } from "../../state/mod.ts";
import type { View } from "../control.ts";
import { RuleSubjects } from "../routes/rule_subjects.ts";

/** What `agent rule add` would say of the rules of a specification. @param network as the specification leaves it */
export function warningsOf(
  state: View["state"],
  network: Network,
  put: NetworkPut,
): NonNullable<SpecChange["warnings"]> {
  const rules = (put.rules ?? []).map(canonicalTerms);
  if (rules.length === 0) return [];
  const ofPods = state.routes(network.id).filter(({ isPods }) => isPods);
  const routes = put.routes && [...put.routes, ...ofPods];
  const subjects = new RuleSubjects(state, network.id, rules, routes, network);
  // A file comes before the workloads. Until the first is there, each name would be warned of.
  const isInUse = walk(state.endpointsOf(network.id)).some(({ isSpare }) => !isSpare);
  const isJudged = ({ kind }: RuleEnd) => isInUse || (kind !== "name" && kind !== "host");
  return [
    ...idleDirections(rules.map(directionOf), network).map((direction) => ({
      field: "/rules",
      message: `${formatIdleRules(network.name, direction)} They count with "${
        direction ?? "defaultAction"
      }: deny".`,
    })),
    ...rules.flatMap((rule, at) =>
      subjects.warningsOf(rule, isJudged).map((message) => ({ field: `/rules/${at}`, message }))
    ),
  ];
}
