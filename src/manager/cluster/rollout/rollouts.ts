import { type Id, type Logger, messageOf } from "../../../base/mod.ts";
import type {
  NewRollout,
  Node,
  NodeReport,
  ReportedUpgrade,
  Rollout,
  RolloutHost,
  RolloutTurn,
  UpgradeOffer,
  UpgradeOrder,
  UpgradeProgress,
} from "../../../model/mod.ts";
import { routersOf } from "../../../protocol/mod.ts";
import type { LeaderLog } from "../leader_log.ts";
import { hasReached, isChosen, isOverdue, obstacleOf, openWave } from "./waves.ts";

/** Maximum number of hosts that download at once. */
const MAX_DOWNLOADS = 32;

/** What {@linkcode Rollouts} needs. */
export interface RolloutsOptions {
  readonly logger: Logger;
  readonly isReachable: (nodeId: Id) => boolean;
  /** How many of the managers that answer may fail without the loss of the quorum. */
  readonly mayLose: () => number;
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
    const offer = current === null
      ? undefined
      : await this.#step(current, node, agentVersion).catch((error) => {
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
    const { nodes, rollouts: { current, turns } } = this.#log.state;
    return nodes.values().filter((node) => isChosen(rollout, node)).map((node) => {
      const turn = current?.id === rollout.id ? turns.get(node.id) : undefined;
      const [state, detail = ""] = this.#standingOf(rollout, node, turn);
      const { hostname, agentVersion } = node.facts;
      return { nodeId: node.id, hostname, agentVersion, state, wave: turn?.wave ?? null, detail };
    }).toArray();
  }

  forget(nodeId: Id): void {
    this.#said.delete(nodeId);
    this.#downloading.delete(nodeId);
  }

  #standingOf(
    rollout: NewRollout,
    node: Node,
    turn: RolloutTurn | undefined,
  ): [RolloutHost["state"], (string | undefined)?] {
    const progress = this.#progressOf(rollout, node.id);
    if (turn?.result === "open") {
      if (!this.#options.isReachable(node.id)) {
        const isLate = isOverdue(rollout, turn, this.#log.now().steadyMs);
        return [isLate ? "unreachable" : "trial", "It has not answered since its trial began"];
      }
      return [
        this.#log.state.rollouts.current?.state === "running" || this.#isOnTrial(node.id)
          ? "trial"
          : "waiting",
        progress?.detail,
      ];
    }
    if (hasReached(rollout, node.facts.agentVersion) && !this.#isOnTrial(node.id)) {
      return ["upgraded"];
    }
    if (turn?.result === "failed") return ["failed", turn.reason];
    if (turn !== undefined) return ["unable", "A person has installed an older program since"];
    const obstacle = this.#obstacleOf(rollout, node);
    if (obstacle !== null) return ["unable", obstacle];
    if (!this.#options.isReachable(node.id)) return ["unreachable"];
    if (progress?.phase === "refused") return ["unable", progress.detail];
    if (progress?.phase === "downloading") return ["downloading", progress.detail];
    const { current } = this.#log.state.rollouts;
    if (current?.id === rollout.id && this.#openWave(current) === "held") {
      return ["held", "Too many hosts have gone silent in their trials"];
    }
    const lack = this.#lackOf(node);
    return lack === null ? ["waiting", this.#holdOf(node) ?? ""] : ["held", lack];
  }

  async #step(
    rollout: Rollout,
    node: Node,
    agentVersion: string,
  ): Promise<UpgradeOffer | undefined> {
    const { id: rolloutId, release, trialMs, programs } = rollout;
    const wasDownloading = this.#downloading.delete(node.id);
    if (this.#isOnTrial(node.id)) return undefined;
    const { phase, detail: reason = "" } = this.#progressOf(rollout, node.id) ?? {};
    const turn = this.#log.state.rollouts.turns.get(node.id);
    const result = hasReached(rollout, agentVersion)
      ? "passed"
      : phase === "failed"
      ? "failed"
      : !isChosen(rollout, node) || this.#obstacleOf(rollout, node) !== null ||
          (turn && phase === "refused")
      ? "dropped"
      : null;
    if (result !== null && turn?.result === "open") {
      await this.#log.commit("leader", {
        kind: "rollout.settle",
        body: { rolloutId, nodeId: node.id, result, ...(result === "failed" && { reason }) },
      });
    }
    if (result !== null || (turn?.result ?? "open") !== "open" || rollout.state !== "running") {
      return undefined;
    }
    const program = programs.find(({ architecture }) =>
      architecture === this.#said.get(node.id)?.architecture
    );
    const offer = { release, trialMs, sizeBytes: program?.sizeBytes ?? 0, mayTry: false };
    if (phase === "fetched") {
      return await this.#admit(rolloutId, node) ? { ...offer, mayTry: true } : undefined;
    }
    if (!wasDownloading && turn === undefined && !this.#mayDownload(rollout, node)) {
      return undefined;
    }
    if (phase !== "refused") this.#downloading.add(node.id);
    return offer;
  }

  /** Until a trial has passed, only the next host gets the release. From then on, downloads run ahead of the waves. */
  #mayDownload(rollout: Rollout, node: Node): boolean {
    for (const id of this.#downloading) {
      if (!this.#options.isReachable(id)) this.#downloading.delete(id);
    }
    const turns = this.#log.state.rollouts.ofWave(rollout.wave);
    if (rollout.wave > 1 || turns.some(({ result }) => result === "passed")) {
      return this.#downloading.size < MAX_DOWNLOADS;
    }
    return this.#downloading.size === 0 &&
      typeof this.#openWave(rollout) === "number" &&
      this.#holdOf(node) === null && !(node.role === "manager" && this.#hasWaitingWorker(rollout));
  }

  /** A worker goes first, because its failure costs less. The search ends at the first one. */
  #hasWaitingWorker(rollout: Rollout): boolean {
    const { nodes, rollouts: { turns } } = this.#log.state;
    return nodes.values().some((node) =>
      node.role === "worker" && isChosen(rollout, node) &&
      this.#standingOf(rollout, node, turns.get(node.id))[0] === "waiting"
    );
  }

  /** Resolves with whether the node may begin its trial now. */
  #admit(rolloutId: Id, node: Node): Promise<boolean> {
    // The place of the first host stays taken while its turn is written.
    this.#downloading.add(node.id);
    const admitted = this.#admissions.then(async () => {
      const { rollouts, rollouts: { current } } = this.#log.state;
      if (current?.id !== rolloutId || current.state !== "running" || this.#holdOf(node) !== null) {
        return false;
      }
      if (rollouts.turns.has(node.id)) return true;
      const wave = this.#openWave(current);
      if (typeof wave !== "number") return false;
      await this.#log.commit("leader", {
        kind: "rollout.admit",
        body: { rolloutId, nodeId: node.id, wave },
      });
      return rollouts.turns.has(node.id);
    }).finally(() => this.#downloading.delete(node.id));
    this.#admissions = admitted.catch(() => {});
    return admitted;
  }

  #openWave(rollout: Rollout): ReturnType<typeof openWave> {
    return openWave(rollout, this.#log.state.rollouts, this.#log.now().steadyMs);
  }

  /** Why the agent of a node must not restart now, or null. */
  #holdOf(node: Node): string | null {
    const { state, state: { rollouts: { open } } } = this.#log;
    const partners = [
      ...node.role === "manager" ? state.managers().map(({ id }) => id) : [],
      ...this.#routersBeside(node).flat(),
    ];
    const busy = partners.find((id) =>
      id !== node.id &&
      ((this.#isOnTrial(id) && this.#options.isReachable(id)) ||
        (open.has(id) && !open.has(node.id)))
    );
    return busy === undefined
      ? this.#lackOf(node)
      : `It goes after ${state.nodes.get(busy)?.facts.hostname}`;
  }

  /** Which partner must come back before that, or null. */
  #lackOf(node: Node): string | null {
    const { isReachable, mayLose } = this.#options;
    const managers = node.role === "manager" ? this.#log.state.managers() : [];
    // One or two managers never have one to spare.
    const isNeeded = managers.length > 2
      ? mayLose() === 0
      : managers.some(({ id }) => id !== node.id && !isReachable(id));
    if (isNeeded) return "Its restart would cost the quorum: a different manager does not answer";
    return this.#routersBeside(node).some((others) =>
        others.length > 0 && !others.some(isReachable)
      )
      ? "No other router of its route answers"
      : null;
  }

  /** For each route of a node, the other routers. */
  #routersBeside({ id }: Node): readonly (readonly Id[])[] {
    return this.#log.state.routesOfNode(id).map((route) =>
      routersOf(route).map(({ nodeId }) => nodeId).filter((one) => one !== id)
    );
  }

  #isOnTrial(nodeId: Id): boolean {
    return this.#said.get(nodeId)?.progress?.phase === "trial";
  }

  #progressOf({ id }: NewRollout, nodeId: Id): UpgradeProgress | undefined {
    const progress = this.#said.get(nodeId)?.progress;
    return progress?.rolloutId === id ? progress : undefined;
  }

  #obstacleOf(rollout: NewRollout, node: Node): string | null {
    const hasAutolock = this.#log.state.autolock.lockKey !== null;
    return obstacleOf(rollout, node, this.#said.get(node.id), { hasAutolock });
  }
}
