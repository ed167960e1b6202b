import {
  applySteps,
  createOwned,
  deleteOwnLinks,
  findRangeEnd,
  formatStep,
  hasName,
  HOST,
  type KeptNamespaceOptions,
  readMark,
  type StepLog,
} from "../access/mod.ts";
import type { FarSide, OpenFarSide } from "./far_side.ts";
import { LiveFar } from "./live_far.ts";
import { FAR_MARK, FAR_NAMESPACE } from "./names.ts";
import {
  type DesiredCarrier,
  type FarPlan,
  type ObservedFar,
  planFar,
  SETTING_NAMES,
} from "./plan.ts";
import type { FarContext, FarStep } from "./steps.ts";

/** What a {@linkcode FarNamespace} works with. The namespace is the host's. */
export type FarNamespaceOptions = KeptNamespaceOptions & Pick<FarContext, "describeHolder">;

/** Makes, repairs and removes `agent_far` with its guards and its carrier. It opens nothing while there is none. */
export class FarNamespace implements FarSide {
  readonly #options: FarNamespaceOptions;
  #live: LiveFar | null = null;
  /** Whether both guards were found or made, and no repair of them has failed since. */
  #isGuarded = false;

  /** Does nothing before {@linkcode find}. */
  constructor(options: FarNamespaceOptions) {
    this.#options = options;
  }

  /** Null while the namespace does not exist, or lacks a guard that cannot be repaired. */
  get open(): OpenFarSide | null {
    return this.#isGuarded ? this.#live : null;
  }

  /** The namespace, guarded or not; null when none was found. */
  get found(): OpenFarSide | null {
    return this.#live;
  }

  /** Whether the open namespace may have changed since the last plan. */
  get isStale(): boolean {
    return this.#live?.isStale ?? false;
  }

  /** Whether the open namespace has lost its name. It cannot get it back, and has to be removed. */
  get isLost(): boolean {
    return this.#live !== null && !hasName(this.#options.host, this.#live.namespace, FAR_NAMESPACE);
  }

  /** Makes the namespace count as changed. */
  readAgain(): void {
    this.#live?.kept.readAgain();
    this.#live?.tables.readAgain();
  }

  /** Looks at what the kernel does not notify of. To be called every second. */
  poll(): void {
    if (this.isLost) this.readAgain();
    else this.#live?.kept.poll();
  }

  /** Opens the namespace that an earlier agent has left, if there is one and it is ours. */
  find(): void {
    const named = this.#live === null ? this.#options.host.openNamed(FAR_NAMESPACE) : null;
    if (named === null) return;
    const live = new LiveFar(this.#options, named);
    try {
      if (readMark(live.connection) === FAR_MARK) this.#live = live;
    } finally {
      if (this.#live !== live) live.close();
    }
  }

  /** Whether the last {@linkcode apply} was completed for this, and nothing has changed since. */
  isRightFor(desired: DesiredCarrier): boolean {
    return !this.isStale && this.#live?.kept.isRightFor(JSON.stringify(desired)) === true;
  }

  /** What {@linkcode apply} would do, one line for each change. @throws when a foreign namespace has the name */
  preview(desired: DesiredCarrier): readonly string[] {
    this.#requireName();
    const { guards, carrier } = this.#plan(desired, this.#live?.read(desired) ?? null);
    const made = this.#live === null ? [`${FAR_NAMESPACE}: netns add ${FAR_NAMESPACE}`] : [];
    return [...made, ...[...guards, ...carrier].flatMap(formatStep)];
  }

  /**
   * Sets up what is missing. If a guard cannot be made, the carrier is deleted.
   *
   * @returns why a step has failed, and the later ones were not tried; null: all were done
   */
  async apply(desired: DesiredCarrier, log: StepLog): Promise<string | null> {
    this.#requireName();
    const options = this.#options;
    if (this.#live === null) log.note(FAR_NAMESPACE, 1, []);
    const live = this.#live ??= new LiveFar(
      options,
      createOwned(options.host, FAR_NAMESPACE, FAR_MARK),
    );
    const open = (where: string) => where === HOST ? options : live;
    const run = (steps: readonly FarStep[]): Promise<string | null> =>
      applySteps(steps, { ...options, live, open }, (step) => live.kept.note(step, log));
    live.kept.begin(JSON.stringify(desired));
    const observed = live.read(desired);
    const { guards, carrier } = this.#plan(desired, observed);
    const unguarded = await run(guards);
    this.#isGuarded = unguarded === null;
    if (unguarded !== null) await this.#deleteCarrier();
    const failure = unguarded ?? await run(carrier);
    // A setting that was changed during the steps must not count as right.
    if (failure === null) live.kept.complete(SETTING_NAMES, observed.settings);
    return failure;
  }

  /** Deletes the carrier, which frees its port at once, and then the namespace. */
  async remove(): Promise<void> {
    const hasItsName = this.#live !== null && !this.isLost;
    await this.#deleteCarrier();
    this.close();
    if (hasItsName) this.#options.host.deleteNamed(FAR_NAMESPACE);
  }

  /** Closes what is open. The kernel goes on. */
  close(): void {
    this.#live?.close();
    this.#live = null;
    this.#isGuarded = false;
  }

  async #deleteCarrier(): Promise<void> {
    const live = this.#live;
    if (live !== null) await this.#options.slicer.offThread(() => deleteOwnLinks(live.connection));
  }

  #requireName(): void {
    if (this.#live !== null || this.#options.host.identifyNamed(FAR_NAMESPACE) === null) return;
    throw new Error(
      `the network namespace ${FAR_NAMESPACE} exists but does not belong to the agent. Delete it`,
    );
  }

  #plan(desired: DesiredCarrier, observed: ObservedFar | null): FarPlan {
    const plan = planFar(desired, observed, findRangeEnd(this.#options.host));
    if (plan.guards.length === 0) this.#isGuarded = true;
    return plan;
  }
}
