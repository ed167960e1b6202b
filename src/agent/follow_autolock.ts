import { messageOf } from "../base/mod.ts";
import { IdentityStore } from "../host/mod.ts";
import { spkiHashOf } from "../lib/ca/mod.ts";
import type { ClusterMachine } from "../manager/cluster/mod.ts";
import type { Store } from "../manager/store/mod.ts";
import type { ManagerOptions } from "./manager.ts";

/**
 * Keeps this manager's disk as the state's setting of autolock says, until the store is closed.
 *
 * A new manager replays the log, and passes settings whose unlock keys were thrown away long ago. So a state counts
 * only if it has this host's present key on record. The host got that key when it became a manager, or later.
 */
export function followAutolock(
  store: Pick<Store<unknown>, "watch">,
  machine: ClusterMachine,
  { files, logger, onAutolock, onFailure }: Pick<
    ManagerOptions,
    "files" | "logger" | "onAutolock" | "onFailure"
  >,
): void {
  const follow = () => {
    const { autolock } = machine.state;
    if (autolock.revision <= files.revision) return;
    try {
      const { certificate } = new IdentityStore(files).readTls();
      if (machine.state.nodeBySpki(spkiHashOf(certificate)) === undefined) return;
      files.follow(autolock);
    } catch (error) {
      // It is not known which of the two sets of keys is on the disk now. The next start finds out.
      logger.error("The disk refuses the change of autolock", { reason: messageOf(error) });
      return onFailure("failed");
    }
    logger.info(`Autolock is ${autolock.lockKey === null ? "off" : "on"} for this disk`);
    // Not at once: the store is in the middle of a step.
    queueMicrotask(() => onAutolock?.());
  };
  store.watch(follow);
  follow();
}
