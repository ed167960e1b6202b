/** Which host of a rollout may go on; pure. */
import { compareVersions } from "../../../base/mod.ts";
import type {
  NewRollout,
  Node,
  ReportedUpgrade,
  Rollout,
  RolloutTurn,
} from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import type { RolloutFacts } from "../../state/mod.ts";

/** Each wave is this many times as large as the one before. The first has one host. */
const GROWTH = 4;
/** Maximum number of turns without a result beside which a rollout goes on. The release may be what has silenced their hosts. */
const MAX_OVERDUE = 2;
/** How long a turn holds up its wave, beside four times the length of a trial. */
const SLACK_MS = 120_000;

/** Whether a turn should have had its result by now. */
export function isOverdue(
  { trialMs }: NewRollout,
  { result, sinceMs }: RolloutTurn,
  nowMs: number,
): boolean {
  return result === "open" && nowMs - sinceMs > 4 * trialMs + SLACK_MS;
}

/** Whether so many turns are overdue that no further host may begin its trial. */
export function isHeld(rollout: Rollout, { open }: RolloutFacts, nowMs: number): boolean {
  const overdue = [...open.values()].filter((turn) => isOverdue(rollout, turn, nowMs));
  return overdue.length > MAX_OVERDUE + rollout.maxFailures;
}

/** The wave in which one more host may begin its trial now. `held`: none, until hosts that are overdue come back. */
export function openWave(
  rollout: Rollout,
  facts: RolloutFacts,
  nowMs: number,
): number | "full" | "held" {
  const { wave, maxWave } = rollout;
  const isLate = (turn: RolloutTurn): boolean => isOverdue(rollout, turn, nowMs);
  if (isHeld(rollout, facts, nowMs)) return "held";
  // A different host takes the place of one that has failed or is overdue.
  const turns = facts.ofWave(wave).filter((turn) => turn.result !== "failed" && !isLate(turn));
  if (turns.length < Math.min(GROWTH ** (wave - 1), maxWave)) return wave;
  return turns.every(({ result }) => result === "passed") ? wave + 1 : "full";
}

/** Whether a node has the labels of a rollout. */
export function isChosen({ labels }: NewRollout, node: Node): boolean {
  return Object.entries(labels).every(([key, value]) => node.labels[key] === value);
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
    return "A manager with autolock needs a person after each restart: upgrade it by hand";
  }
  if (said === undefined) return null;
  if (said?.obstacle) return said.obstacle;
  if (said === null || said.keys.length === 0) {
    return "It has no release key: run agent upgrade trust there";
  }
  if (!said.keys.includes(rollout.signer)) return `${rollout.signer} is none of its release keys`;
  return rollout.programs.some(({ architecture }) => architecture === said.architecture)
    ? null
    : `The release has no program for ${said.architecture}`;
}
