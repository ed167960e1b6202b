import type { KnownFault } from "../../model/mod.ts";
import type { AuditTurn } from "./audit.ts";
import { bySandbox, type Wanted } from "./wanted.ts";
import type { Desired } from "./desired.ts";
import type { Problems } from "./problems.ts";
import type { ReconcileResult } from "./result.ts";

/**
 * A part of what this agent has in the host's kernel. In a round, all parts look first. Then they apply in
 * their order, and then they sweep in the opposite order. A part has only the functions that it needs.
 */
export interface KernelPart {
  /** Whether something may have changed, so that a round is necessary. */
  readonly hasWork?: boolean;
  /** How long until a sweep can remove what is left; null when it need not wait. */
  readonly sweepInMs?: number | null;
  /** Makes the next look read everything again. Of the workloads, it may leave out those that are not in the turn. */
  readAgain?(turn: AuditTurn): void;
  /**
   * Looks at what the kernel does not notify of. Called every second.
   *
   * @returns the sandboxes that the next round has to look at
   */
  poll?(desired: Desired): "all" | readonly string[];
  /** Reads the kernel's state. It may add sandboxes to the round. */
  look?(round: Round): Promise<void>;
  /** What `apply` would do, one line for each operation. */
  plan?(round: Round): Promise<readonly string[]>;
  /** Sets up what is missing. */
  apply?(round: Round): Promise<void>;
  /** What `sweep` would do, one line for each operation. */
  planSweep?(round: Round): readonly string[];
  /** Removes what is no longer needed. */
  sweep?(round: Round): Promise<void>;
  /**
   * What is wrong now, beside the problems of the round. These faults cause no retry, and the host stays ready. They are
   * read after each round, so a part whose faults have changed has work.
   */
  faults?(): readonly KnownFault[];
  /** Its share of the result. */
  status?(desired: Desired): Partial<ReconcileResult>;
  /** Ends a round, also one that has failed. */
  endRound?(): void;
  /** Closes what is open. The kernel keeps its state. */
  close?(): void;
}

/** What a {@linkcode Round} is about. */
export interface RoundOptions {
  readonly desired: Desired;
  /** Sandboxes that may not be right; "all" means every sandbox that exists or should exist. */
  readonly names: ReadonlySet<string> | "all";
  /** Whether everything is read again. */
  readonly full: boolean;
  /** When it returns false, the round ends before its next step. */
  readonly isNewest: () => boolean;
  readonly problems: Problems;
}

/** One round over the parts: what it is about, and what it has done. */
export class Round {
  readonly desired: Desired;
  /** The same, by the names of sandboxes. */
  readonly wanted: Wanted;
  /** Names of the sandboxes to look at. */
  readonly names: Set<string>;
  readonly isOverAll: boolean;
  readonly full: boolean;
  readonly isNewest: () => boolean;
  readonly problems: Problems;
  /** How many operations there were. */
  operations = 0;
  /** One line for each operation that restored something that had been right. */
  readonly repairs: string[] = [];

  constructor({ desired, names, full, isNewest, problems }: RoundOptions) {
    this.desired = desired;
    this.wanted = bySandbox(desired);
    this.isOverAll = names === "all";
    this.names = new Set(names === "all" ? [] : names);
    this.full = full;
    this.isNewest = isNewest;
    this.problems = problems;
  }

  /** Notes how many operations were done, and one line for each of them that was a repair. */
  note(where: string, count: number, repairs: readonly string[]): void {
    this.operations += count;
    for (const repair of repairs) this.repairs.push(`${where}: ${repair}`);
  }
}
