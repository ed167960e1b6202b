import type { Clock, Id } from "../../../base/mod.ts";
import type {
  ClockSkew,
  Endpoint,
  Line,
  Liveness,
  Node,
  NodeContact,
  NodeReport,
  PeerPath,
} from "../../../model/mod.ts";
import {
  clockSkew,
  type HostPace,
  MAX_SLACK_MS,
  QUICK_PACE,
  reportedFaults,
} from "../../../protocol/mod.ts";

interface Sighting {
  readonly report: NodeReport;
  /** From the report, for quick look-ups. */
  readonly attached: ReadonlySet<Id>;
  /** From the newest report that had them. */
  readonly paths: readonly PeerPath[];
  /** From the same report. */
  readonly line: Line | undefined;
  readonly seenAtMs: number;
  readonly seenAtMonotonicMs: number;
  /** When its last silence ended. */
  readonly backAtMonotonicMs: number;
}

/** How long a live host may take to report for the first time. After an election, those of a large cluster return over a minute. */
export const FIRST_REPORT_MS = 120_000;

const NEVER_SEEN: Liveness = {
  alive: false,
  lastSeenAtMs: null,
  hostFaults: [],
  ipsec: null,
  unguarded: [],
  attached: new Set(),
};

/** The newest report of every node. It belongs to one leadership and is lost with it. */
export class Presence {
  readonly #clock: Clock;
  readonly #beganAtMonotonicMs: number;
  readonly #sightings = new Map<Id, Sighting>();
  readonly #expected: ReadonlySet<Id>;
  readonly #paceOf: (nodeId: Id) => HostPace;

  /** @param members those at the election. The first report of a later one ends no silence. */
  constructor(
    clock: Clock,
    members: Iterable<Id> = [],
    paceOf: (nodeId: Id) => HostPace = () => QUICK_PACE,
  ) {
    this.#paceOf = paceOf;
    this.#expected = new Set(members);
    this.#clock = clock;
    this.#beganAtMonotonicMs = clock.monotonicMs();
  }

  /** @returns `changed` when a route, a policy or the agent has changed on the host since its last report */
  record(nodeId: Id, report: NodeReport): "changed" | "same" {
    const before = this.#sightings.get(nodeId)?.report.pathRevision ?? report.pathRevision;
    const { heardForMs } = this.contactOf(nodeId);
    this.#sightings.set(nodeId, {
      backAtMonotonicMs: this.#clock.monotonicMs() - heardForMs,
      report,
      attached: new Set(report.attached),
      paths: report.paths ?? this.#sightings.get(nodeId)?.paths ?? [],
      line: report.paths === undefined ? this.#sightings.get(nodeId)?.line : report.line,
      seenAtMs: this.#clock.nowMs(),
      seenAtMonotonicMs: this.#clock.monotonicMs(),
    });
    return before === report.pathRevision ? "same" : "changed";
  }

  /** The node's paths to hosts of other sites. None while it is silent: they may be long out of date. */
  pathsOf(nodeId: Id): readonly PeerPath[] {
    return this.isSilent(nodeId) ? [] : this.#sightings.get(nodeId)?.paths ?? [];
  }

  /** Whether its kernel has all that the node has received. */
  hasApplied(nodeId: Id): boolean {
    const { received = null, applied = null } = this.#sightings.get(nodeId)?.report ?? {};
    return received !== null && applied === received;
  }

  /** `connected`: whether its stream is open. The kernel closes it at once when the agent dies. */
  of(nodeId: Id, connected: boolean): Liveness {
    const sighting = this.#sightings.get(nodeId);
    if (sighting === undefined) return { ...NEVER_SEEN, alive: connected };
    const silentForMs = this.#clock.monotonicMs() - sighting.seenAtMonotonicMs;
    // This leader's clock may have been set since.
    const { clockAheadMs = 0 } = clockSkew(sighting.seenAtMs + silentForMs, this.#clock.nowMs());
    const alive = connected && silentForMs < this.#silenceMs(nodeId);
    return {
      alive,
      ...(alive && sighting.line && { line: sighting.line }),
      ...this.skewOf(nodeId),
      lastSeenAtMs: sighting.seenAtMs - clockAheadMs,
      hostFaults: reportedFaults(sighting.report),
      ipsec: sighting.report.ipsec,
      unguarded: sighting.report.unguarded,
      attached: sighting.attached,
    };
  }

  /**
   * Whether an endpoint has a workload on a host that reports. A closed stream does not count: an agent may just restart.
   *
   * @returns null when this leader or the host's agent has only just begun, and does not know yet
   */
  serves({ id, nodeId }: Pick<Endpoint, "id" | "nodeId">): boolean | null {
    const sighting = this.#sightings.get(nodeId);
    if (this.isSilent(nodeId)) return false;
    if (sighting === undefined) return null;
    if (sighting.attached.has(id)) return true;
    return sighting.report.applied === null ? null : false;
  }

  /** Whether this leader has waited in vain for a report of the node. */
  isSilent(nodeId: Id): boolean {
    const sinceMs = this.#sightings.get(nodeId)?.seenAtMonotonicMs ?? this.#beganAtMonotonicMs;
    return this.#clock.monotonicMs() - sinceMs >= this.#silenceMs(nodeId);
  }

  /** Whether the node is silent, and is not merely on its way to this leader. */
  isDead({ id, joinedAtMs }: Pick<Node, "id" | "joinedAtMs">): boolean {
    const ledForMs = this.#clock.monotonicMs() - this.#beganAtMonotonicMs;
    const awaitedMs = Math.min(ledForMs, this.#clock.nowMs() - joinedAtMs);
    return this.isSilent(id) && (this.#sightings.has(id) || awaitedMs >= FIRST_REPORT_MS);
  }

  /** For how long the node has reported, or not. */
  contactOf(nodeId: Id): NodeContact {
    const nowMs = this.#clock.monotonicMs();
    const sighting = this.#sightings.get(nodeId);
    const expectedAtMs = this.#expected.has(nodeId) ? this.#beganAtMonotonicMs : nowMs;
    const silentForMs = nowMs - (sighting?.seenAtMonotonicMs ?? expectedAtMs);
    const backAtMs = sighting?.backAtMonotonicMs ?? -Infinity;
    return {
      silentForMs,
      heardForMs: silentForMs < this.#silenceMs(nodeId) ? nowMs - backAtMs : 0,
    };
  }

  /** How the node's clock differs from this leader's, if it has reported recently. */
  skewOf(nodeId: Id): ClockSkew {
    const sighting = this.#sightings.get(nodeId);
    if (sighting?.report.nowMs === undefined) return {};
    if (this.#clock.monotonicMs() - sighting.seenAtMonotonicMs >= this.#silenceMs(nodeId)) {
      return {};
    }
    return clockSkew(sighting.report.nowMs, sighting.seenAtMs);
  }

  /** The further time that the node has asked for, because its line is slow. */
  slackMsOf(nodeId: Id): number {
    return Math.min(this.#sightings.get(nodeId)?.report.slackMs ?? 0, MAX_SLACK_MS);
  }

  forget(nodeId: Id): void {
    this.#sightings.delete(nodeId);
  }

  /** How long the node may be unheard and still count as alive. */
  #silenceMs(nodeId: Id): number {
    return this.#paceOf(nodeId).silenceMs + this.slackMsOf(nodeId);
  }
}
