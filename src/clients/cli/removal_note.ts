import { DEFAULT_DIRECTORIES, StateLocation } from "../../lib/layout/mod.ts";
import { formatRemoval, parseRemoval, REMOVAL_FILE } from "../../protocol/mod.ts";
import { socketPath } from "./api/api_caller.ts";

/** Why no agent answers on this socket, if the cluster has removed the host. Only the default socket has a known state directory. */
export function removalBehind(socket: string): string | null {
  if (socket !== socketPath(DEFAULT_DIRECTORIES.runDir)) return null;
  try {
    const text = Deno.readTextFileSync(`${new StateLocation().find()}/${REMOVAL_FILE}`);
    return `The agent is not running. ${formatRemoval(parseRemoval(text))}`;
  } catch {
    // There is no such file, or this user may not read it.
    return null;
  }
}
