import type { FaultArguments, FaultCode } from "../../model/mod.ts";
import type { Notice } from "../notice.ts";

/**
 * What every row gets beside the arguments of its kind. `ssh` begins a command that has to run on the fault's host. It is
 * empty if the reader is there. Such a command is one program with its arguments: no pipe, and no `&&`.
 */
export type FaultContext = "host" | "subject" | "ssh";

/** How a kind of fault is shown. */
export interface FaultRow<Name extends string> {
  /** Kinds that follow from this one, so that their advice would mislead. They are hidden on the same host. */
  readonly hides?: readonly FaultCode[];
  /** True if nothing is known to be wrong yet. Only `agent doctor` then shows it, as a note, and its tone has no effect. */
  readonly isNote?: true;
  readonly notice: (values: Readonly<Record<Name | FaultContext, string>>) => Notice;
}

/** One row for each kind of fault. */
export type FaultRows = { readonly [Code in FaultCode]: FaultRow<FaultArguments[Code]> };
