import { messageOf } from "../base/mod.ts";
import type { ClusterMachine } from "../cluster/mod.ts";
import type { Store } from "../store/mod.ts";
import type { ManagerOptions } from "./manager.ts";

/** Keeps this manager's disk as the state's setting of autolock says, until the store is closed. */
export function followAutolock(
  store: Pick<Store<unknown>, "watch">,
  machine: ClusterMachine,
  { files, logger, onAutolock, onFailure }: ManagerOptions,
): void {
  const follow = () => {
    const { autolock } = machine.state;
    try {
      if (!files.follow(autolock)) return;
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
