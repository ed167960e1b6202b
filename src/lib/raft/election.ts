import type { Core } from "./core.ts";
import { majorityOf } from "./membership.ts";
import type { PreVote, PreVoteReply, Vote, VoteReply } from "./message.ts";
import { isBefore, type Position } from "./types.ts";

/**
 * Starts an election. It first asks for pre-votes, so that a member that cannot win does not depose a leader
 * just by its higher term (thesis, 9.6).
 */
export function campaign(core: Core): void {
  if (!core.mayLead || core.role.kind === "leader") return;
  core.becomePreCandidate();
  requestVotes(core, (last) => ({ kind: "pre-vote", term: core.term + 1, last }));
  answer(core, core.id, "granted");
}

/** Starts an election at once, because the leader has asked for it. */
export function campaignForTransfer(core: Core): void {
  if (!core.mayLead || core.role.kind === "leader") return;
  stand(core, { transfer: true });
}

function stand(core: Core, { transfer }: { readonly transfer: boolean }): void {
  core.becomeCandidate();
  requestVotes(core, (last) => ({ kind: "vote", term: core.term, last, transfer }));
  answer(core, core.id, "granted");
}

function requestVotes(
  core: Core,
  letter: (last: Position) => Omit<PreVote, "from" | "to"> | Omit<Vote, "from" | "to">,
): void {
  const { term, index } = core.log.last;
  for (const id of core.history.current.voters) {
    if (id !== core.id) core.send(id, letter({ term, index }));
  }
}

/** Answers whether this member would vote for the sender. It would not while it hears a leader. */
export function onPreVote(core: Core, message: PreVote): void {
  const granted = message.term > core.term && !core.hearsLeader && isUpToDate(core, message.last);
  // A grant carries the term that was asked for. A refusal carries this member's term, so that the sender
  // learns of it.
  const term = granted ? message.term : core.term;
  core.send(message.from, { kind: "pre-vote-reply", term, granted });
}

export function onPreVoteReply(core: Core, message: PreVoteReply): void {
  if (!message.granted && message.term > core.term) {
    core.becomeFollower(message.term, null);
  } else if (core.role.kind === "pre-candidate") {
    if (message.granted && message.term !== core.term + 1) return;
    answer(core, message.from, message.granted ? "granted" : "refused");
  }
}

/** RequestVote (paper, figure 2). */
export function onVote(core: Core, message: Vote): void {
  const { from, term } = message;
  if (term > core.term) {
    // A member that hears a leader neither votes nor takes over the term. So a member that was removed, or
    // cut off for a while, deposes no leader, however often it asks (thesis, 4.2.3).
    if (core.hearsLeader && !message.transfer) return;
    core.becomeFollower(term, null);
  }
  const granted = term === core.term &&
    (core.vote === from || (core.vote === null && core.leader === null)) &&
    isUpToDate(core, message.last);
  if (granted) {
    core.grantVote(from);
    core.electionElapsed = 0;
  } else if (term === core.term && core.role.kind === "candidate" && outranks(core, message)) {
    // The votes may be split. Only the best of the rivals tries again early, so the next round is not split.
    const soon = core.electionElapsed + 2 * core.limits.heartbeatTicks;
    core.electionTimeout = Math.min(core.electionTimeout, soon);
  }
  core.send(from, { kind: "vote-reply", term: core.term, granted });
}

export function onVoteReply(core: Core, message: VoteReply): void {
  if (core.role.kind !== "candidate") return;
  answer(core, message.from, message.granted ? "granted" : "refused");
}

/** The election restriction: only a candidate with all committed entries can win (paper, 5.4.1). */
function isUpToDate(core: Core, last: Position): boolean {
  // No leader promotes a member that has nothing, so the candidate means an earlier disk. An empty membership alone
  // proves nothing: a new voter may still lack the entry that has added it.
  if (core.log.last.index === 0 && core.history.current.voters.length === 0) return false;
  if (isBefore(last, core.promised)) return false;
  return !isBefore(last, core.log.last);
}

/** Orders rival candidates by their logs, then by their ids. */
function outranks({ id, log }: Core, { from, last }: Vote): boolean {
  return isBefore(last, log.last) || (!isBefore(log.last, last) && id < from);
}

function answer(core: Core, from: string, verdict: "granted" | "refused"): void {
  const { role } = core;
  if (role.kind !== "pre-candidate" && role.kind !== "candidate") return;
  const { voters } = core.history.current;
  role.answers.set(from, verdict);
  const count = (wanted: string) => voters.filter((id) => role.answers.get(id) === wanted).length;
  const majority = majorityOf(voters.length);
  if (count("granted") >= majority) {
    if (role.kind === "candidate") core.becomeLeader();
    else stand(core, { transfer: false });
  } else if (count("refused") > voters.length - majority) {
    core.becomeFollower(core.term, null);
  }
}
