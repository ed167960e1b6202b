import { majorityOf, type Status } from "../../lib/raft/mod.ts";
import type { LeaderHint } from "./errors.ts";
import type { MemberStatus, StoreStatus } from "./port.ts";
import type { Timing } from "./timing.ts";

/** Translates the core's status for the caller. */
export function statusOf(
  status: Status,
  options: {
    readonly leader: LeaderHint | null;
    readonly snapshotIndex: number;
    readonly timing: Timing;
  },
): StoreStatus {
  const { leader, snapshotIndex, timing: { tickMs, electionTicks } } = options;
  const { id, role, term, last, commit, applied, membership: { voters, learners } } = status;
  const members = status.peers.map(({ silentTicks, round: _, ...peer }): MemberStatus => ({
    ...peer,
    lag: Math.max(0, last.index - peer.match),
    silentMs: silentTicks === Infinity ? null : silentTicks * tickMs,
    isHeard: silentTicks < electionTicks,
  }));
  const silent = status.peers.filter((peer) => peer.voter && peer.silentTicks >= electionTicks);
  const majority = majorityOf(voters.length);
  return {
    id,
    role,
    term,
    leader,
    lastIndex: last.index,
    commitIndex: commit,
    appliedIndex: applied,
    snapshotIndex,
    voters,
    learners,
    members,
    mayLose: role === "leader" ? Math.max(0, voters.length - silent.length - majority) : null,
  };
}
