/** What a host does with its kernel when it learns that its node was removed from the cluster. */
import type { Logger } from "../../base/mod.ts";
import { describeCutOffPorts, type Host } from "../../kernel/mod.ts";
import type { ReconciledOverlay } from "./overlay_adapter.ts";

/** Removes all networks and the boot keys. @returns whether nothing is left */
export async function takeDown(
  host: Host,
  overlay: ReconciledOverlay,
  removeKeys: () => void,
  logger: Logger,
): Promise<boolean> {
  try {
    const [problem] = await overlay.removeAll();
    removeKeys();
    if (problem !== undefined) throw new Error(problem.message);
    const advice = describeCutOffPorts(host);
    if (advice !== null) logger.warn("Containers are left on this host", { advice });
    return true;
  } catch (error) {
    logger.error("Not all networks could be removed", { reason: String(error) });
    return false;
  }
}
