import type { Fault } from "./faults.ts";
import type { Edit } from "./program.ts";

/** A common mistake, planted into a copy of the program. */
export interface PlantedBug {
  readonly name: string;
  readonly edits: readonly Edit[];
  /** The faults that reveal the mistake, if all faults together would take too long. */
  readonly faults?: readonly Fault[];
  /** Whether only an upgrade reveals it. */
  readonly upgrade?: true;
  /** Maximum number of seeds, from 1 on, until it is found. */
  readonly withinSeeds: number;
}

/** Mistakes that have been made in real programs, or nearly. */
export const PLANTED_BUGS: readonly PlantedBug[] = [
  {
    name: "the vote is not saved",
    edits: [{
      file: "lib/raft/raft.ts",
      before: "? { term, vote, commit, serial } : null",
      after: "? { term, vote: null, commit, serial } : null",
    }],
    faults: ["rival candidates", "flapping"],
    withinSeeds: 100,
  },
  {
    name: "a vote is granted although the candidate's log is older",
    edits: [{
      file: "lib/raft/election.ts",
      before: "return !isBefore(last, core.log.last);",
      after: "return last.index >= 0;",
    }],
    withinSeeds: 100,
  },
  {
    name: "half of the voters count as a majority",
    edits: [{
      file: "lib/raft/membership.ts",
      before: "return Math.floor(count / 2) + 1;",
      after: "return Math.ceil(count / 2);",
    }],
    withinSeeds: 100,
  },
  {
    name: "a vote of an earlier term counts",
    edits: [{
      file: "lib/raft/step.ts",
      before: "if (term < core.term) {",
      after: 'if (term < core.term && message.kind !== "vote-reply") {',
    }],
    faults: ["rival candidates", "delay", "crash"],
    withinSeeds: 400,
  },
  {
    name: "an entry of an old term is committed by counting its copies",
    edits: [{
      file: "lib/raft/leadership.ts",
      before: "if (index > log.commit && log.term(index) === term) log.commitTo(index);",
      after: "if (index > log.commit) log.commitTo(index);",
    }],
    withinSeeds: 100,
  },
  {
    name: "entries that conflict are not overwritten",
    edits: [{
      file: "lib/raft/follower.ts",
      before: "entries.findIndex((entry) => !log.matches(entry))",
      after: "entries.findIndex((entry) => entry.index > log.last.index)",
    }],
    withinSeeds: 100,
  },
  {
    name: "the entry before the new ones is not compared",
    edits: [{
      file: "lib/raft/follower.ts",
      before: "if (!log.matches(prev)) {",
      after: "if (prev.index > log.last.index) {",
    }],
    withinSeeds: 100,
  },
  {
    name: "a late append drops newer entries",
    edits: [{
      file: "lib/raft/follower.ts",
      before: "entries.findIndex((entry) => !log.matches(entry))",
      after: "entries.length > 0 ? 0 : -1",
    }],
    withinSeeds: 100,
  },
  {
    name: "a follower commits entries without knowing that the leader has them",
    edits: [{
      file: "lib/raft/follower.ts",
      before: "Math.min(message.commit, match)",
      after: "Math.min(message.commit, log.last.index)",
    }, {
      // Harmless but slow: with exact hints, the mistake has an effect only rarely.
      file: "lib/raft/follower.ts",
      before: "log.lastNotAbove(prev.index, prev.term)",
      after: "log.lastNotAbove(Math.max(0, prev.index - 4), prev.term)",
    }],
    faults: ["leader cut off", "rival candidates"],
    withinSeeds: 400,
  },
  {
    name: "a heartbeat carries the whole commit index",
    edits: [{
      file: "lib/raft/leadership.ts",
      before: "const commit = Math.min(match, log.commit);",
      after: "const { commit } = log;",
    }, {
      file: "lib/raft/follower.ts",
      before: "Math.min(message.commit, message.match)",
      after: "Math.min(message.commit, log.last.index)",
    }],
    withinSeeds: 100,
  },
  {
    name: "a snapshot replaces newer entries",
    edits: [{
      file: "lib/raft/follower.ts",
      before: "if (meta.index <= log.commit || log.matches(meta)) {",
      after: "if (meta.index < 0) {",
    }, {
      file: "lib/raft/log.ts",
      before: "assert(meta.index > this.#commit, `a snapshot",
      after: "assert(true, `a snapshot",
    }],
    faults: ["loss and doubles", "delay", "join", "crash"],
    withinSeeds: 400,
  },
  {
    name: "pieces of a snapshot are accepted in any order",
    edits: [{
      file: "lib/raft/follower.ts",
      before: "if (offset === incoming.next) {",
      after: "if (offset >= 0) {",
    }],
    withinSeeds: 100,
  },
  {
    name: "a snapshot contains a later membership",
    edits: [{
      file: "lib/raft/raft.ts",
      before: "membership: history.at(index) };",
      after: "membership: history.current };",
    }],
    withinSeeds: 400,
  },
  {
    name: "a leader reads without proving that it still leads",
    edits: [{
      file: "lib/raft/leadership.ts",
      before: "this.#overVoters(this.reads.round, (peer) => peer.round)",
      after: "this.#overVoters(this.reads.round, () => this.reads.round)",
    }],
    faults: ["slow leader cut off", "clock jump", "transfer"],
    withinSeeds: 100,
  },
  {
    name: "a new leader reads before it knows what is committed",
    edits: [{
      file: "lib/raft/leadership.ts",
      before: "if (this.termHasBegun && this.reads.begin(core.log.commit))",
      after: "if (this.reads.begin(core.log.commit))",
    }],
    faults: ["crash", "slow disk"],
    withinSeeds: 100,
  },
  {
    name: "a second membership change begins before the first is committed",
    edits: [{
      file: "lib/raft/requests.ts",
      before: "if (history.currentIndex > log.commit) {",
      after: "if (history.currentIndex < 0) {",
    }],
    faults: ["contested change", "join"],
    withinSeeds: 400,
  },
  {
    name: "a membership change begins before the first entry of the term is committed",
    edits: [{
      file: "lib/raft/requests.ts",
      before: "if (!leadership.termHasBegun) {",
      after: "if (leadership.peers.has('nobody')) {",
    }],
    faults: ["contested change", "join"],
    withinSeeds: 400,
  },
  {
    name: "a membership stays in use after its entry was overwritten",
    edits: [{
      file: "lib/raft/core.ts",
      before: "this.history.truncatedFrom(first.index);",
      after: "",
    }],
    withinSeeds: 400,
  },
  {
    name: "learners count as voters",
    edits: [{
      file: "lib/raft/leadership.ts",
      before: "this.#overVoters(log.savedIndex, (peer) => peer.match),",
      after: "[log.savedIndex, ...[...this.peers.values()].map((peer) => peer.match)],",
    }],
    faults: ["contested change", "join"],
    withinSeeds: 400,
  },
  {
    name: "entries are acknowledged before they are synced",
    edits: [{
      file: "lib/raft/raft.ts",
      before: "mustSync: binds,",
      after: "mustSync: term !== saved.term || vote !== saved.vote,",
    }],
    withinSeeds: 100,
  },
  {
    name: "a follower sends answers before it has saved",
    edits: [{
      file: "lib/raft/raft.ts",
      before: 'mayTell && LEADERS.includes(kind) ? "early" : "late"',
      after: '"early"',
    }],
    withinSeeds: 100,
  },
  {
    name: "a disk that has lost entries still votes",
    edits: [{
      file: "lib/raft/raft.ts",
      before: "if (lost !== null) this.#core.becomeDamaged(lost);",
      after: "void lost;",
    }],
    faults: ["lost data", "leader cut off", "crash"],
    withinSeeds: 400,
  },
  {
    name: "a new leader counts all members as alive",
    edits: [{
      file: "lib/raft/progress.ts",
      before: "silentTicks = Infinity;",
      after: "silentTicks = 0;",
    }],
    faults: ["removal after a death"],
    withinSeeds: 100,
  },
  {
    name: "messages of a removed member are accepted",
    edits: [{
      file: "lib/raft/step.ts",
      before: "if (!core.isMember(message.from) && !isOutgoingLeader) return null;",
      after: "void isOutgoingLeader;",
    }],
    faults: ["join", "removal", "hostile former member"],
    withinSeeds: 100,
  },
  {
    name: "a member that was off believes the members in its old log",
    edits: [{
      file: "lib/raft/step.ts",
      before: "if (rollCall?.admits(message.from) === false) return null;",
      after: "",
    }],
    faults: ["join", "removal while one is off"],
    withinSeeds: 100,
  },
  {
    name: "a member that was off trusts its log as soon as it hears a leader",
    edits: [{
      file: "lib/raft/roll_call.ts",
      before: "if (leader === id || this.#isInTouch) return true;",
      after: "return true;",
    }],
    faults: ["join", "removal while one is off"],
    withinSeeds: 100,
  },
  {
    name: "a voter may go although too few of the others are heard",
    edits: [{
      file: "lib/raft/requests.ts",
      before: "if (!leadership.hearsMajorityOf(changed.next)) {",
      after: "if (changed.next === null) {",
    }],
    faults: ["all want to go"],
    withinSeeds: 100,
  },
  {
    name: "the leader of two voters removes itself",
    edits: [{
      file: "lib/raft/requests.ts",
      before: "changed.next.voters.length === 1",
      after: "changed.next.voters.length === 0",
    }],
    faults: ["all want to go", "loss and doubles", "leader cut off"],
    withinSeeds: 200,
  },
  {
    name: "a manager that was promoted again votes with its empty log",
    edits: [{
      file: "lib/raft/core.ts",
      before: "this.promised = options.storage.promised();",
      after: "this.promised = { term: 0, index: 0 };",
    }, {
      file: "lib/raft/election.ts",
      before: "core.log.last.index === 0 &&",
      after: "false &&",
    }],
    faults: ["promoted again while one is off"],
    withinSeeds: 20,
  },
  {
    name: "a manager that was promoted again votes with a part of the log",
    edits: [{
      file: "lib/raft/core.ts",
      before: "this.promised = options.storage.promised();",
      after: "this.promised = { term: 0, index: 0 };",
    }],
    faults: ["promoted again while one is off"],
    withinSeeds: 200,
  },
  {
    name: "a repeated request is done twice",
    edits: [{
      file: "manager/state/apply_entry.ts",
      before: 'if (verdict.kind !== "new") {',
      after: 'if (verdict.kind === "refused") {',
    }],
    withinSeeds: 100,
  },
  {
    name: "a manager skips an entry that it does not know",
    edits: [{
      file: "manager/state/entry.ts",
      before: 'if (isObject(value)) requireLevel(value.v, "A log entry", ownLevel);',
      after: 'if (value.v > ownLevel) value = { ...value, v: 1, kind: "time.tick", body: {} };',
    }],
    upgrade: true,
    withinSeeds: 20,
  },
  {
    name: "the level rises when one manager has it",
    edits: [{
      file: "manager/state/proposal.ts",
      before: "const level = Math.min(...levels);",
      after: "const level = Math.max(...levels);",
    }],
    upgrade: true,
    withinSeeds: 20,
  },
  {
    name: "a snapshot forgets the level",
    edits: [{
      file: "manager/state/snapshot/snapshot.ts",
      before: "tables.level = from.v;",
      after: "",
    }],
    upgrade: true,
    withinSeeds: 20,
  },
];
