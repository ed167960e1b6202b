import * as esp from "../../../src/lib/esp/mod.ts";

/** The rules under test. A planted bug replaces one of them. */
export interface Rules {
  readonly decideSa: typeof esp.decideSa;
  readonly decideBootKey: typeof esp.decideBootKey;
  readonly mayInstall: typeof esp.mayInstall;
  readonly nextEpoch: typeof esp.nextEpoch;
  readonly epochInTheWay: typeof esp.epochInTheWay;
  /** When slots and indexes are used again: when no host reports SAs with them, or at once. */
  readonly reuse: "when-gone" | "at-once";
  /** When a record is written: before the installation, or after it. */
  readonly record: "before" | "after";
}

/** The rules of the product. */
export const RULES: Rules = { ...esp, reuse: "when-gone", record: "before" };
