/** Watches the new program until its trial is decided. */
import { type Logger, pause } from "../../base/mod.ts";
import { systemClock } from "../../lib/sys/mod.ts";
import type { Attachment } from "../../model/mod.ts";
import { isThere } from "../files/mod.ts";
import type { CandidateProcess } from "./candidate_process.ts";
import { ProbeWatch } from "./probes/probe_watch.ts";
import { probeRunner } from "./probes/run_probe.ts";
import { newFaults } from "./regressions.ts";
import { type OpenTrial, RESTART_CODE } from "./trial.ts";
import { type AgentSight, complaintAbout, type TrialClock, type TrialOutcome } from "./verdict.ts";

/** Time between two looks at the new program. */
const LOOK_MS = 1_000;
/** How long it may take to answer one. */
const ANSWER_MS = 5_000;

/** How the judge reaches the new program. */
export interface WatchOptions {
  /** The path of the agent's socket. */
  readonly socket: string;
  /** Asks the agent that has the socket. */
  readonly look: () => Promise<AgentSight>;
  readonly logger: Logger;
}

interface RunningTrial {
  readonly trial: OpenTrial;
  readonly child: CandidateProcess;
  readonly clock: TrialClock;
  /** Whether the judge has been told to stop. */
  readonly isStopped: () => boolean;
}

/** Resolves with the verdict. The program may still be running. */
export async function watchCandidate(
  { socket, look, logger }: WatchOptions,
  { trial, child, clock, isStopped }: RunningTrial,
): Promise<TrialOutcome | "passed"> {
  let attachments: readonly Attachment[] = [];
  const run = probeRunner(socket, () => attachments);
  const probes = new ProbeWatch(trial.probes ?? [], { clock: systemClock, run });
  const exited = new AbortController();
  void child.ended.then(() => exited.abort());
  try {
    for (;;) {
      const beganMs = systemClock.monotonicMs();
      await pause(systemClock, LOOK_MS, exited.signal);
      if (isStopped()) return await outcomeOfStop(child);
      if (exited.signal.aborted) return await outcomeOfExit(child);
      const sight = await Promise.race([
        look().catch(() => null),
        pause(systemClock, ANSWER_MS, exited.signal).then(() => null),
      ]);
      attachments = sight?.attachments ?? attachments;
      const complaint = complaintAbout(sight, trial, isThere);
      // Until the program is ready, a probe would test the kernel as the old program left it.
      if (complaint === null) probes.start();
      const failures = new Map([
        ...probes.failures,
        ...newFaults(sight?.status.hostFaults ?? [], trial.baseline.hostFaults ?? []),
      ]);
      const end = clock.count(systemClock.monotonicMs() - beganMs, complaint, failures);
      if (end === "passed") return end;
      if (end === null) continue;
      // The verdict has room for only one cause.
      for (const other of complaint === null ? failures.values() : []) {
        if (other !== end) logger.warn(other.reason);
      }
      return { ...end, reason: child.explain(end.reason) };
    }
  } finally {
    await probes.close();
  }
}

async function outcomeOfExit(child: CandidateProcess): Promise<TrialOutcome> {
  const { code, reason } = await child.ended;
  return code === RESTART_CODE
    ? { kind: "withdrawn", reason: "The rollout was stopped" }
    : { kind: "failed", reason };
}

/** With the unit of 0.6.0, systemd stops the whole service after an OOM kill: `OOMPolicy=` in systemd.service(5). */
async function outcomeOfStop(child: CandidateProcess): Promise<TrialOutcome> {
  await child.stop();
  const { isOutOfMemory, reason } = await child.ended;
  return isOutOfMemory
    ? { kind: "failed", reason }
    : { kind: "withdrawn", reason: "The service was stopped during the trial" };
}
