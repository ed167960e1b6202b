import { type Clock, type Logger, messageOf, RepeatingTask } from "../../base/mod.ts";
import { identifyResolvConf, restoreResolvConfs } from "../../lib/sys/mod.ts";

/** How often to look whether the host has replaced its `/etc/resolv.conf`. Until then, workloads see that one. */
const LOOK_MS = 1_000;

/** Restores the `/etc/resolv.conf` of commands that `agent exec` has run, when the host replaces its own. */
export class ResolvConfWatch {
  readonly #runDir: string;
  readonly #logger: Logger;
  /** The host's file when it was last looked at; undefined: it may have been replaced while no agent ran. */
  #last: string | null | undefined;
  readonly #looks: RepeatingTask;

  /** Looks at the file until it is closed. */
  constructor(runDir: string, clock: Clock, logger: Logger) {
    this.#runDir = runDir;
    this.#logger = logger;
    this.#looks = new RepeatingTask(clock, () => {
      this.#look();
      this.#looks.onBeat(LOOK_MS);
    });
    this.#looks.later(0);
  }

  /** Stops looking. */
  close(): void {
    this.#looks.close();
  }

  #look(): void {
    const now = identifyResolvConf();
    if (now === this.#last) return;
    this.#last = now;
    try {
      restoreResolvConfs(this.#runDir);
    } catch (error) {
      this.#logger.warn(
        "Some workloads use the host's resolv.conf, and cannot find other workloads by name",
        {
          reason: messageOf(error),
        },
      );
    }
  }
}
