import type { Id, Logger } from "../../../base/mod.ts";
import type { CheckCause, DirectionVerdict, PeerFault } from "../../../model/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import { hostnameOf } from "../nodes/lookup.ts";
import { areFar } from "./check_scope.ts";

/** Maximum number of faults kept for a network: a host behind a closed firewall has one with each peer. */
const MAX_FAULTS = 1_000;
/** Maximum number of faults that `agent status` shows on a host. */
const MAX_LINES = 5;
/** Maximum number of lines that one check writes into the log. */
const MAX_LOGGED = 20;

/** What {@linkcode Faults} needs. */
export interface FaultsOptions {
  readonly logger: Logger;
  readonly state: () => ClusterState;
  /** Whether a node's stream is open. */
  readonly isConnected: (nodeId: Id) => boolean;
}

/** A direction that has neither passed nor a fault. Its next turn may be far off, or never come. */
export interface Doubt extends Pick<DirectionVerdict, "from" | "to"> {
  /** False: it could not be checked. */
  readonly hasFailed: boolean;
  /** The kind of check that is still owed. */
  readonly retryAs: CheckCause;
}

/**
 * Directions in which packets did not come through when they were last tried, in any check. It belongs to one
 * leadership.
 */
export class Faults {
  readonly #options: FaultsOptions;
  /** By network, then by sender and receiver. */
  readonly #faults = new Map<Id, Map<string, DirectionVerdict>>();
  /** With the same keys. */
  readonly #doubts = new Map<Id, Map<string, Doubt>>();
  /** By network: a cache for {@linkcode Faults.hasDoubt}. */
  readonly #doubted = new Map<Id, ReadonlySet<Id>>();
  #suspects = new Set<Id>();
  /** By host: what its `agent status` shows. */
  #lines = new Map<Id, readonly PeerFault[]>();
  /** Lines that the current check has written into the log. */
  #logged = 0;

  constructor(options: FaultsOptions) {
    this.#options = options;
  }

  /** Faults of a network, oldest first. */
  of(networkId: Id): readonly DirectionVerdict[] {
    return [...this.#faults.get(networkId)?.values() ?? []];
  }

  /** Directions whose last check has decided nothing. */
  doubtsOf(networkId: Id): readonly Doubt[] {
    return [...this.#doubts.get(networkId)?.values() ?? []];
  }

  /** Whether the last check between this host and a connected peer has decided nothing. */
  hasDoubt(networkId: Id, nodeId: Id): boolean {
    if (!this.#doubts.has(networkId)) return false;
    const hosts = this.#doubted.get(networkId) ?? new Set(
      this.doubtsOf(networkId).map(({ from, to }) => [from, to])
        .filter((pair) => pair.every(this.#options.isConnected)).flat(),
    );
    this.#doubted.set(networkId, hosts);
    return hosts.has(nodeId);
  }

  /** The hosts of the faults that turns have found within sites since the last call. */
  takeSuspects(): ReadonlySet<Id> {
    const suspects = this.#suspects;
    this.#suspects = new Set();
    return suspects;
  }

  /** One line for each fault between this host and a peer. */
  linesFor(nodeId: Id): readonly PeerFault[] {
    return this.#lines.get(nodeId) ?? [];
  }

  /** Takes one verdict of a check. Call {@linkcode Faults.settle} after the last one. */
  take(networkId: Id, verdict: DirectionVerdict, cause: CheckCause = "asked"): void {
    const { from, to } = verdict;
    const { outcome } = faultOf(verdict);
    const faults = this.#faults.get(networkId) ?? new Map<string, DirectionVerdict>();
    const key = `${from} ${to}`;
    const before = faults.get(key);
    // A turn sends too few frames to show that a fault has ended.
    if (cause === "turn" && before !== undefined) return;
    const isFar = areFar(this.#options.state(), from, to);
    const doubts = this.#doubts.get(networkId) ?? new Map<string, Doubt>();
    // A path between sites may just be found or replaced, so a loss counts when a second check has it, too.
    const isFirstLoss = isFar && cause !== "asked" && before === undefined &&
      verdict.small.outcome !== "ok" && outcome !== "not-checked" && !doubts.get(key)?.hasFailed;
    doubts.delete(key);
    if ((isFirstLoss || outcome === "not-checked") && doubts.size < MAX_FAULTS) {
      const retryAs = isFar ? "fault" : cause === "asked" ? "turn" : cause;
      this.#doubts.set(networkId, doubts.set(key, { from, to, hasFailed: isFirstLoss, retryAs }));
    }
    if (isFirstLoss) return;
    if (outcome === "not-checked") {
      // A busy host keeps its faults. One that is off has none: `agent node ls` says that it is off.
      if (![from, to].every(this.#options.isConnected)) faults.delete(key);
      return;
    }
    if (before === undefined && (outcome === "ok" || faults.size >= MAX_FAULTS)) return;
    this.#faults.set(networkId, faults);
    if (cause === "turn" && !isFar) this.#suspects.add(from).add(to);
    if (outcome === "ok") faults.delete(key);
    else faults.set(key, verdict);
    if (before !== undefined && outcome === faultOf(before).outcome) return;
    if (this.#logged++ < MAX_LOGGED) this.#log(networkId, verdict);
  }

  /** The check is over: updates the lines for the hosts. */
  settle(): void {
    this.#logged = 0;
    this.#doubted.clear();
    this.#updateLines();
  }

  /** Forgets faults between hosts that no longer share the network, and those from before a change of site. */
  prune(): void {
    const state = this.#options.state();
    this.#doubted.clear();
    for (const [networkId, doubts] of this.#doubts) {
      const nodes = new Set(state.nodesOfNetwork(networkId));
      for (const [key, { from, to }] of doubts) {
        if (!nodes.has(from) || !nodes.has(to)) doubts.delete(key);
      }
      if (doubts.size === 0) this.#doubts.delete(networkId);
    }
    if (this.#faults.size === 0) return;
    let isChanged = false;
    for (const [networkId, faults] of this.#faults) {
      const nodes = new Set(state.nodesOfNetwork(networkId));
      for (const [key, { from, to, path }] of faults) {
        const hasMoved = areFar(state, from, to) !== (path !== undefined);
        if (!nodes.has(from) || !nodes.has(to) || hasMoved) isChanged = faults.delete(key);
      }
      if (faults.size === 0) this.#faults.delete(networkId);
    }
    if (isChanged) this.#updateLines();
  }

  #log(networkId: Id, verdict: DirectionVerdict): void {
    const { logger } = this.#options;
    const { outcome, reason } = faultOf(verdict);
    const fields = {
      network: this.#options.state().networks.get(networkId)?.name ?? networkId,
      from: hostnameOf(this.#options.state(), verdict.from),
      to: hostnameOf(this.#options.state(), verdict.to),
    };
    if (outcome === "ok") {
      logger.info("Packets reach the other host again", fields);
    } else {
      logger.warn("Packets do not reach the other host", {
        ...fields,
        size: verdict.small.outcome === "ok" ? "full" : "all",
        blame: outcome,
        reason,
      });
    }
  }

  #updateLines(): void {
    const byNode = new Map<Id, PeerFault[]>();
    for (const [networkId, faults] of this.#faults) {
      const network = this.#options.state().networks.get(networkId)?.name ?? networkId;
      for (const verdict of faults.values()) {
        const { from, to } = verdict;
        const [near, far] = [
          hostnameOf(this.#options.state(), from),
          hostnameOf(this.#options.state(), to),
        ];
        const { reason, ...same } = faultOf(verdict);
        const line = { ...same, text: `${network}, ${near} to ${far}: ${reason}` };
        for (const nodeId of [from, to]) {
          const lines = byNode.get(nodeId);
          if (lines === undefined) byNode.set(nodeId, [line]);
          else lines.push(line);
        }
      }
    }
    this.#lines = new Map([...byNode].map(([nodeId, lines]) => [nodeId, shortened(lines)]));
  }
}

/** When small packets fail, large ones fail for the same reason. */
function faultOf({ small, full }: DirectionVerdict): DirectionVerdict["small"] {
  return small.outcome === "ok" ? full : small;
}

function shortened(lines: readonly PeerFault[]): readonly PeerFault[] {
  const rest = Map.groupBy(lines.slice(MAX_LINES), ({ outcome }) => outcome);
  const more = [...rest].map(([outcome, { length }]) => (
    { outcome, text: `${length} more similar faults. See agent network inspect on a manager` }
  ));
  return [...lines.slice(0, MAX_LINES), ...more];
}
