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

/** Each wave is this many times as large as the one before. The first has one host. */
const GROWTH = 4;
/** Maximum number of hosts that take the places of those without a result. A release may be what has silenced them. */
const MAX_SUBSTITUTES = 2;
/** How long a turn holds up its wave, beside four times the length of a trial. */
const SLACK_MS = 120_000;

/** The wave in which one more host may begin its trial now; null: it must wait. @param turns those of the newest wave */
export function openWave(
  rollout: Rollout,
  turns: readonly RolloutTurn[],
  nowMs: number,
): number | null {
  const { wave, maxWave, trialMs } = rollout;
  const passed = turns.filter(({ result }) => result === "passed").length;
  const open = turns.filter(({ result }) => result === "open");
  const overdue = open.filter(({ sinceMs }) => nowMs - sinceMs > 4 * trialMs + SLACK_MS).length;
  if (passed > 0 && overdue > Math.max(passed, MAX_SUBSTITUTES)) return null;
  const places = Math.min(GROWTH ** (wave - 1), maxWave) +
    (passed === 0 ? Math.min(overdue, MAX_SUBSTITUTES) : 0);
  if (passed + open.length < places) return wave;
  return passed > 0 && overdue === open.length ? wave + 1 : null;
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
