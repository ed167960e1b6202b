import { compareVersions, type Logger, messageOf } from "../../base/mod.ts";
import { versionOfProgram } from "../service/mod.ts";

/** The first release that can revoke a device. */
const FIRST_WITH_DEVICES = "0.7.0";
/** The first release that knows the table of connection limits. */
const FIRST_WITH_LIMITS = "0.8.0";
/** The first release that knows the tables of connection logs. */
const FIRST_WITH_CONNECTION_LOGS = "0.10.0";

/** The version at the path from which this process was started; null if it is unknown. */
export function installedVersion(): string | null {
  return versionOfProgram(Deno.env.get("AGENT_EXECUTABLE") ?? "");
}

/**
 * Deletes the devices' tunnels if the next program could not revoke a device. The stopping agent must do that: in a downgrade,
 * `agent install` is the older program, and a running agent would recreate what a script deletes. Never throws.
 */
export function deleteTunnelsIfDowngraded(
  devices: { deleteTunnels(): void },
  logger: Logger,
  next: string | null = installedVersion(),
): void {
  try {
    if (next !== null && compareVersions(next, FIRST_WITH_DEVICES) < 0) devices.deleteTunnels();
  } catch (error) {
    // The older program still deletes them in its first round, as leftover sandboxes.
    logger.warn("Cannot delete the tunnels before a downgrade", { reason: messageOf(error) });
  }
}

/** Deletes the connection limits if the next program would leave them, for whichever workloads get their addresses. Never throws. */
export function deleteLimitsIfDowngraded(
  limits: { deleteTables(): void },
  logger: Logger,
  next: string | null = installedVersion(),
): void {
  try {
    if (next !== null && compareVersions(next, FIRST_WITH_LIMITS) < 0) limits.deleteTables();
  } catch (error) {
    logger.warn("Cannot delete the table agent_limits before a downgrade", {
      reason: messageOf(error),
    });
  }
}

/** Whether the next program would leave the tables of connection logs in the kernel, where they keep networks tracked. */
export function nextLacksConnectionLogs(next: string | null = installedVersion()): boolean {
  return next !== null && compareVersions(next, FIRST_WITH_CONNECTION_LOGS) < 0;
}
