import { type Clock, type Id, type Logger, newId, type Random } from "../../../base/mod.ts";
import type { Command, NodeReport } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import type { LeaderLog } from "../leader_log.ts";
import { Confirmations, isKeptOnDisk } from "../nodes/confirmations.ts";
import { DueWriter } from "./due_writer.ts";

/** Ports of a {@linkcode LoanSeeder}. */
export interface LoanSeederPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  newSecret(): string;
}

/**
 * Creates the seeds of the loan secrets: with the first keys, after an upgrade, and after a restore or a recovery. It also retires
 * the static secrets, for which hosts confirm their projections again to each new leader. `state/keys/loan_seed.ts` has the rules.
 */
export class LoanSeeder {
  readonly #log: Pick<LeaderLog, "state" | "commit">;
  readonly #ports: LoanSeederPorts;
  readonly #writer: DueWriter;
  readonly #confirmations = new Confirmations();
  /** A host that lagged at the last check. It may be off for weeks, and then spares a pass over the others. */
  #lagging: Id | undefined;

  constructor(log: Pick<LeaderLog, "state" | "commit">, ports: LoanSeederPorts) {
    this.#log = log;
    this.#ports = ports;
    const options = { ...ports, subject: "the loan secrets", due: () => this.#due() };
    this.#writer = new DueWriter(log, options);
    if (log.state.nextLoanStep !== null) this.#writer.lookIn(0);
  }

  /** Writes what is due. Call this after each applied entry. */
  check(): void {
    if (this.#log.state.nextLoanStep !== null) void this.#writer.look();
  }

  /** This is the host's projection of the present state. */
  projected(nodeId: Id, digest: string): void {
    if (this.#getsChains(nodeId)) {
      this.#confirmations.sent(nodeId, digest, this.#log.state.revision);
    }
  }

  /** A host has reported. One that has fallen back to an older program has lost its chains. */
  heard(nodeId: Id, report: Pick<NodeReport, "applied" | "facts" | "hostFaults">): void {
    if (report.facts.featureLevel < Level.workloads) return this.forget(nodeId);
    if (isKeptOnDisk(report) && this.#confirmations.applied(nodeId, report.applied)) this.check();
  }

  forget(nodeId: Id): void {
    this.#confirmations.forget(nodeId);
  }

  close(): void {
    this.#writer.close();
  }

  #due(): Command | null {
    const { random, newSecret } = this.#ports;
    const step = this.#log.state.nextLoanStep;
    if (step === null) return null;
    if (step.kind === "loans.retire") {
      const confirmed = step.revision;
      return this.#isConfirmed(confirmed) ? { kind: step.kind, body: { confirmed } } : null;
    }
    const seed = { id: newId(random), secret: newSecret() };
    return step.kind === "loans.seed"
      ? { kind: step.kind, body: seed }
      : { kind: step.kind, body: { ...seed, staticId: newId(random) } };
  }

  #isConfirmed(revision: number): boolean {
    const lags = (nodeId: Id): boolean =>
      this.#getsChains(nodeId) && this.#confirmations.of(nodeId) < revision;
    if (this.#lagging === undefined || !lags(this.#lagging)) {
      this.#lagging = this.#log.state.nodes.keys().find(lags);
    }
    return this.#lagging === undefined;
  }

  #getsChains(nodeId: Id): boolean {
    return (this.#log.state.nodes.get(nodeId)?.facts.featureLevel ?? 0) >= Level.workloads;
  }
}
