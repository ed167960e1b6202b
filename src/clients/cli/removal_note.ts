import { DEFAULT_DIRECTORIES, StateLocation } from "../../lib/layout/mod.ts";
import { formatRemoval, parseRemoval, type Removal, REMOVAL_FILE } from "../../protocol/mod.ts";
import { socketPath } from "./api/api_caller.ts";

/** Why no agent answers on this socket, if the cluster has removed the host. Only the default socket has a known state directory. */
export function removalBehind(socket: string): string | null {
  if (socket !== socketPath(DEFAULT_DIRECTORIES.runDir)) return null;
  try {
    const removal = removalIn(new StateLocation().find());
    return removal && `The agent is not running. ${formatRemoval(removal)}`;
  } catch {
    // The link to the state directory cannot be trusted.
    return null;
  }
}

/** The removal that a state directory records, if any. */
export function removalIn(stateDir: string): Removal | null {
  try {
    return parseRemoval(Deno.readTextFileSync(`${stateDir}/${REMOVAL_FILE}`));
  } catch {
    // There is no such file, or this user may not read it.
    return null;
  }
}
