import { type Logger, pause } from "../../../base/mod.ts";
import { systemClock } from "../../../lib/sys/mod.ts";
import type { Projection } from "../../../model/mod.ts";
import { PLUGIN_SOCKET } from "../../docker/mod.ts";
import { isThere } from "../../files/mod.ts";
import type { TrialLog, TrialTerms } from "../trial.ts";
import { type AgentSight, namespaceOf, patienceMsOf } from "../verdict.ts";
import { planProbes, type TrialProbe } from "./probe.ts";
import { passingProbes, probeName } from "./probe_watch.ts";
import { probeRunner } from "./run_probe.ts";

/** What {@linkcode findProbes} needs from the running agent. */
export interface BaselineOptions {
  /** The path of its socket. */
  readonly socket: string;
  readonly logger: Logger;
  readonly look: () => AgentSight;
  readonly projection: () => Projection | null;
}

/** Finds the probes that this agent passes, just before a trial. */
export async function findProbes(
  { socket, logger, look, projection }: BaselineOptions,
  { sha256, trialMs }: TrialTerms,
  { last }: TrialLog,
): Promise<readonly TrialProbe[]> {
  // After a doubtful trial, this baseline decides who is to blame. So the agent first gets as long as the new program
  // had: to repair what that broke, and to report the faults that take time to show.
  if (last?.sha256 === sha256 && last.ends.at(-1) === "doubtful") {
    await pause(systemClock, Math.max(patienceMsOf(trialMs) - performance.now(), 0));
  }
  const attachments = look().attachments.filter((one) => isThere(namespaceOf(one)));
  return await passingProbes(
    planProbes(projection(), attachments, { hasDocker: isThere(PLUGIN_SOCKET) }),
    { clock: systemClock, run: probeRunner(socket, () => attachments) },
    (probe, reason) =>
      logger.info("The trial skips a probe that already fails", {
        probe: probeName(probe),
        reason,
      }),
  );
}
