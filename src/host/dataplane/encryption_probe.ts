import { type Clock, type Logger, RepeatingTask } from "../../base/mod.ts";
import { Ability, UNTRIED } from "../../kernel/access/mod.ts";

/** How often to try again after a failure: an administrator may have installed what was missing. */
const TRY_AGAIN_MS = 60_000;
/** How long after the start to verify the result of an earlier process. */
const CHECK_AGAIN_MS = 10_000;
/** Maximum time for which the agent's start waits for a result. Loading kernel modules can take longer. */
const PATIENCE_MS = 1_000;

/** Ports and callbacks of {@linkcode EncryptionProbe}. */
export interface EncryptionProbeOptions {
  /** Tries to encrypt. Returns `ok`, or the reason and its remedy. */
  readonly probe: () => string | Promise<string>;
  /** Result of an earlier process. */
  readonly memory: EncryptionMemory;
  /**
   * Whether the kernel has a far side, which counts as such a result, also after an upgrade. If a slow try were
   * reported, the host would lose its peers in other sites, and with them its SAs.
   */
  readonly hasFarSide?: boolean;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The answer has changed. */
  readonly onChange: () => void;
}

/** Remembers across restarts, but not across reboots, that the kernel can encrypt. */
export interface EncryptionMemory {
  /** Whether this kernel could encrypt at the last try. */
  read(): boolean;
  /** Stores the result of a try. */
  write(able: boolean): void;
}

/**
 * Finds out whether this kernel supports encrypted networks. Tries once, and again as long as it fails.
 *
 * If an earlier process has succeeded on this kernel, the answer is `ok` at once, and is verified a little
 * later. A try takes as long as several messages to the leader, and a host that has lost its boot key is cut
 * off from its encrypted networks meanwhile. The answer is only reported; security does not depend on it. If
 * the kernel refuses an SA, the pair stays closed, whatever the answer was.
 */
export class EncryptionProbe {
  readonly #options: EncryptionProbeOptions;
  readonly #ability: Ability;
  /** The answer until the first try has ended. */
  #assumed: string = UNTRIED;
  readonly #tries: RepeatingTask;
  /** Whether `start` has resolved: from then on, a changed answer is reported by `onChange`. */
  #isLate = false;

  private constructor(options: EncryptionProbeOptions) {
    this.#options = options;
    this.#ability = new Ability(options.probe);
    this.#tries = new RepeatingTask(options.clock, () => this.#try());
  }

  /** Resolves when there is an answer, or after `PATIENCE_MS`. */
  static async start(options: EncryptionProbeOptions): Promise<EncryptionProbe> {
    const probe = new EncryptionProbe(options);
    if (options.hasFarSide === true || options.memory.read()) {
      probe.#assumed = "ok";
      probe.#isLate = true;
      probe.#tries.later(CHECK_AGAIN_MS);
      return probe;
    }
    await inTime(probe.#tries.want(), options.clock);
    probe.#isLate = true;
    return probe;
  }

  /** `ok`, or why not. */
  get answer(): string {
    return this.#ability.answer ?? this.#assumed;
  }

  /** Stops trying. */
  close(): void {
    this.#tries.close();
  }

  async #try(): Promise<void> {
    const before = this.answer;
    this.#ability.readAgain();
    await this.#ability.look();
    if (this.#tries.isClosed) return;
    const { logger, memory, onChange } = this.#options;
    memory.write(this.answer === "ok");
    if (this.answer !== "ok") this.#tries.later(TRY_AGAIN_MS);
    if (this.answer === before) return;
    logger.info("Checked whether this host supports encrypted networks", {
      encryption: this.answer,
    });
    if (this.#isLate) onChange();
  }
}

/** What the agent's start waits for; null when that takes longer than `PATIENCE_MS`. */
export async function inTime<Result>(work: Promise<Result>, clock: Clock): Promise<Result | null> {
  const { promise: late, resolve } = Promise.withResolvers<null>();
  const cancel = clock.schedule(PATIENCE_MS, () => resolve(null));
  try {
    return await Promise.race([work, late]);
  } finally {
    cancel();
  }
}
