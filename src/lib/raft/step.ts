import type { Core } from "./core.ts";
import { onPreVote, onPreVoteReply, onVote, onVoteReply } from "./election.ts";
import { onAppend, onHeartbeat, onSnapshotPart, onTimeoutNow } from "./follower.ts";
import type { Message } from "./message.ts";
import { onReply } from "./replies.ts";
import { onRollCall, type RollCall } from "./roll_call.ts";
import type { Complaint } from "./types.ts";
import { faultOf } from "./validate.ts";

/**
 * Maximum number of terms that a message may be ahead of the newest entry. Only elections raise the term, at
 * most one in each election timeout, and each leader begins with an entry of its term. Even with an election
 * every 600 ms, a member would have to be cut off for 19 years to meet an honest message beyond this. A
 * forged term that is taken over uses up numbers that no election can give back.
 */
const MAX_TERMS_AHEAD = 1_000_000_000;

/** Handles a peer's message, or says what is wrong with it. */
export function step(core: Core, message: Message, rollCall: RollCall | null): Complaint | null {
  if (message.to !== core.id || message.from === core.id) {
    return { code: "malformed", reason: `A message from ${message.from} is for ${message.to}` };
  }
  const fault = faultOf(message);
  if (fault !== null) {
    return { code: "malformed", reason: `A ${message.kind} of ${message.from}: ${fault}` };
  }
  // A leader that removes itself leads until that is committed (thesis, 4.2.2). Any other sender that is not
  // a member was removed, and may not know it yet.
  const isOutgoingLeader = message.from === core.leader && message.term === core.term &&
    core.history.currentIndex > core.log.commit;
  if (!core.isMember(message.from) && !isOutgoingLeader) return null;
  if (message.kind === "roll-call" || message.kind === "roll-call-reply") {
    if (message.kind === "roll-call") onRollCall(core, message.from);
    else rollCall?.take(message);
    return null;
  }
  if (rollCall?.admits(message.from) === false) return null;
  const ahead = message.term - core.log.last.term;
  if (ahead > MAX_TERMS_AHEAD && core.history.current.voters.length > 0) {
    const reason = `${message.from} sent a ${message.kind} that is ${ahead} terms ahead of the log`;
    return { code: "impossible", reason };
  }
  switch (message.kind) {
    case "pre-vote":
      onPreVote(core, message);
      return null;
    case "pre-vote-reply":
      onPreVoteReply(core, message);
      return null;
    case "vote":
      onVote(core, message);
      return null;
    default:
      return stepInTerm(core, message);
  }
}

/**
 * Handles messages other than pre-votes and votes. A later term is adopted; a message of an earlier term is
 * dropped.
 */
function stepInTerm(
  core: Core,
  message: Exclude<
    Message,
    { kind: "pre-vote" | "pre-vote-reply" | "vote" | `roll-call${string}` }
  >,
): Complaint | null {
  const { from, term } = message;
  const fromLeader = message.kind === "append" || message.kind === "heartbeat" ||
    message.kind === "snapshot-part";
  if (term < core.term) {
    // A leader ignores a candidate's term (thesis, 4.2.3), so only this reply tells it that its term is over.
    if (fromLeader) core.send(from, { kind: "vote-reply", term: core.term, granted: false });
    return null;
  }
  if (term > core.term) core.becomeFollower(term, fromLeader ? from : null);
  switch (message.kind) {
    case "vote-reply":
      onVoteReply(core, message);
      return null;
    case "append":
      return onAppend(core, message);
    case "heartbeat":
      return onHeartbeat(core, message);
    case "snapshot-part":
      return onSnapshotPart(core, message);
    case "timeout-now":
      onTimeoutNow(core, message);
      return null;
    default:
      return core.role.kind === "leader" ? onReply(core, core.role, message) : null;
  }
}
