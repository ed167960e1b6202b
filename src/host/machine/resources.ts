import { descriptorUse, freeBytes } from "../../lib/sys/mod.ts";
import { MAX_POOLED_PER_ADDRESS } from "../../lib/tls/mod.ts";
import type { Directories, HostResources } from "../../model/mod.ts";

/** Minimum of free space with which a membership begins, or a manager begins again. */
const MIN_ROOM_BYTES = 1_000_000;
/**
 * Minimum number of descriptors that attachments leave, so that the agent can still answer, repair and detach. A burst
 * of attachments opens its connections to the leader only after it was admitted.
 */
const SPARE_DESCRIPTORS = 48 + MAX_POOLED_PER_ADDRESS;
/** Number of descriptors that the gateway opens for each workload when it reads all of them. */
const WORKLOAD_DESCRIPTORS = 2;

/** @throws {Error} a shortage, when the disk of this directory is nearly full */
export function requireRoom(directory: string): void {
  if (freeBytes(directory) < MIN_ROOM_BYTES) {
    throw new Error(`There is no space left in ${directory}`);
  }
}

/** @throws {Error} a shortage, when the agent has too few descriptors left for this many attachments */
export function requireSpareDescriptors(attachments: number): void {
  const { openFiles, maxOpenFiles } = descriptorUse();
  const needed = openFiles + attachments * WORKLOAD_DESCRIPTORS + SPARE_DESCRIPTORS;
  if (needed > maxOpenFiles) {
    throw new Error(
      `One more workload would need too many open files: ${needed}, with a limit of ${maxOpenFiles}`,
    );
  }
}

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
