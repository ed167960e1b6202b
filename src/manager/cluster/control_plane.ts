import { type Clock, type Id, type Logger, newId, type Random } from "../../base/mod.ts";
import type { NodeHeaders } from "../../model/mod.ts";
import type { CaReply } from "../../protocol/schema/mod.ts";
import type { Control, LeaderControl } from "../api/mod.ts";
import type { Applied, ClusterState } from "../state/mod.ts";
import { type Leadership, NotLeaderError, type Store } from "../store/mod.ts";
import type { ClusterMachine } from "./cluster_machine.ts";
import { Leader } from "./leader.ts";
import { managerAddresses } from "./nodes/lookup.ts";
import { RejectedError } from "./rejected_error.ts";
import { answerOf } from "./unavailable_error.ts";

/** What {@linkcode ControlPlane} needs. */
export interface ControlPlaneOptions extends Pick<Control, "programs"> {
  /** The log. */
  readonly store: Store<Applied>;
  /** The state that the store feeds. */
  readonly machine: ClusterMachine;
  /** Time. */
  readonly clock: Clock;
  /** Randomness. */
  readonly random: Random;
  /** Where log lines go. */
  readonly logger: Logger;
  /** The links from this manager's earlier keys to its present one; none by default. */
  readonly keyLinks?: () => readonly string[];
  /** Called when nodes or operators are removed, or nodes have a new role: their connections have to end. */
  readonly onRemoved: (nodeIds: readonly Id[]) => void;
}

/**
 * A manager's half of the control plane, behind the API. Most of it works only on the leader: a
 * follower refuses these calls, with the leader's address.
 */
export class ControlPlane implements Control {
  readonly #options: ControlPlaneOptions;
  readonly #unwatch: readonly (() => void)[];
  #leader: Leader | null = null;
  #leaderEnded: Promise<void> = Promise.resolve();
  #peers: ReadonlySet<Id>;

  /** Begins to serve; {@linkcode ControlPlane.close} ends it. */
  constructor(options: ControlPlaneOptions) {
    this.#options = options;
    this.#peers = this.#peersNow();
    const { store } = options;
    this.#unwatch = [
      store.watch((results) => this.#onApplied(results)),
      store.watchLeadership((leadership) => this.#onLeadership(leadership)),
    ];
  }

  /** The state as of the last applied entry: for checks that every connection makes. */
  get state(): ClusterState {
    return this.#options.machine.state;
  }

  /** The programs that this manager keeps for rollouts. */
  get programs(): Control["programs"] {
    return this.#options.programs;
  }

  /** Whether this manager leads. */
  get leads(): boolean {
    return this.#leader !== null;
  }

  /** A new id for an object about to be made. */
  newId(): Id {
    return newId(this.#options.random);
  }

  /** The state time that an entry would carry now: this manager's wall clock. */
  stateTimeMs(): number {
    return this.#options.clock.nowMs();
  }

  /** The steady time. On a follower it is that of the last entry. */
  steadyMs(): number {
    return (this.#leader?.now() ?? this.state.now).steadyMs;
  }

  /**
   * Checks the headers of a node's request, which came from the address and port `peer`.
   *
   * @throws {UnavailableError} when the node knows a later incarnation, or a different one of this generation
   * @throws {RejectedError | UnavailableError} when a different machine is that node
   */
  heard(nodeId: Id, headers: NodeHeaders, peer: string): void {
    // A follower may lag behind, so it only names the leader.
    this.#leader?.heard(nodeId, headers, peer);
  }

  /**
   * The cluster's roots, which are not secret.
   *
   * @throws {RejectedError} `no-cluster` on a manager that has not heard from a leader yet
   */
  ca(): CaReply {
    if (!this.state.exists) {
      const message =
        "This manager is still joining and has not heard from a leader yet. Try another manager";
      throw new RejectedError({ code: "no-cluster", message });
    }
    const { clusterId, authority: { roots }, rootHistory: { replaced } } = this.state;
    const keyLinks = this.#options.keyLinks?.() ?? [];
    return {
      v: 1,
      clusterId,
      keyLinks,
      roots,
      ...(replaced.length > 0 && { replaced }),
      plainVxlanPort: this.state.settings.plainVxlanPort,
      level: this.state.level,
      incarnation: { generation: this.state.generation, id: this.state.incarnation },
    };
  }

  /**
   * The functions of the leader.
   *
   * @throws {UnavailableError} when this manager does not lead
   */
  leader(): LeaderControl {
    if (this.#leader !== null) return this.#leader;
    const { store } = this.#options;
    throw answerOf(new NotLeaderError(store.leader), store.status().id);
  }

  /** Ends every stream at once, and resolves when its work has ended. The caller closes the store. */
  close(): Promise<void> {
    for (const end of this.#unwatch) end();
    this.#onLeadership(null);
    return this.#leaderEnded;
  }

  #onLeadership(leadership: Leadership | null): void {
    if (this.#leader !== null) this.#leaderEnded = this.#leader.close();
    this.#leader = leadership === null
      ? null
      : new Leader({ ...this.#options, state: () => this.state, leadership });
  }

  #onApplied(results: readonly Applied[]): void {
    this.#leader?.onApplied(results);
    const removed = new Set<Id>();
    for (const { changed: { removedNodes, reroledNodes } } of results) {
      for (const nodeId of [...removedNodes, ...reroledNodes]) removed.add(nodeId);
    }
    // A snapshot does not name removed nodes. A worker's long poll at a follower ends by itself.
    const peers = this.#peersNow();
    for (const id of this.#peers) if (!peers.has(id)) removed.add(id);
    this.#peers = peers;
    if (removed.size > 0) this.#options.onRemoved([...removed]);
  }

  #peersNow(): ReadonlySet<Id> {
    return new Set([
      ...managerAddresses(this.state).map(({ id }) => id),
      ...this.state.operators.keys(),
    ]);
  }
}
