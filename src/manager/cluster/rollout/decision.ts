/** Decides where a host stands in a rollout, and what it does next. Pure. */
import type { Id } from "../../../base/mod.ts";
import type {
  NewRollout,
  Node,
  ReportedUpgrade,
  Rollout,
  RolloutHost,
  RolloutTurn,
  UpgradeProgress,
} from "../../../model/mod.ts";
import { routersOf } from "../../../protocol/mod.ts";
import type { LeaderLog } from "../leader_log.ts";
import { hasReached, isChosen, isHeld, isOverdue, obstacleOf, openWave } from "./waves.ts";

/** Maximum number of hosts that download at once. */
const MAX_DOWNLOADS = 32;

/** What the leader knows when it decides. */
export interface RolloutContext {
  readonly state: LeaderLog["state"];
  readonly nowMs: number;
  /** The last report of each host. Null: it has no release key. */
  readonly reports: ReadonlyMap<Id, ReportedUpgrade | null>;
  /** The hosts that hold a download slot. */
  readonly downloading: ReadonlySet<Id>;
  /** Whether a host's admission is being written to the log. */
  readonly isAdmitting: boolean;
  readonly isReachable: (nodeId: Id) => boolean;
  /** How many of the reachable managers can fail without loss of the quorum. */
  readonly mayLose: () => number;
}

/** What the leader does in response to a host's report. */
export type RolloutAction =
  | { readonly kind: "none" }
  /** The host wants a download slot, and gets none yet. */
  | { readonly kind: "queue" }
  | { readonly kind: "download"; readonly holdsSlot: boolean }
  /** Open the host's turn, then let it restart. */
  | { readonly kind: "admit"; readonly wave: number }
  /** Let it restart: its turn is open already. */
  | { readonly kind: "restart" }
  | { readonly kind: "settle"; readonly result: "passed" | "dropped" }
  | { readonly kind: "settle"; readonly result: "failed"; readonly reason: string };

/** The result of {@linkcode decide}. */
export interface RolloutDecision extends Pick<RolloutHost, "state" | "detail" | "wave"> {
  readonly action: RolloutAction;
}

/** The facts from which both a host's state and its action follow. */
interface Host {
  readonly node: Node;
  /** Undefined: the rollout has not started. */
  readonly started: Rollout | undefined;
  readonly turn: RolloutTurn | undefined;
  readonly progress: UpgradeProgress | undefined;
  readonly isOnTrial: boolean;
  readonly hasVersion: boolean;
  readonly obstacle: string | null;
}

type Status = readonly [state: RolloutHost["state"], detail?: string | undefined];

const NONE: RolloutAction = { kind: "none" };

/** A host's state and next action. The rollout need not have started. */
export function decide(rollout: NewRollout, node: Node, context: RolloutContext): RolloutDecision {
  const host = hostOf(rollout, node, context);
  const [state, detail = ""] = statusOf(rollout, host, context);
  return { state, detail, wave: host.turn?.wave ?? null, action: actionOf(host, context) };
}

function hostOf(rollout: NewRollout, node: Node, { state, reports }: RolloutContext): Host {
  const { current, turns } = state.rollouts;
  const started = current?.id === rollout.id ? current : undefined;
  const report = reports.get(node.id);
  return {
    node,
    started,
    turn: started && turns.get(node.id),
    progress: report?.progress?.rolloutId === rollout.id ? report.progress : undefined,
    isOnTrial: showsTrial(report),
    hasVersion: hasReached(rollout, node.facts.agentVersion),
    obstacle: obstacleOf(rollout, node, report, { hasAutolock: state.autolock.lockKey !== null }),
  };
}

function statusOf(rollout: NewRollout, host: Host, context: RolloutContext): Status {
  const { node, started, turn, progress, isOnTrial, hasVersion, obstacle } = host;
  if (turn?.result === "open") {
    if (context.isReachable(node.id)) {
      return [started?.state === "running" || isOnTrial ? "trial" : "waiting", progress?.detail];
    }
    const isLate = isOverdue(rollout, turn, context.nowMs);
    return [isLate ? "unreachable" : "trial", "It has not answered since its trial began"];
  }
  if (hasVersion && !isOnTrial) return ["upgraded"];
  if (turn?.result === "failed") return ["failed", turn.reason];
  if (turn !== undefined) return ["unable", "A person has installed an older program since"];
  if (obstacle !== null) return ["unable", obstacle];
  if (!context.isReachable(node.id)) return ["unreachable"];
  if (progress?.phase === "refused") return ["unable", progress.detail];
  if (progress?.phase === "downloading") return ["downloading", progress.detail];
  if (started !== undefined && isHeld(started, context.state.rollouts, context.nowMs)) {
    return ["held", "Too many hosts have gone silent in their trials"];
  }
  return restartBlocker(node, context) ?? ["waiting"];
}

function actionOf(host: Host, context: RolloutContext): RolloutAction {
  const { node, started: rollout, turn, progress } = host;
  if (rollout === undefined || host.isOnTrial || (turn && turn.result !== "open")) return NONE;
  const settlement = settlementOf(rollout, host);
  if (settlement !== null) return turn === undefined ? NONE : settlement;
  if (rollout.state !== "running") return NONE;
  if (progress?.phase !== "fetched") {
    return turn !== undefined || mayDownload(rollout, node, context)
      ? { kind: "download", holdsSlot: progress?.phase !== "refused" }
      : { kind: "queue" };
  }
  if (restartBlocker(node, context) !== null) return NONE;
  if (turn !== undefined) return { kind: "restart" };
  const wave = openWave(rollout, context.state.rollouts, context.nowMs);
  return typeof wave === "number" ? { kind: "admit", wave } : NONE;
}

/** How the rollout has ended for a host; null if it has not. */
function settlementOf(rollout: Rollout, host: Host): RolloutAction | null {
  const { node, turn, progress, hasVersion, obstacle } = host;
  if (hasVersion) return { kind: "settle", result: "passed" };
  if (progress?.phase === "failed") {
    return { kind: "settle", result: "failed", reason: progress.detail ?? "" };
  }
  const hasRefusedTurn = turn !== undefined && progress?.phase === "refused";
  return hasRefusedTurn || obstacle !== null || !isChosen(rollout, node)
    ? { kind: "settle", result: "dropped" }
    : null;
}

/** Until a trial has passed, only one host gets the release: the canary. After that, downloads run ahead of the waves. */
function mayDownload(rollout: Rollout, node: Node, context: RolloutContext): boolean {
  const { state: { rollouts }, downloading, isReachable } = context;
  if (downloading.has(node.id)) return true;
  const downloads = [...downloading].filter(isReachable).length;
  if (rollout.wave > 1 || rollouts.ofWave(rollout.wave).some(({ result }) => result === "passed")) {
    return downloads < MAX_DOWNLOADS;
  }
  return downloads === 0 && !context.isAdmitting &&
    typeof openWave(rollout, rollouts, context.nowMs) === "number" &&
    restartBlocker(node, context) === null &&
    !(node.role === "manager" && hasWaitingWorker(rollout, context));
}

/** A worker makes a better canary, because its failure costs less. The search stops at the first one. */
function hasWaitingWorker(rollout: Rollout, context: RolloutContext): boolean {
  return context.state.nodes.values().some((node) =>
    node.role === "worker" && isChosen(rollout, node) &&
    statusOf(rollout, hostOf(rollout, node, context), context)[0] === "waiting"
  );
}

/** Why a node's agent must not restart now: a fellow manager or router is down, or is restarting itself. */
function restartBlocker(node: Node, context: RolloutContext): Status | null {
  const { state, state: { rollouts: { open } }, reports, isReachable, mayLose } = context;
  const isOther = (id: Id): boolean => id !== node.id;
  const managers = node.role === "manager" ? state.managers().map(({ id }) => id) : [];
  // One or two managers never have one to spare.
  const breaksQuorum = managers.length > 2
    ? mayLose() === 0
    : !managers.filter(isOther).every(isReachable);
  if (breaksQuorum) {
    return ["held", "Its restart would cost the quorum: a different manager does not answer"];
  }
  const routers = state.routesOfNode(node.id)
    .map((route) => routersOf(route).map(({ nodeId }) => nodeId).filter(isOther));
  if (routers.some((others) => others.length > 0 && !others.some(isReachable))) {
    return ["held", "No other router of its route answers"];
  }
  const busy = [...managers.filter(isOther), ...routers.flat()].find((id) =>
    (showsTrial(reports.get(id)) && isReachable(id)) || (open.has(id) && !open.has(node.id))
  );
  return busy === undefined
    ? null
    : ["waiting", `It goes after ${state.nodes.get(busy)?.facts.hostname}`];
}

/** A trial of an earlier rollout counts, too. */
function showsTrial(report: ReportedUpgrade | null | undefined): boolean {
  return report?.progress?.phase === "trial";
}
