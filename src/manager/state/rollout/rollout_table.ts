import type { Id } from "../../../base/mod.ts";
import type { KeyStatement, Rollout, RolloutTurn } from "../../../model/mod.ts";

/** What the state has about upgrades. */
export interface RolloutFacts {
  /** The newest rollout, or null. */
  readonly current: Rollout | null;
  /** By node. */
  readonly turns: ReadonlyMap<Id, RolloutTurn>;
  /** The turns without a result, by node. */
  readonly open: ReadonlyMap<Id, RolloutTurn>;
  /** Oldest first. */
  readonly statements: readonly KeyStatement[];
  /** The turns of one wave. */
  ofWave(wave: number): readonly RolloutTurn[];
}

export class RolloutTable implements RolloutFacts {
  current: Rollout | null = null;
  readonly turns: Map<Id, RolloutTurn> = new Map();
  readonly open: Map<Id, RolloutTurn> = new Map();
  readonly statements: KeyStatement[] = [];
  readonly #waves = new Map<number, Set<Id>>();

  ofWave(wave: number): readonly RolloutTurn[] {
    return [...this.#waves.get(wave) ?? []].flatMap((id) => this.turns.get(id) ?? []);
  }

  begin(rollout: Rollout): void {
    this.current = rollout;
    this.turns.clear();
    this.open.clear();
    this.#waves.clear();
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
