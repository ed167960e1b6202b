import type { Core } from "./core.ts";
import type { Leadership } from "./leadership.ts";
import { changeMembership, encodeMembership } from "./membership.ts";
import {
  entryBytes,
  type MemberId,
  type MembershipChange,
  type Proposed,
  type ReadRequested,
  type Refusal,
  type RefusalCode,
} from "./types.ts";

/** Appends an entry to the log. */
export function propose(core: Core, data: Uint8Array): Proposed {
  const leading = requireLeader(core);
  if ("refusal" in leading) return { ok: false, ...leading };
  const { leadership } = leading;
  const { maxEntryBytes, maxUncommittedBytes } = core.limits;
  if (data.length > maxEntryBytes) {
    return refused(
      "too-large",
      `The entry is ${data.length} bytes, which exceeds the limit of ${maxEntryBytes}`,
    );
  }
  // One entry is accepted below the limit, whatever its size: otherwise a large one would wait for ever.
  if (leadership.uncommittedBytes >= maxUncommittedBytes) {
    const waiting = leadership.uncommittedBytes;
    return refused("overloaded", `${waiting} bytes are waiting to be committed. Try again later`);
  }
  leadership.uncommittedBytes += entryBytes({ data });
  return { ok: true, position: core.append("data", data) };
}

/** Appends a membership to the log, where it is effective at once (thesis, 4.1). */
export function proposeChange(core: Core, change: MembershipChange): Proposed {
  const leading = requireLeader(core);
  if ("refusal" in leading) return { ok: false, ...leading };
  const { leadership } = leading;
  const { history, log } = core;
  if (!leadership.termHasBegun) {
    // Otherwise two leaders could each change the membership by one member, without knowing of each other's
    // change. Their majorities would then have no member in common (the error in the thesis' first print,
    // published in 2015).
    return refused("term-not-begun", "This leader has not determined the commit index yet");
  }
  if (history.currentIndex > log.commit) {
    return refused("change-pending", "The previous change is not committed yet");
  }
  const changed = changeMembership(history.current, change);
  if ("refusal" in changed) return { ok: false, ...changed };
  if (change.id === core.id && changed.next.voters.length === 1) {
    // If this leader failed with the entry on its disk alone, it would not stand for election, and the other
    // voter would not get its vote (thesis, figure 4.6).
    return refused(
      "quorum-at-risk",
      "With only two voters, the leader cannot remove itself. Transfer leadership first",
    );
  }
  if (change.kind === "promote") {
    const peer = leadership.peers.get(change.id);
    if (peer === undefined || !leadership.isCaughtUp(peer)) {
      return refused("not-caught-up", `${change.id} is too far behind to vote. Try again later`);
    }
  }
  if (!leadership.hearsMajorityOf(changed.next)) {
    return refused(
      "quorum-at-risk",
      "Too few of the remaining voters are reachable. Restore or remove an unreachable " +
        "voter first",
    );
  }
  const position = core.append("membership", encodeMembership(changed.next));
  leadership.trackMembers();
  return { ok: true, position };
}

/** Begins a leadership transfer. */
export function transferLeadership(core: Core, to: MemberId): Refusal | null {
  const leading = requireLeader(core);
  if ("refusal" in leading) return leading.refusal;
  const { voters } = core.history.current;
  if (!voters.includes(to)) return { code: "not-a-member", reason: `${to} is not a voter` };
  if (to !== core.id) leading.leadership.transfer = { to, ticks: 0, asked: false };
  return null;
}

/** Accepts a read. It changes nothing, so it does not wait for a transfer. */
export function requestRead(core: Core, id: number): ReadRequested {
  const { role } = core;
  if (role.kind !== "leader") return { ok: false, refusal: notLeader(core) };
  return role.reads.add(id)
    ? { ok: true, id }
    : refused("overloaded", "Too many reads are pending. Try again later");
}

function requireLeader(
  core: Core,
): { readonly leadership: Leadership } | { readonly refusal: Refusal } {
  const { role } = core;
  if (role.kind !== "leader") return { refusal: notLeader(core) };
  if (role.transfer !== null) {
    const reason = `Leadership is being transferred to ${role.transfer.to}. Try again in a moment`;
    return { refusal: { code: "transferring", reason } };
  }
  return { leadership: role };
}

function notLeader({ leader }: Core): Refusal {
  return { code: "not-leader", reason: `The leader is ${leader ?? "not known at the moment"}` };
}

function refused(
  code: RefusalCode,
  reason: string,
): { readonly ok: false; readonly refusal: Refusal } {
  return { ok: false, refusal: { code, reason } };
}
