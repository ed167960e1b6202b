import type { Clock, Id } from "../../base/mod.ts";
import type { Claimant, ClaimVerdict, Finding, LeaderCheck } from "./leader_check.ts";

/** How often to ask the other managers about a leader that none of them has confirmed. */
const CHECK_AGAIN_MS = 10_000;

/** Ports and callbacks of {@linkcode LeaderChoice}. */
export interface LeaderChoiceOptions {
  readonly check: LeaderCheck;
  readonly clock: Clock;
  /** Addresses of the managers to ask, as {@linkcode LeaderCheck.check} takes them. */
  readonly managersToAsk: (
    claimant: Claimant,
  ) => { readonly known: readonly string[]; readonly unknown: readonly string[] };
  /** A leader that was accepted without confirmation is now confirmed by a second manager. */
  readonly onConfirmed: () => void;
  /** The leader was accepted while no other manager answered; now the others do not confirm it. */
  readonly onDisputed: () => void;
}

/** Decides which manager this node accepts as the leader. */
export class LeaderChoice {
  readonly #options: LeaderChoiceOptions;
  /** The manager that was last named as the leader, and the manager that named it. */
  #named: Finding["named"] = null;
  #accepted: (Claimant & { readonly verdict: ClaimVerdict; readonly checkedAtMs: number }) | null =
    null;
  #checking: { readonly claimant: Claimant; readonly finding: Promise<Finding> } | null = null;

  constructor(options: LeaderChoiceOptions) {
    this.#options = options;
  }

  /** Whether a second manager has confirmed the leader. Also true if this node knows only one. */
  get isConfirmed(): boolean {
    return this.#accepted?.verdict === "confirmed";
  }

  /** Address of the leader that a manager has named last. */
  get namedAddress(): string | null {
    return this.#named?.address ?? null;
  }

  /** Takes note that the manager `by`, which is on record, has named the leader at this address. */
  name(address: string, by: Id): void {
    this.#named = { address, by };
  }

  /** Forgets the accepted leader and the named one: both may be out of date. */
  forget(): void {
    this.#accepted = null;
    this.#named = null;
  }

  /** Whether this node accepts the claimant as the leader. */
  async accepts(claimant: Claimant): Promise<boolean> {
    const accepted = this.#accepted;
    const isEnough = !claimant.refuses || this.isConfirmed;
    if (accepted !== null && isEnough && isBy(accepted, claimant)) {
      const ageMs = this.#options.clock.monotonicMs() - accepted.checkedAtMs;
      if (accepted.verdict === "unopposed" && ageMs >= CHECK_AGAIN_MS) {
        void this.#checkAgain(claimant);
      }
      return true;
    }
    const isNamed = this.#named !== null &&
      this.#options.check.isConfirmedBy(this.#named, claimant);
    return this.#settle(claimant, isNamed ? null : await this.#look(claimant));
  }

  /** Asks again because no other manager had answered: one may now, and name a different leader. */
  async #checkAgain(claimant: Claimant): Promise<void> {
    if (!this.#settle(claimant, await this.#look(claimant))) this.#options.onDisputed();
    else if (this.isConfirmed) this.#options.onConfirmed();
  }

  /** A `finding` of null means confirmed: a different manager has already named the claimant. */
  #settle(claimant: Claimant, finding: Finding | null): boolean {
    const verdict = finding?.verdict ?? "confirmed";
    if (verdict === "disputed") {
      this.#named = finding?.named ?? null;
      return false;
    }
    this.#accepted = { ...claimant, verdict, checkedAtMs: this.#options.clock.monotonicMs() };
    return true;
  }

  /** Asks the other managers once, even if several requests wait for the finding. */
  #look(claimant: Claimant): Promise<Finding> {
    const checking = this.#checking;
    if (checking?.claimant.refuses === claimant.refuses && isBy(checking.claimant, claimant)) {
      return checking.finding;
    }
    const { known, unknown } = this.#options.managersToAsk(claimant);
    const finding = this.#options.check.check(claimant, known, unknown).finally(() => {
      if (this.#checking?.finding === finding) this.#checking = null;
    });
    this.#checking = { claimant, finding };
    return finding;
  }
}

function isBy(left: Claimant, right: Claimant): boolean {
  return left.spkiHash === right.spkiHash && left.address === right.address;
}
