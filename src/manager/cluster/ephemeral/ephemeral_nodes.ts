import {
  type Cancel,
  type Clock,
  type Id,
  type Logger,
  messageOf,
  plainDuration,
  RepeatingTask,
} from "../../../base/mod.ts";
import type { Liveness, Node, Token } from "../../../model/mod.ts";
import type { Applied } from "../../state/mod.ts";
import type { LeaderLog } from "../leader_log.ts";
import { FIRST_REPORT_MS, type Presence } from "../nodes/presence.ts";
import { UnavailableError } from "../unavailable_error.ts";
import { conflictingMembers, type JoinClaims } from "./conflicts.ts";
import { Outages } from "./outages.ts";

/** How long a node must be silent before a joining host can displace it. A restart of its agent takes much less. */
const DISPLACE_AFTER_MS = 60_000;
/** How long overdue nodes are collected, so that hosts which stopped together cost one key rotation. */
const BATCH_MS = 15_000;
/** Maximum number of removals in a batch. Key rotations wait until it ends. */
const MAX_BATCH = 256;

/** What {@linkcode EphemeralNodes} needs. */
export interface EphemeralNodesOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly presence: Presence;
  /** The leader's node. */
  readonly selfId: Id;
  /** Whether the node has a stream to this leader. */
  readonly isConnected: (nodeId: Id) => boolean;
  /** Runs `work`, and begins no epoch until it has ended. */
  readonly deferRotations: (work: () => Promise<void>) => Promise<void>;
}

interface Watch {
  readonly removeAfterMs: number;
  /** Monotonic time of the node's last report, or else of the start of this watch. */
  silentSinceMs: number;
  hasReported: boolean;
  cancelTimer: Cancel;
}

type EvictionLog = Pick<LeaderLog, "state" | "commit">;

/**
 * Decides when an ephemeral node is gone. Only silence that this leader has measured on its monotonic clock counts, so an
 * election, a restore or a wrong clock removes nobody.
 */
export class EphemeralNodes {
  readonly #log: EvictionLog;
  readonly #options: EphemeralNodesOptions;
  readonly #outages: Outages;
  readonly #batches: RepeatingTask;
  readonly #watches = new Map<Id, Watch>();
  /** Nodes whose timer has expired. */
  readonly #overdue = new Set<Id>();
  #isPaused = false;

  constructor(log: EvictionLog, options: EphemeralNodesOptions) {
    this.#log = log;
    this.#options = options;
    this.#outages = new Outages(options.clock, options.presence, options.selfId);
    this.#batches = new RepeatingTask(options.clock, async () => {
      await options.deferRotations(() => this.#removeBatch());
      if (this.#overdue.size > 0) this.#batches.later(BATCH_MS);
    });
    for (const id of log.state.nodes.keys()) this.#follow(id);
  }

  /** Notices joins and promotions, whose outcomes name the node. A host may vanish before its first report. */
  onApplied({ outcome }: Applied): void {
    if (outcome.ok && typeof outcome.value.id === "string") this.#follow(outcome.value.id);
  }

  /** Call it after each report. */
  heard(nodeId: Id): void {
    const watch = this.#watches.get(nodeId);
    if (watch === undefined) return;
    watch.silentSinceMs = this.#options.clock.monotonicMs();
    watch.hasReported = true;
    if (this.#overdue.delete(nodeId)) this.#checkDeadline(nodeId, watch);
  }

  /**
   * The nodes that must make way for a host that joins this site. The state refuses all other conflicts.
   *
   * @param site undefined if it is new or not known yet
   * @throws {UnavailableError} while an ephemeral node is in the way and cannot be displaced yet, so that the host retries
   */
  displacedBy(token: Token, claims: JoinClaims, site: string | undefined): readonly Node[] {
    if (token.removeAfterMs === undefined) return [];
    this.#outages.noteJoin();
    const members = conflictingMembers(this.#log.state, claims, site);
    if (members.some(({ removeAfterMs }) => removeAfterMs === undefined)) return [];
    const hasStalled = this.#outages.hasStalledWithin(DISPLACE_AFTER_MS);
    const holder = members.find(({ id, tokenId }) =>
      tokenId !== token.id || hasStalled || !this.#isGone(id, DISPLACE_AFTER_MS)
    );
    if (holder === undefined) return members;
    const condition = holder.tokenId === token.id
      ? `It can be replaced once it has been unreachable for ${plainDuration(DISPLACE_AFTER_MS)}`
      : "It joined with a different token, so it must be removed first";
    throw new UnavailableError(
      "unavailable",
      `The ephemeral node ${holder.facts.hostname} has this host's name or address. ${condition}`,
    );
  }

  /** What keeps the cluster from removing this ephemeral node, if anything. */
  obstacleTo(nodeId: Id): Liveness["removalBlockedBy"] {
    if (!this.#watches.has(nodeId)) return undefined;
    if (this.#log.state.isRouter(nodeId)) return "routes";
    return this.#isPaused && this.#overdue.has(nodeId) ? "outage" : undefined;
  }

  forget(nodeId: Id): void {
    this.#watches.get(nodeId)?.cancelTimer();
    this.#watches.delete(nodeId);
    this.#overdue.delete(nodeId);
    if (this.#overdue.size === 0) this.#isPaused = false;
  }

  close(): void {
    this.#batches.close();
    for (const id of this.#watches.keys()) this.forget(id);
  }

  #follow(nodeId: Id): void {
    const removeAfterMs = this.#log.state.nodes.get(nodeId)?.removeAfterMs;
    if (removeAfterMs === undefined) return this.forget(nodeId);
    if (this.#watches.has(nodeId) || this.#batches.isClosed) return;
    const silentSinceMs = this.#options.clock.monotonicMs();
    const watch = { removeAfterMs, silentSinceMs, hasReported: false, cancelTimer: () => {} };
    this.#watches.set(nodeId, watch);
    this.#checkDeadline(nodeId, watch);
  }

  /** Reports move the deadline without touching the timer, which is set again when it fires early. */
  #checkDeadline(nodeId: Id, watch: Watch): void {
    const { clock } = this.#options;
    const leftMs = watch.silentSinceMs + watch.removeAfterMs - clock.monotonicMs();
    if (leftMs > 0) {
      watch.cancelTimer = clock.schedule(leftMs, () => this.#checkDeadline(nodeId, watch));
      return;
    }
    this.#overdue.add(nodeId);
    this.#batches.later(BATCH_MS);
  }

  /** Whether the node is unreachable, and has been silent for this long (default: its own timeout). */
  #isGone(nodeId: Id, silenceMs?: number): boolean {
    const { clock, presence, isConnected } = this.#options;
    const watch = this.#watches.get(nodeId);
    if (watch === undefined || isConnected(nodeId) || !presence.isSilent(nodeId)) return false;
    return clock.monotonicMs() - watch.silentSinceMs >=
      Math.max(silenceMs ?? watch.removeAfterMs, watch.hasReported ? 0 : FIRST_REPORT_MS);
  }

  async #removeBatch(): Promise<void> {
    const { state } = this.#log;
    const { logger } = this.#options;
    const due = [...this.#overdue].filter((id) => this.#isGone(id) && !state.isRouter(id));
    const wasPaused = this.#isPaused;
    this.#isPaused = due.length > 0 && this.#outages.isSuspected(state.nodes.values());
    if (this.#isPaused) {
      if (!wasPaused) logger.warn("Removal of ephemeral nodes is paused during a possible outage");
      return;
    }
    for (const id of due.slice(0, MAX_BATCH)) {
      // It may have returned during the previous write.
      if (!this.#isGone(id)) continue;
      const fields = { node: id, hostname: state.nodes.get(id)?.facts.hostname ?? id };
      // Without `ifRole`, a node that was just promoted would lose its vote before the state refuses.
      const body = { id, isEviction: true, ifRole: "worker" } as const;
      try {
        await this.#log.commit("leader", { kind: "node.remove", body });
        logger.info("Removed an unreachable ephemeral node", fields);
      } catch (error) {
        logger.warn("Could not remove an ephemeral node", { ...fields, reason: messageOf(error) });
        return;
      }
    }
  }
}
