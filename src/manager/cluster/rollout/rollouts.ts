import { type Id, type Logger, messageOf } from "../../../base/mod.ts";
import type {
  NewRollout,
  Node,
  NodeReport,
  ReportedUpgrade,
  Rollout,
  RolloutHost,
  UpgradeOffer,
  UpgradeOrder,
} from "../../../model/mod.ts";
import type { LeaderLog } from "../leader_log.ts";
import { decide, type RolloutContext } from "./decision.ts";
import { isChosen } from "./waves.ts";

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
    this.#said.set(node.id, said ?? null);
    const { current, statements } = this.#log.state.rollouts;
    const reported = { ...node, facts: { ...node.facts, agentVersion } };
    const offer = current === null
      ? undefined
      : await this.#step(current, reported).catch((error) => {
        this.#options.logger.debug("The rollout waits", { reason: messageOf(error) });
        return undefined;
      });
    const keys = said &&
      statements.findLast(({ number, signer }) =>
        number > said.keyNumber && said.keys.includes(signer)
      );
    const isLive = current?.state === "running" || current?.state === "paused";
    if (keys === undefined && !isLive) return undefined;
    return {
      rolloutId: isLive ? current.id : null,
      mirror: isLive && node.role === "manager" ? current.programs : undefined,
      keys: keys && { text: keys.text, signature: keys.signature },
      offer,
    };
  }

  /** What a node has last said; null: it has no release key; undefined: it has not reported to this leader. */
  saidBy(nodeId: Id): ReportedUpgrade | null | undefined {
    return this.#said.get(nodeId);
  }

  /** The hosts of a rollout, which need not have begun. */
  hostsOf(rollout: NewRollout): RolloutHost[] {
    const context = this.#context();
    return context.state.nodes.values().filter((node) => isChosen(rollout, node)).map((node) => {
      const { state, wave, detail } = decide(rollout, node, context);
      const { hostname, agentVersion } = node.facts;
      return { nodeId: node.id, hostname, agentVersion, state, wave, detail };
    }).toArray();
  }

  forget(nodeId: Id): void {
    this.#said.delete(nodeId);
    this.#downloading.delete(nodeId);
  }

  #context(): RolloutContext {
    return {
      state: this.#log.state,
      nowMs: this.#log.now().steadyMs,
      reports: this.#said,
      downloading: this.#downloading,
      isAdmitting: this.#pendingAdmissions > 0,
      isReachable: this.#options.isReachable,
      mayLose: this.#options.mayLose,
    };
  }

  /** Carries out the decision for a node. */
  async #step(rollout: Rollout, node: Node): Promise<UpgradeOffer | undefined> {
    const { action } = decide(rollout, node, this.#context());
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
      return this.#log.state.rollouts.turns.has(node.id);
    }).finally(() => this.#pendingAdmissions--);
    this.#admissions = admitted.catch(() => {});
    return admitted;
  }
}
