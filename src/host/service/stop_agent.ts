import { pause } from "../../base/mod.ts";
import { type FileLock, lockFile, systemClock } from "../../lib/sys/mod.ts";
import type { Directories } from "../../model/mod.ts";
import { pathsOf } from "../files/mod.ts";
import { ServiceError } from "./service.ts";

const STOP_DEADLINE_MS = 15_000;
const LOOK_AGAIN_MS = 20;

/** Ends the agent, and waits for its lock: until the lock is free, the agent may still change the kernel. */
export async function stopAgent(directories: Directories): Promise<FileLock> {
  const { lock: path } = pathsOf(directories);
  const endMs = systemClock.monotonicMs() + STOP_DEADLINE_MS;
  let asked: number | null = null;
  for (;;) {
    const answer = lockFile(path);
    if (answer.kind === "locked") return answer.lock;
    const { holderPid } = answer;
    if (holderPid !== null && holderPid !== asked) {
      endProcess(holderPid);
      asked = holderPid;
    }
    if (systemClock.monotonicMs() > endMs) {
      throw new ServiceError(
        `The agent (process ${holderPid ?? "unknown"}) did not stop. ` +
          "Kill it, then run `agent leave --force`",
      );
    }
    await pause(systemClock, LOOK_AGAIN_MS);
  }
}

/** Ignores a process that has already ended, for example because the cluster has removed the node. */
function endProcess(pid: number): void {
  try {
    Deno.kill(pid, "SIGTERM");
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
}
