/** What the API needs to know of rules without a change of the state. */
import type { CommandBodies, Outcome, RuleTerms } from "../../../model/mod.ts";
import { checkBody } from "../bodies.ts";
import { featureAbove, refusalOfFeature } from "../levels.ts";
import { jsonOf } from "../outcome.ts";
import { Rejected } from "../rejected.ts";
import { conditional } from "../spec/tags.ts";
import type { Tables } from "../tables.ts";
import { terms } from "./checks.ts";
import { planRules } from "./rules.ts";

/** The outcome that `rules.change` would have now. */
export function tryRuleChange(tables: Tables, given: CommandBodies["rules.change"]): Outcome {
  const kind = "rules.change";
  try {
    const body = checkBody(kind, given);
    const feature = featureAbove(tables.level, { kind, body });
    if (feature !== undefined) throw new Rejected(refusalOfFeature(tables, feature));
    const value = jsonOf(kind, conditional("rules", planRules)(tables, body).value);
    return { ok: true, revision: tables.revision, value };
  } catch (error) {
    if (!(error instanceof Rejected)) throw error;
    return { ok: false, rejection: error.rejection };
  }
}

/** Terms that the state has accepted, as it keeps them. */
export function canonicalTerms(accepted: RuleTerms): RuleTerms {
  return terms(accepted, "");
}
