/** Decides where a host stands in a rollout, and what it does next. Pure. */
import type { Id } from "../../../base/mod.ts";
import { fitsWindow } from "../../../lib/releases/mod.ts";
import type {
  NewRollout,
  Node,
  ReportedUpgrade,
  Rollout,
  RolloutHost,
  RolloutTurn,
  UpgradeProgress,
} from "../../../model/mod.ts";
import { Level, routersOf } from "../../../protocol/mod.ts";
import { isChosen, type RolloutRun } from "../../state/mod.ts";
import type { LeaderLog } from "../leader_log.ts";
import { hasReached, holdOf, isLive, isOverdue, obstacleOf, openWave } from "./waves.ts";

/** Maximum number of hosts that download at once. */
const MAX_DOWNLOADS = 32;
/** How long a host may miss a rollout's window before the status names it. */
const MISSED_WINDOWS_MS = 48 * 3_600_000;

/** Since this steady time, a host has reported only outside the window of a rollout. */
export interface WindowWait {
  readonly rolloutId: Id;
  readonly sinceMs: number;
}

/** What the leader knows when it decides. */
export interface RolloutContext {
  readonly state: LeaderLog["state"];
  /** Steady time. */
  readonly nowMs: number;
  /** The time of day, since the Unix epoch. */
  readonly timeMs: number;
  /** The hosts that wait for a window. */
  readonly windowWaits: ReadonlyMap<Id, WindowWait>;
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
export interface RolloutDecision
  extends Pick<RolloutHost, "state" | "detail" | "wave" | "isSilent"> {
  readonly action: RolloutAction;
  /** Whether the host needs the release, and its window is closed. */
  readonly awaitsWindow: boolean;
}

/** The facts from which both a host's state and its action follow. */
interface Host {
  readonly node: Node;
  /** Undefined: the rollout has not started. */
  readonly run: RolloutRun | undefined;
  readonly isRunning: boolean;
  readonly isInWindow: boolean;
  /** Why the host gave the release up, in its trial or later. */
  readonly failure: string | null;
  readonly turn: RolloutTurn | undefined;
  readonly progress: UpgradeProgress | undefined;
  readonly isOnTrial: boolean;
  readonly hasVersion: boolean;
  /** It passed its trial but runs an older version again, and its turn can be revised. */
  readonly hasReverted: boolean;
  readonly obstacle: string | null;
}

type Status = readonly [state: RolloutHost["state"], detail?: string | undefined];

const NONE: RolloutAction = { kind: "none" };
const DROP: RolloutAction = { kind: "settle", result: "dropped" };

/** A host's state and next action. The rollout need not have started. */
export function decide(rollout: NewRollout, node: Node, context: RolloutContext): RolloutDecision {
  const host = hostOf(rollout, node, context);
  const [state, detail = ""] = statusOf(rollout, host, context);
  const isSilent = state === "upgraded" && hasGoneSilent(host, context);
  const awaitsWindow = host.isRunning && !host.isInWindow && !host.hasVersion;
  return {
    state,
    detail,
    isSilent,
    awaitsWindow,
    wave: host.turn === undefined || host.turn.isExcused ? null : host.turn.wave,
    action: actionOf(host, context),
  };
}

/** The rollout that a host's report belongs to: one with a turn to settle or finish, or else the newest one that can upgrade it. */
export function rolloutFor(node: Node, context: RolloutContext): Rollout | null {
  const { runs, current } = context.state.rollouts;
  const all = runs.map(({ rollout }) => {
    const host = hostOf(rollout, node, context);
    return { rollout, ...host, settlement: settlementOf(rollout, host) };
  });
  const live = all.filter(({ rollout }) => isLive(rollout));
  const found = all.find(({ turn, settlement }) => turn !== undefined && settlement !== null) ??
    live.find(({ turn, isRunning, isOnTrial }) =>
      turn?.result === "open" && (isRunning || isOnTrial)
    ) ??
    live.find(({ turn, hasReverted, settlement }) =>
      (turn === undefined || turn.result === "open" || hasReverted) && settlement === null
    );
  return found?.rollout ?? current;
}

function hostOf(rollout: NewRollout, node: Node, { state, reports, timeMs }: RolloutContext): Host {
  const { id, version, window, trialMs } = rollout;
  const run = state.rollouts.run(id);
  const report = reports.get(node.id);
  const progress = report?.progress?.rolloutId === id ? report.progress : undefined;
  const localMs = timeMs + 60_000 * (report?.utcOffsetMinutes ?? 0);
  const fallback = report?.fallback?.version === version ? report.fallback : undefined;
  const turn = run?.turns.get(node.id);
  const hasVersion = hasReached(rollout, node.facts.agentVersion);
  return {
    node,
    run,
    isRunning: run?.rollout.state === "running",
    isInWindow: window === undefined || fitsWindow(window, localMs, trialMs),
    failure: fallback?.reason ?? (progress?.phase === "failed" ? progress.detail : null),
    turn,
    progress,
    isOnTrial: showsTrial(report),
    hasVersion,
    hasReverted: turn?.result === "passed" && !hasVersion && run?.rollout.state !== "cancelled" &&
      state.level >= Level.unattended,
    obstacle: obstacleOf(rollout, node, report, { hasAutolock: state.autolock.lockKey !== null }),
  };
}

function hasGoneSilent({ node, turn }: Host, { isReachable }: RolloutContext): boolean {
  return turn?.result === "passed" && !isReachable(node.id);
}

function statusOf(rollout: NewRollout, host: Host, context: RolloutContext): Status {
  const { node, run, turn, progress, isOnTrial, hasVersion, failure, obstacle } = host;
  const { nowMs, isReachable } = context;
  if (turn?.result === "open") {
    if (!isReachable(node.id)) {
      const isLate = isOverdue(rollout, turn, nowMs);
      return [isLate ? "unreachable" : "trial", "It has not answered since its trial began"];
    }
    if (!isOnTrial && !host.isInWindow) return windowStatus(rollout, node, context);
    return host.isRunning || isOnTrial ? ["trial", progress?.detail] : waitingStatus(host);
  }
  if (hasVersion && !isOnTrial) {
    return ["upgraded", hasGoneSilent(host, context) ? "It went silent after its upgrade" : ""];
  }
  if (turn?.result === "failed") return ["failed", turn.reason];
  if (obstacle !== null) return ["unable", obstacle];
  if (failure !== null) return ["failed", failure];
  if (turn !== undefined && !host.hasReverted) {
    return ["unable", "It passed its trial, but runs an older version again"];
  }
  if (!isReachable(node.id)) return ["unreachable"];
  if (progress?.phase === "refused") return ["unable", progress.detail];
  if (progress?.phase === "downloading") return ["downloading", progress.detail];
  if (!host.isInWindow) return windowStatus(rollout, node, context);
  const hold = run === undefined ? null : holdOf(run, nowMs, isReachable);
  return hold !== null ? ["held", hold] : restartBlocker(node, context) ?? waitingStatus(host);
}

function waitingStatus({ run, isRunning }: Host): Status {
  return run === undefined || isRunning
    ? ["waiting"]
    : ["waiting", `The rollout is ${run.rollout.state}`];
}

function windowStatus({ id, window }: NewRollout, node: Node, context: RolloutContext): Status {
  const { nowMs, reports, windowWaits } = context;
  const report = reports.get(node.id);
  const hours = `${window} ${report?.utcOffsetMinutes === undefined ? "UTC" : "local time"}`;
  const wait = windowWaits.get(node.id);
  return wait?.rolloutId === id && nowMs - wait.sinceMs >= MISSED_WINDOWS_MS
    ? [
      "unable",
      `It keeps missing the window, ${hours}. Leave it powered on, or choose a different window`,
    ]
    : ["waiting", `Its window is ${hours}`];
}

function actionOf(host: Host, context: RolloutContext): RolloutAction {
  const { node, run, turn, progress } = host;
  if (run === undefined || host.isOnTrial) return NONE;
  const settlement = settlementOf(run.rollout, host);
  if (settlement !== null) return turn === undefined ? NONE : settlement;
  if (!host.isRunning || (turn !== undefined && turn.result !== "open" && !host.hasReverted)) {
    return NONE;
  }
  if (progress?.phase !== "fetched") {
    return turn !== undefined || mayDownload(run, node, context)
      ? { kind: "download", holdsSlot: progress?.phase !== "refused" }
      : { kind: "queue" };
  }
  if (!host.isInWindow || restartBlocker(node, context) !== null) return NONE;
  if (turn !== undefined) return { kind: "restart" };
  const wave = admittingWave(run, context);
  return wave === null ? NONE : { kind: "admit", wave };
}

/** How the rollout has ended for a host; null if it has not, or if the host's turn says so already. */
function settlementOf(rollout: Rollout, host: Host): RolloutAction | null {
  const { node, turn, progress, hasVersion, failure, obstacle } = host;
  if (host.isOnTrial || turn?.result === "failed") return null;
  if (turn?.result === "passed" && !host.hasReverted) return null;
  if (hasVersion) return { kind: "settle", result: "passed" };
  if (failure !== null) return { kind: "settle", result: "failed", reason: failure };
  // An agent of 0.6.0 reports a fallback only once it has had an order. Any other progress means that it was reinstalled.
  if (host.hasReverted && progress !== undefined) return DROP;
  const hasRefusedTurn = turn !== undefined && progress?.phase === "refused";
  return hasRefusedTurn || obstacle !== null || !isChosen(rollout, node) ? DROP : null;
}

function admittingWave(run: RolloutRun, { nowMs, isReachable }: RolloutContext): number | null {
  const wave = openWave(run, nowMs);
  return wave !== "full" && holdOf(run, nowMs, isReachable) === null ? wave : null;
}

/** Until a trial has passed, only one host gets the release: the canary. After that, downloads run ahead of the waves. */
function mayDownload(run: RolloutRun, node: Node, context: RolloutContext): boolean {
  const { downloading, isReachable } = context;
  const { rollout } = run;
  if (downloading.has(node.id)) return true;
  const downloads = [...downloading].filter(isReachable).length;
  if (rollout.wave > 1 || run.ofWave(rollout.wave).some(({ result }) => result === "passed")) {
    return downloads < MAX_DOWNLOADS;
  }
  return downloads === 0 && !context.isAdmitting && admittingWave(run, context) !== null &&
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
  const { state, reports, isReachable, mayLose } = context;
  const hasOpenTurn = (id: Id): boolean =>
    state.rollouts.runs.some(({ rollout, open }) => isLive(rollout) && open.has(id));
  const isOther = (id: Id): boolean => id !== node.id;
  const managers = node.role === "manager" ? state.managers().map(({ id }) => id) : [];
  // One or two managers never have one to spare.
  const breaksQuorum = managers.length > 2
    ? mayLose() === 0
    : !managers.filter(isOther).every(isReachable);
  if (breaksQuorum) {
    return ["held", "Restarting it would cost the quorum, because another manager is unreachable"];
  }
  const routers = state.routesOfNode(node.id)
    .map((route) => routersOf(route).map(({ nodeId }) => nodeId).filter(isOther));
  if (routers.some((others) => others.length > 0 && !others.some(isReachable))) {
    return ["held", "No other router for its route is reachable"];
  }
  const busy = [...managers.filter(isOther), ...routers.flat()].find((id) =>
    (showsTrial(reports.get(id)) && isReachable(id)) || (hasOpenTurn(id) && !hasOpenTurn(node.id))
  );
  return busy === undefined
    ? null
    : ["waiting", `It upgrades after ${state.nodes.get(busy)?.facts.hostname}`];
}

/** A trial of an earlier rollout counts, too. */
function showsTrial(report: ReportedUpgrade | null | undefined): boolean {
  return report?.progress?.phase === "trial";
}
