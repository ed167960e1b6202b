import type { Clock, Id } from "../../../base/mod.ts";
import type { Node, Token } from "../../../model/mod.ts";
import { isRelay } from "../../../protocol/mod.ts";
import type { LeaderLog } from "../leader_log.ts";
import type { Presence } from "../nodes/presence.ts";
import { JOIN_GAP_MS } from "./outages.ts";

/**
 * Tells whether a whole group is silent. A group is the ephemeral nodes of one token. They share their firewall rules, so one
 * mistake cuts all of them off, and hearing other hosts proves nothing about them.
 */
export class ScalingGroups {
  readonly #log: Pick<LeaderLog, "state">;
  readonly #clock: Clock;
  readonly #presence: Presence;
  /** The monotonic time of the latest join attempt that speaks for a token's group, or for a single node. */
  readonly #joinsAtMs = new Map<Id | null, number>();
  readonly #hadWorkloads = new Set<Id>();

  constructor(log: Pick<LeaderLog, "state">, clock: Clock, presence: Presence) {
    this.#log = log;
    this.#clock = clock;
    this.#presence = presence;
  }

  /**
   * A joining host shows that its group can reach the leader. If no member of its site reports, it speaks for them too:
   * none of them can confirm its address, so it is admitted only after their removal.
   */
  noteJoin(token: Token, site: string | undefined): void {
    const nowMs = this.#clock.monotonicMs();
    for (const id of this.#joinsAtMs.keys()) if (!this.#isJoining(id)) this.#joinsAtMs.delete(id);
    this.#joinsAtMs.set(token.id, nowMs);
    const members = this.#log.state.siteMembers.get(site ?? "") ?? new Set<Id>();
    if (!members.values().every((id) => this.#presence.isSilent(id))) return;
    for (const id of members) this.#joinsAtMs.set(id, nowMs);
  }

  /** An ephemeral node has reported. */
  heard(nodeId: Id): void {
    if (!this.#hadWorkloads.has(nodeId) && this.#hasWorkloads(nodeId)) {
      this.#hadWorkloads.add(nodeId);
    }
  }

  forget(nodeId: Id): void {
    this.#hadWorkloads.delete(nodeId);
  }

  /** The nodes whose whole group is silent. A group of one counts only if its host may carry traffic. */
  silentAmong(ephemeralIds: Iterable<Id>): ReadonlySet<Id> {
    const nodes = [...ephemeralIds].flatMap((id) => this.#log.state.nodes.get(id) ?? []);
    const silent = [...Map.groupBy(nodes, ({ tokenId }) => tokenId)].filter(([tokenId, group]) =>
      !this.#isJoining(tokenId) && group.every(({ id }) => this.#presence.isSilent(id)) &&
      (group.length > 1 || group.some((node) => this.#mayCarryTraffic(node)))
    );
    const ids = silent.flatMap(([, group]) => group.map(({ id }) => id));
    return new Set(ids.filter((id) => !this.#isJoining(id)));
  }

  #isJoining(id: Id | null): boolean {
    return this.#clock.monotonicMs() - (this.#joinsAtMs.get(id) ?? -Infinity) <= JOIN_GAP_MS;
  }

  /** A host that has stopped all its workloads was shutting down. One that never had any may be an entry host. */
  #mayCarryTraffic(node: Node): boolean {
    const isEntryHost = !this.#hadWorkloads.has(node.id) && !node.isSpoke &&
      this.#log.state.hasIngressPorts;
    return isEntryHost || isRelay(node) || this.#hasWorkloads(node.id);
  }

  #hasWorkloads(nodeId: Id): boolean {
    return this.#log.state.endpointsOnNode(nodeId).some(({ isSpare }) => !isSpare);
  }
}
