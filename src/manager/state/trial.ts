import type {
  Command,
  CommandBodies,
  CommandKind,
  OperatorLimits,
  Outcome,
  Rejection,
} from "../../model/mod.ts";
import { checkBody } from "./bodies.ts";
import { featureAbove, refusalOfFeature } from "./levels.ts";
import { requireWithinLimits } from "./operator_limits/commands.ts";
import { type CommandValues, jsonOf } from "./outcome.ts";
import { Rejected } from "./rejected.ts";
import type { Tables } from "./tables.ts";

/** A dry run: the outcome that a command would have now. `plan` makes its checks, and changes nothing. */
export function tryCommand<Kind extends CommandKind>(
  tables: Tables,
  kind: Kind,
  given: CommandBodies[Kind],
  plan: (body: CommandBodies[Kind]) => CommandValues[Kind],
): Outcome {
  try {
    const body = checkBody(kind, given);
    const feature = featureAbove(tables.level, { kind, body });
    if (feature !== undefined) throw new Rejected(refusalOfFeature(tables, feature));
    const value = jsonOf(kind, plan(body));
    return { ok: true, revision: tables.revision, value };
  } catch (error) {
    if (!(error instanceof Rejected)) throw error;
    return { ok: false, rejection: error.rejection };
  }
}

/** Why an operator with these limits may not run a command now; null if it may. Changes nothing. */
export function refusalByLimits(
  tables: Tables,
  limits: OperatorLimits,
  { kind, body }: Command,
): Rejection | null {
  try {
    requireWithinLimits(tables, limits, { kind, body: checkBody(kind, body) });
    return null;
  } catch (error) {
    if (!(error instanceof Rejected)) throw error;
    return error.rejection;
  }
}
