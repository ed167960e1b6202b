import { type Clock, type Logger, messageOf, RepeatingTask } from "../../base/mod.ts";
import { type Host, pathDigest } from "../../kernel/mod.ts";
import type { Projection } from "../../model/mod.ts";
import { hostsOf, reachIn } from "../../protocol/mod.ts";

/** How often to check the routes: the kernel does not announce every change that affects them. */
const LOOK_MS = 5_000;

/** Ports of {@linkcode PathWatch}. */
export interface PathWatchOptions {
  readonly host: Host;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly projection: () => Projection | null;
  /** Counters of repairs and of the guard's drops: a change counts as a changed path. */
  readonly alarms: () => readonly number[];
}

/** Notices when a route to another host of this site changes, or an IPsec policy had to be repaired. */
export class PathWatch {
  readonly #options: PathWatchOptions;
  #revision: number;
  /** Result of the last check. */
  #last: { readonly peers: string; readonly paths: string } | null = null;
  readonly #looks: RepeatingTask;

  /** Checks the paths every few seconds until it is closed. */
  constructor(options: PathWatchOptions) {
    this.#options = options;
    // A restarted agent begins with a number that it has not used before.
    this.#revision = options.clock.nowMs();
    this.#looks = new RepeatingTask(options.clock, async () => {
      await this.#look();
      this.#looks.onBeat(LOOK_MS);
    });
    this.#looks.onBeat(LOOK_MS);
  }

  /** A different number after each change. */
  get revision(): number {
    return this.#revision;
  }

  /** Stops checking. */
  close(): void {
    this.#looks.close();
  }

  /** Never rejects. */
  async #look(): Promise<void> {
    const { projection, alarms, logger } = this.#options;
    const present = projection();
    if (present === null) return;
    const { node, networks } = present;
    const reachOf = reachIn(present);
    const peers = new Set<string>();
    for (const { endpoints } of networks) {
      for (const host of hostsOf(endpoints)) {
        if (reachOf(host)?.side === "near") peers.add(host.vtepAddress);
      }
    }
    peers.delete(node.vtepAddress);
    const known = [...peers].sort();
    try {
      const digest = await pathDigest(this.#options, node.vtepAddress, known);
      const now = { peers: known.join(), paths: [digest, ...alarms()].join() };
      // A changed set of peers does not count: new peers are checked anyway.
      const isSamePeers = this.#last?.peers === now.peers;
      if (isSamePeers && this.#last?.paths !== now.paths) this.#revision++;
      this.#last = now;
    } catch (error) {
      logger.warn("The routes to other hosts could not be checked", {
        reason: messageOf(error),
      });
    }
  }
}
