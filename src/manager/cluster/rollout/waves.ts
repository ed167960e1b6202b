/** Which host of a rollout may go on; pure. */
import { compareVersions, type Id } from "../../../base/mod.ts";
import type {
  NewRollout,
  Node,
  ReportedUpgrade,
  Rollout,
  RolloutTurn,
} from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import type { RolloutRun } from "../../state/mod.ts";

/** Each wave is this many times as large as the one before. The first has one host. */
const GROWTH = 4;
/** Maximum number of turns without a result beside which a rollout goes on. The release may be what has silenced their hosts. */
const MAX_OVERDUE = 2;
/** How long a turn holds up its wave, beside four times the length of a trial. */
const SLACK_MS = 120_000;

/** Minimum number of upgraded hosts, from the latest waves, whose silence is checked. It bounds the work for a report. */
const SILENCE_SAMPLE = 64;

/** Whether a turn should have had its result by now. */
export function isOverdue(
  { trialMs }: NewRollout,
  { result, sinceMs }: RolloutTurn,
  nowMs: number,
): boolean {
  return result === "open" && nowMs - sinceMs > 4 * trialMs + SLACK_MS;
}

/** Why no further host may begin its trial until silent hosts come back; null if the waves can continue. */
export function holdOf(
  run: RolloutRun,
  nowMs: number,
  isReachable: (nodeId: Id) => boolean,
): string | null {
  const { rollout, open } = run;
  const overdue = [...open.values()].filter((turn) => isOverdue(rollout, turn, nowMs));
  if (overdue.length > MAX_OVERDUE + rollout.maxFailures) {
    return "Too many hosts stopped responding during their trials";
  }
  const passed: RolloutTurn[] = [];
  for (let wave = rollout.wave; wave >= 0 && passed.length < SILENCE_SAMPLE; wave--) {
    // Wave 0 is inherited, and can be as large as the fleet.
    const turns = run.ofWave(wave, wave === 0 ? SILENCE_SAMPLE : Infinity);
    passed.push(...turns.filter(({ result, isExcused }) => result === "passed" && !isExcused));
  }
  return 2 * passed.filter(({ id }) => !isReachable(id)).length > passed.length
    ? "Most upgraded hosts have stopped responding. " +
      "If the release is not the cause, start the rollout again"
    : null;
}

/** The wave in which one more host may begin its trial now. */
export function openWave(run: RolloutRun, nowMs: number): number | "full" {
  const { rollout, rollout: { wave, maxWave } } = run;
  const isLate = (turn: RolloutTurn): boolean => isOverdue(rollout, turn, nowMs);
  // A different host takes the place of one that has failed or is overdue.
  const turns = run.ofWave(wave).filter((turn) => turn.result !== "failed" && !isLate(turn));
  if (turns.length < Math.min(GROWTH ** (wave - 1), maxWave)) return wave;
  return turns.every(({ result }) => result === "passed") ? wave + 1 : "full";
}

/** Whether a rollout's trials may continue. */
export function isLive({ state }: Rollout): boolean {
  return state === "running" || state === "paused";
}

/** Whether a version is that of a rollout, or a later one. */
export function hasReached({ version }: NewRollout, agentVersion: string): boolean {
  return compareVersions(agentVersion, version) >= 0;
}

/**
 * Why a host cannot take a release; null: nothing is known against it.
 *
 * @param said null: it has no release key; undefined: it has not reported to this leader
 */
export function obstacleOf(
  rollout: NewRollout,
  node: Node,
  said: ReportedUpgrade | null | undefined,
  { hasAutolock }: { readonly hasAutolock: boolean },
): string | null {
  if (node.facts.featureLevel < Level.fleets) {
    return "Its agent is older than 0.6.0: upgrade it by hand";
  }
  if (node.role === "manager" && hasAutolock) {
    return "A manager with autolock must be unlocked after each restart: upgrade it by hand";
  }
  if (said === undefined) return null;
  if (said?.obstacle) return said.obstacle;
  if (said === null || said.keys.length === 0) {
    return "It has no release key. Run agent upgrade trust on that host";
  }
  if (said.withdrawn?.includes(rollout.version)) return `Version ${rollout.version} was withdrawn`;
  if (!said.keys.includes(rollout.signer)) {
    return `${rollout.signer} is not one of its release keys. ` +
      "Sign the release with a current key, and restart the rollout";
  }
  return rollout.programs.some(({ architecture }) => architecture === said.architecture)
    ? null
    : `The release has no program for ${said.architecture}`;
}
