import type { Id } from "../../base/mod.ts";
import type { CommandBodies, CommandKind } from "../../model/mod.ts";
import type { CommandValues } from "./outcome.ts";
import type { Tables } from "./tables.ts";

/** What a change has touched; an absent field was not touched. */
export interface Touched {
  readonly nodes?: Iterable<Id>;
  /** Those of `nodes` that may get the change late. */
  readonly patientNodes?: ReadonlySet<Id>;
  readonly removedNodes?: readonly Id[];
  readonly reroledNodes?: readonly Id[];
  readonly rekeyedNodes?: readonly Id[];
  readonly settings?: true;
  readonly authority?: true;
  readonly managers?: true;
  readonly subnets?: boolean;
  /** The sites or the transit keys. The tables know that, so no command says it. */
  readonly common?: boolean;
}

/** A command that has passed all its checks. */
export type Decision<Kind extends CommandKind> =
  /** There is nothing to change. */
  | { readonly value: CommandValues[Kind] }
  /** Makes the change, and cannot fail. `revision` is the new revision of the state. */
  | {
    readonly commit: (
      revision: number,
    ) => { readonly value: CommandValues[Kind]; readonly touched: Touched };
    /** True: as with the time, the state keeps its revision. A program that watches it sees no change. */
    readonly keepsRevision?: true;
  };

/**
 * Checks a command against the state, at the state time, without changing anything.
 *
 * @throws {Rejected} when the command cannot be done
 */
export type Decide<Kind extends CommandKind> = (
  tables: Tables,
  body: CommandBodies[Kind],
) => Decision<Kind>;
