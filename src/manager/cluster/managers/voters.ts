import { type Clock, type Logger, RepeatingTask } from "../../../base/mod.ts";
import type { Applied, ClusterState } from "../../state/mod.ts";
import { type Store, StoreRefusedError } from "../../store/mod.ts";
import { managerAddresses } from "../nodes/lookup.ts";

/** How often the leader checks whether a learner has caught up. */
const LOOK_AGAIN_MS = 200;

/** What {@linkcode Voters} needs. */
export interface VotersOptions {
  readonly store: Store<Applied>;
  readonly state: () => ClusterState;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Chooses the voters: exactly the managers in the state. A new manager first receives the log as a learner,
 * and votes when it has caught up. A former manager is removed. This needs no record of its own: when the
 * leader dies in the middle, the next one compares again.
 */
export class Voters {
  readonly #options: VotersOptions;
  readonly #changes: RepeatingTask;
  #isPaused = false;
  #trouble: string | null = null;

  constructor(options: VotersOptions) {
    this.#options = options;
    this.#changes = new RepeatingTask(options.clock, () => this.#change());
    this.look();
  }

  /** The managers in the state may have changed. */
  look(): void {
    void this.#changes.want();
  }

  /** Changes nothing while `work` runs. After it, a manager that it has left without a vote gets one again. */
  async pausedFor<Result>(work: () => Promise<Result>): Promise<Result> {
    this.#isPaused = true;
    try {
      return await work();
    } finally {
      this.#isPaused = false;
      this.look();
    }
  }

  close(): void {
    this.#changes.close();
  }

  /** Makes the first change that is due. */
  async #change(): Promise<void> {
    const { store, logger } = this.#options;
    if (this.#isPaused) return;
    const change = this.#due();
    if (change === null) {
      this.#trouble = null;
      if (store.status().learners.length > 0) this.#changes.later(LOOK_AGAIN_MS);
      return;
    }
    try {
      await change.make();
      logger.info("The managers' membership has changed", { change: change.what });
      this.look();
    } catch (error) {
      // This manager no longer leads, or its disk has failed: the next leader makes the change.
      if (!(error instanceof StoreRefusedError) || error.code === "alone") return;
      const trouble = `${change.what}: ${error.message}`;
      if (trouble !== this.#trouble) {
        logger.warn("The managers' membership cannot be changed yet", {
          change: change.what,
          reason: error.message,
        });
      }
      this.#trouble = trouble;
      this.#changes.later(LOOK_AGAIN_MS);
    }
  }

  #due(): { readonly what: string; readonly make: () => Promise<void> } | null {
    const { store, state } = this.#options;
    const { id: self, voters, learners, members } = store.status();
    const wanted = new Set(managerAddresses(state()).map(({ id }) => id));
    const present = [...voters, ...learners];
    const extra = present.find((id) => !wanted.has(id) && id !== self);
    if (extra !== undefined) {
      return { what: `remove ${extra}`, make: () => store.remove(extra) };
    }
    if (!wanted.has(self)) {
      return { what: "hand over", make: () => store.transferLeadership() };
    }
    const missing = [...wanted].find((id) => !present.includes(id));
    if (missing !== undefined) {
      return { what: `add ${missing}`, make: () => store.addLearner(missing) };
    }
    const ready = members.find(({ voter, caughtUp }) => !voter && caughtUp);
    if (ready === undefined) return null;
    return { what: `promote ${ready.id}`, make: () => store.promote(ready.id) };
  }
}
