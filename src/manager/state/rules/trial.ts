/** What the API needs to know of rules without a change of the state. */
import type { CommandBodies, Outcome, RuleTerms } from "../../../model/mod.ts";
import { conditional } from "../spec/tags.ts";
import type { Tables } from "../tables.ts";
import { tryCommand } from "../trial.ts";
import { terms } from "./checks.ts";
import { planRules } from "./rules.ts";

/** The outcome that `rules.change` would have now. */
export function tryRuleChange(tables: Tables, given: CommandBodies["rules.change"]): Outcome {
  return tryCommand(
    tables,
    "rules.change",
    given,
    (body) => conditional("rules", planRules)(tables, body).value,
  );
}

/** Terms that the state has accepted, as it keeps them. */
export function canonicalTerms(accepted: RuleTerms): RuleTerms {
  return terms(accepted, "");
}
