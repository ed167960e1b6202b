import type { Logger } from "../base/mod.ts";
import { createLockedApp } from "../host/api/mod.ts";
import { serveLockedPlugin } from "../host/docker/mod.ts";
import { serveOnSocket } from "../host/files/mod.ts";
import type { LockableFiles } from "../lib/autolock/mod.ts";
import { onStopSignal, systemClock } from "../lib/sys/mod.ts";
import type { Directories } from "../model/mod.ts";
import { AGENT_VERSION } from "./version.ts";

/**
 * Waits for `agent unlock` if the disk is locked. Until then nothing else of the agent can run, because the host's
 * own TLS key is locked too.
 */
export async function untilUnlocked(
  files: LockableFiles,
  options: Directories & { readonly onWaiting?: (reason: string) => void },
  logger: Logger,
): Promise<"unlocked" | "stopped"> {
  const { neededKeyId } = files;
  if (neededKeyId === null) return "unlocked";
  const reason = "This manager is locked: it does not vote, and changes do not reach this host. " +
    `Run \`agent unlock\` with the key that ends with ${neededKeyId}`;
  const end = Promise.withResolvers<"unlocked" | "stopped">();
  const unlock = (key: string) => {
    files.unlock(key);
    options.onWaiting?.("Unlocked, waiting for a leader");
    end.resolve("unlocked");
  };
  const removeListener = onStopSignal(() => end.resolve("stopped"));
  const server = serveOnSocket(
    options,
    createLockedApp({ reason, unlock }, { logger, agentVersion: AGENT_VERSION }),
  );
  const plugin = serveLockedPlugin(files, systemClock, logger);
  logger.warn(reason);
  options.onWaiting?.(reason);
  await end.promise;
  removeListener();
  await Promise.all([server.shutdown(), plugin?.shutdown()]);
  return end.promise;
}
