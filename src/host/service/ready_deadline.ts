import process from "node:process";

const USUAL_MS = 30_000;
/** An agent needs a few times the CPU time of the command that starts it. The rest is room for other load. */
const TIMES_OWN_CPU = 20;

/**
 * How long a command waits for the agent that it has started. On a very slow host the wait grows with the CPU time that
 * the command itself has needed so far.
 */
export function readyDeadlineMs(ownCpuMs: number = cpuMs()): number {
  return Math.max(USUAL_MS, TIMES_OWN_CPU * ownCpuMs);
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
