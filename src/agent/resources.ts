import type { Directories, HostResources } from "../model/mod.ts";
import { descriptorUse, freeBytes } from "../sys/mod.ts";

/** What this agent can run out of; undefined when it cannot be read. */
export function readResources({ stateDir, runDir }: Directories): HostResources | undefined {
  try {
    const directories = ([["state", stateDir], ["run", runDir]] as const)
      .map(([purpose, path]) => ({ purpose, path, freeBytes: freeBytes(path) }));
    return { directories, ...descriptorUse() };
  } catch {
    // The rest of the status is needed most when something is this wrong.
    return undefined;
  }
}
