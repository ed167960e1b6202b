import type { Id } from "../../../base/mod.ts";
import type { KeyStatement, Rollout, RolloutTurn, Withdrawal } from "../../../model/mod.ts";

/** A rollout with the turns of its hosts. */
export interface RolloutRun {
  /** Its terms and its state. */
  readonly rollout: Rollout;
  /** By node. */
  readonly turns: ReadonlyMap<Id, RolloutTurn>;
  /** The turns without a result, by node. */
  readonly open: ReadonlyMap<Id, RolloutTurn>;
  /** The turns of one wave, up to a limit. */
  ofWave(wave: number, limit?: number): readonly RolloutTurn[];
}

/** What the state has about upgrades. */
export interface RolloutFacts {
  /** The newest rollout, or null. */
  readonly current: Rollout | null;
  /** The newest rollout, then the earlier ones that still serve late hosts. */
  readonly runs: readonly RolloutRun[];
  /** Oldest first. */
  readonly statements: readonly KeyStatement[];
  /** Oldest first. */
  readonly withdrawals: readonly Withdrawal[];
  /** Undefined: that rollout has not started, or was replaced. */
  run(rolloutId: Id): RolloutRun | undefined;
  /** Whether a stored withdrawal names this version. */
  isWithdrawn(version: string): boolean;
}

export class RolloutTable implements RolloutFacts {
  runs: StoredRun[] = [];
  readonly statements: KeyStatement[] = [];
  readonly withdrawals: Withdrawal[] = [];
  /** While a snapshot is read: the turns of the newest rollout, which come before the rollout itself. */
  readonly restoredTurns: RolloutTurn[] = [];

  get current(): Rollout | null {
    return this.runs[0]?.rollout ?? null;
  }

  run(rolloutId: Id): StoredRun | undefined {
    return this.runs.find(({ rollout }) => rollout.id === rolloutId);
  }

  isWithdrawn(version: string): boolean {
    return this.withdrawals.some((one) => one.version === version);
  }

  begin(rollout: Rollout, inherited: readonly RolloutTurn[], keeps: readonly Id[] = []): void {
    this.runs = [
      new StoredRun(rollout, inherited),
      ...this.runs.filter(({ rollout: { id } }) => keeps.includes(id)),
    ];
  }

  restoreNewest(rollout: Rollout): void {
    this.runs.unshift(new StoredRun(rollout, this.restoredTurns.splice(0)));
  }

  cancel(isMeant: (rollout: Rollout) => boolean): void {
    for (const run of this.runs) {
      if (isMeant(run.rollout)) run.rollout = { ...run.rollout, state: "cancelled" };
    }
  }

  deleteTurn(nodeId: Id): void {
    for (const run of this.runs) run.deleteTurn(nodeId);
  }
}

export class StoredRun implements RolloutRun {
  rollout: Rollout;
  readonly turns: Map<Id, RolloutTurn> = new Map();
  readonly open: Map<Id, RolloutTurn> = new Map();
  readonly #waves = new Map<number, Set<Id>>();

  constructor(rollout: Rollout, turns: readonly RolloutTurn[] = []) {
    this.rollout = rollout;
    for (const turn of turns) this.putTurn(turn);
  }

  ofWave(wave: number, limit = Infinity): readonly RolloutTurn[] {
    const ids = this.#waves.get(wave)?.values().take(limit) ?? [];
    return [...ids].flatMap((id) => this.turns.get(id) ?? []);
  }

  putTurn(turn: RolloutTurn): void {
    this.turns.set(turn.id, turn);
    if (turn.result === "open") this.open.set(turn.id, turn);
    else this.open.delete(turn.id);
    this.#waves.set(turn.wave, (this.#waves.get(turn.wave) ?? new Set<Id>()).add(turn.id));
  }

  deleteTurn(nodeId: Id): void {
    this.#waves.get(this.turns.get(nodeId)?.wave ?? 0)?.delete(nodeId);
    this.turns.delete(nodeId);
    this.open.delete(nodeId);
  }
}
