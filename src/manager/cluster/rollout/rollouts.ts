import { type Id, type Logger, messageOf, safeReason, truncate } from "../../../base/mod.ts";
import type {
  KeyStatement,
  NewRollout,
  Node,
  NodeReport,
  ReportedUpgrade,
  Rollout,
  RolloutHost,
  SignedText,
  UpgradeOffer,
  UpgradeOrder,
} from "../../../model/mod.ts";
import { isChosen, type RolloutFacts } from "../../state/mod.ts";
import type { LeaderLog } from "../leader_log.ts";
import { decide, type RolloutContext, rolloutFor, type WindowWait } from "./decision.ts";
import { isLive } from "./waves.ts";

/** Maximum length of the reason in `rollout.settle`. */
const MAX_REASON = 1024;

/** What {@linkcode Rollouts} needs. */
export interface RolloutsOptions extends Pick<RolloutContext, "isReachable" | "mayLose"> {
  readonly logger: Logger;
}

/** Leads a rollout. Each step is the answer to a report of the host that takes it, so there is no timer and no pass over the hosts. */
export class Rollouts {
  readonly #log: Pick<LeaderLog, "state" | "now" | "commit">;
  readonly #options: RolloutsOptions;
  /** Null: the host has no release key. */
  readonly #said = new Map<Id, ReportedUpgrade | null>();
  readonly #downloading = new Set<Id>();
  readonly #windowWaits = new Map<Id, WindowWait>();
  /** Each admission sees the one before. */
  #admissions: Promise<unknown> = Promise.resolve();
  #pendingAdmissions = 0;

  constructor(log: Pick<LeaderLog, "state" | "now" | "commit">, options: RolloutsOptions) {
    this.#log = log;
    this.#options = options;
  }

  /** The order for a node that has reported. Never rejects: its next report tries again. */
  async take(
    node: Node,
    report: Pick<NodeReport, "upgrade" | "hostFaults" | "facts">,
  ): Promise<UpgradeOrder | undefined> {
    // An agent that has just started does not know the format level, and leaves out both fields.
    if (report.hostFaults === undefined) return undefined;
    const { upgrade: said, facts: { agentVersion } } = report;
    this.#said.set(node.id, said === undefined ? null : withSafeReasons(said));
    const reported = { ...node, facts: { ...node.facts, agentVersion } };
    const rollout = rolloutFor(reported, this.#context());
    const offer = rollout === null
      ? undefined
      : await this.#step(rollout, reported).catch((error) => {
        this.#options.logger.debug("The rollout waits", { reason: messageOf(error) });
        return undefined;
      });
    const { rollouts } = this.#log.state;
    const live = rollouts.runs.map((run) => run.rollout).filter(isLive);
    const own = live.find(({ id }) => id === rollout?.id);
    const statements = said && statementsFor(said, rollouts);
    if (live.length === 0 && !statements?.keys && !statements?.withdrawals) return undefined;
    return {
      rolloutId: own?.id ?? null,
      ...(node.role === "manager" && {
        mirror: own?.programs,
        retained: rollouts.runs.flatMap(({ rollout }) =>
          rollout === own || rollout.state === "cancelled" ? [] : rollout.programs
        ),
      }),
      ...statements,
      offer,
    };
  }

  /** What a node has last said; null: it has no release key; undefined: it has not reported to this leader. */
  saidBy(nodeId: Id): ReportedUpgrade | null | undefined {
    return this.#said.get(nodeId);
  }

  /** The hosts of a rollout, which need not have begun. An earlier rollout omits those that another one is upgrading. */
  hostsOf(rollout: NewRollout): RolloutHost[] {
    const context = this.#context();
    const { nodes, rollouts } = context.state;
    const newer = rollouts.runs.slice(
      0,
      Math.max(0, rollouts.runs.findIndex((run) => run.rollout.id === rollout.id)),
    )
      .map((run) => run.rollout).filter(isLive);
    const isTakenOver = (node: Node): boolean =>
      newer.some((other) => isChosen(other, node)) && rolloutFor(node, context)?.id !== rollout.id;
    return nodes.values().filter((node) => isChosen(rollout, node) && !isTakenOver(node)).map(
      (node) => {
        const { state, wave, detail, isSilent } = decide(rollout, node, context);
        const { hostname, agentVersion } = node.facts;
        // A leader of 0.7.0 may have stored it.
        const shown = safeReason(detail);
        return { nodeId: node.id, hostname, agentVersion, state, wave, detail: shown, isSilent };
      },
    ).toArray();
  }

  forget(nodeId: Id): void {
    this.#said.delete(nodeId);
    this.#windowWaits.delete(nodeId);
    this.#downloading.delete(nodeId);
  }

  #context(): RolloutContext {
    const { steadyMs, timeMs } = this.#log.now();
    return {
      state: this.#log.state,
      nowMs: steadyMs,
      timeMs,
      windowWaits: this.#windowWaits,
      reports: this.#said,
      downloading: this.#downloading,
      isAdmitting: this.#pendingAdmissions > 0,
      isReachable: this.#options.isReachable,
      mayLose: this.#options.mayLose,
    };
  }

  /** Carries out the decision for a node. */
  async #step(rollout: Rollout, node: Node): Promise<UpgradeOffer | undefined> {
    const context = this.#context();
    const { action, awaitsWindow } = decide(rollout, node, context);
    if (!awaitsWindow) this.#windowWaits.delete(node.id);
    else if (this.#windowWaits.get(node.id)?.rolloutId !== rollout.id) {
      this.#windowWaits.set(node.id, { rolloutId: rollout.id, sinceMs: context.nowMs });
    }
    const hadSlot = this.#downloading.delete(node.id);
    switch (action.kind) {
      case "none":
        return undefined;
      case "queue":
        this.#reclaimSlots();
        return undefined;
      case "download":
        if (!hadSlot) this.#reclaimSlots();
        if (action.holdsSlot) this.#downloading.add(node.id);
        return this.#offer(rollout, node);
      case "admit":
      case "restart":
        return await this.#admit(rollout, node)
          ? { ...this.#offer(rollout, node), mayTry: true }
          : undefined;
      case "settle": {
        const { kind: _, ...result } = action;
        const body = { rolloutId: rollout.id, nodeId: node.id, ...result };
        await this.#log.commit("leader", { kind: "rollout.settle", body });
        return undefined;
      }
    }
  }

  #offer({ release, trialMs, programs }: Rollout, node: Node): UpgradeOffer {
    const { architecture } = this.#said.get(node.id) ?? {};
    const program = programs.find((one) => one.architecture === architecture);
    return { release, trialMs, sizeBytes: program?.sizeBytes ?? 0, mayTry: false };
  }

  /** An unreachable host loses its download slot when another host asks for one. */
  #reclaimSlots(): void {
    for (const id of this.#downloading) {
      if (!this.#options.isReachable(id)) this.#downloading.delete(id);
    }
  }

  /** Resolves with whether the node may begin its trial now. */
  #admit(rollout: Rollout, node: Node): Promise<boolean> {
    this.#pendingAdmissions++;
    const admitted = this.#admissions.then(async () => {
      // An admission ahead of this one may have filled the wave, or restarted a fellow manager.
      const { action } = decide(rollout, node, this.#context());
      if (action.kind !== "admit") return action.kind === "restart";
      await this.#log.commit("leader", {
        kind: "rollout.admit",
        body: { rolloutId: rollout.id, nodeId: node.id, wave: action.wave },
      });
      return this.#log.state.rollouts.run(rollout.id)?.turns.has(node.id) ?? false;
    }).finally(() => this.#pendingAdmissions--);
    this.#admissions = admitted.catch(() => {});
    return admitted;
  }
}

/** A host that has fallen back to 0.7.0 quotes its log unfiltered. */
function withSafeReasons(said: ReportedUpgrade): ReportedUpgrade {
  const { progress, fallback } = said;
  const safe = (reason: string): string => truncate(safeReason(reason), MAX_REASON - 1);
  return {
    ...said,
    progress: progress && { ...progress, detail: safe(progress.detail) },
    ...(fallback && { fallback: { ...fallback, reason: safe(fallback.reason) } }),
  };
}

/** The signed statements that a host would accept now. A host without a withdrawal number knows no withdrawals. */
function statementsFor(
  { keys, keyNumber, withdrawalNumber = Infinity }: ReportedUpgrade,
  { statements, withdrawals }: RolloutFacts,
): Pick<UpgradeOrder, "keys" | "withdrawals"> {
  const after = (last: number, all: readonly KeyStatement[]): SignedText[] =>
    all.filter(({ number, signer }) => number > last && keys.includes(signer))
      .map(({ text, signature }) => ({ text, signature }));
  const due = after(withdrawalNumber, withdrawals.toSorted((a, b) => a.number - b.number));
  return { keys: after(keyNumber, statements).at(-1), ...(due.length > 0 && { withdrawals: due }) };
}
