import type {
  Entry,
  MemberId,
  Membership,
  Position,
  Ready,
  SnapshotMeta,
  Status,
} from "../../../src/lib/raft/mod.ts";
import type { Disk } from "./disk.ts";

/** A promise of Raft was broken. */
export class Violation extends Error {
  override name = "Violation";
}

/** The parts of a member that the checker reads. */
export interface Observed {
  readonly id: MemberId;
  readonly disk: Disk;
}

interface Known {
  readonly entry: Entry;
  readonly prevTerm: number | null;
}

/**
 * Checks the promises of the paper's figure 3 after every event. It sees more than any member: all members at
 * the same time, and what is synced on their disks.
 */
export class Checker {
  /** The leader of each term. */
  readonly leaders: Map<number, MemberId> = new Map();
  /** Every entry that any log has had, by index and term. */
  readonly #entries = new Map<string, Known>();
  /** By index: the entry that was applied, and its answer. */
  readonly #applied: { readonly entry: Entry; answer: string | null }[] = [];
  /** By index: the term of the leader that committed the entry. */
  readonly #committedIn: number[] = [0];
  /** By leader: its term, and the length of its log. */
  readonly #extents = new Map<MemberId, { readonly term: number; readonly last: number }>();

  /** Number of entries that were applied. */
  get appliedCount(): number {
    return this.#applied.length;
  }

  /** Index of the newest committed membership; 0: none was committed yet. */
  get membershipIndex(): number {
    return this.#applied.findLastIndex(({ entry }) => entry.kind === "membership") + 1;
  }

  /** Whether the newest committed membership has this member; `null`: none was committed yet. */
  isMember(id: MemberId): boolean | null {
    const newest = this.#applied.findLast(({ entry }) => entry.kind === "membership");
    if (newest === undefined) return null;
    const { voters, learners } = parseMembership(newest.entry);
    return voters.includes(id) || learners.includes(id);
  }

  /** Checks the claims of a member. Call it after every event. */
  checkStanding(member: Observed, status: Status, all: readonly Observed[]): void {
    this.#checkCommit(member, status, all);
    const { id } = member;
    if (status.role !== "leader") {
      this.#extents.delete(id);
      return;
    }
    const { term, last } = status;
    const other = this.leaders.get(term) ?? id;
    this.leaders.set(term, id);
    if (other !== id) throw new Violation(`Election Safety: ${other} and ${id} lead term ${term}`);
    const extent = this.#extents.get(id);
    if (extent?.term === term && extent.last > last.index) {
      throw new Violation(
        `Leader Append-Only: the log of ${id} shrinks from ${extent.last} to ${last.index}`,
      );
    }
    this.#extents.set(id, { term, last: last.index });
  }

  /**
   * The commit index grows on leaders first. At that moment an entry of the leader's term is synced on the disks
   * of a majority.
   */
  #checkCommit({ id }: Observed, status: Status, all: readonly Observed[]): void {
    const { commit: index, membership: { voters }, role, term } = status;
    const before = this.#committedIn.length - 1;
    if (index <= before) return;
    for (let newly = before + 1; newly <= index; newly++) this.#committedIn.push(term);
    if (role !== "leader") {
      throw new Violation(`${id} calls entry ${index} committed, and no leader did`);
    }
    const holders = all.filter((other) =>
      voters.includes(other.id) && other.disk.keeps({ term, index })
    );
    if (holders.length > voters.length / 2) return;
    throw new Violation(
      `${id} calls entry ${index} committed in term ${term}, and of the disks of ` +
        `${voters.join(" ")} only these have such an entry of its term: ` +
        `${holders.map((holder) => holder.id).join(" ")}`,
    );
  }

  /** A member has written to its disk, which now has its whole log. */
  checkWritten(member: Observed, ready: Ready, membership: Membership): void {
    this.#checkMembership(member, membership);
    const [first] = ready.entries;
    if (first === undefined) return;
    const { disk, id } = member;
    let prevTerm = first.index - 1 >= disk.base().index ? disk.term(first.index - 1) : null;
    for (const entry of ready.entries) {
      const key = `${entry.index}/${entry.term}`;
      const known = this.#entries.get(key);
      if (known === undefined) {
        this.#entries.set(key, { entry, prevTerm });
      } else if (!isSame(known.entry, entry) || (known.prevTerm ?? prevTerm) !== prevTerm) {
        throw new Violation(
          `Log Matching: ${id} has a different entry ${key} than others, or a different one before it`,
        );
      }
      prevTerm = entry.term;
    }
  }

  /** A member must use the newest membership in its log. */
  #checkMembership({ disk, id }: Observed, membership: Membership): void {
    const log = disk.entries(disk.base().index + 1, disk.lastIndex(), Infinity);
    const newest = log.findLast(({ index, kind }) =>
      kind === "membership" && index > disk.snapshot().index
    );
    const inLog = newest === undefined ? disk.snapshot().membership : parseMembership(newest);
    if (isSameMembership(inLog, membership)) return;
    throw new Violation(
      `${id} works with the members ${describe(membership)}, and its log says ${describe(inLog)}`,
    );
  }

  /** A member makes a snapshot, which must have the membership that was committed up to its index. */
  checkSnapshot({ id }: Observed, meta: SnapshotMeta): void {
    const newest = this.#applied.findLast(({ entry }) =>
      entry.kind === "membership" && entry.index <= meta.index
    );
    if (newest === undefined) return;
    const inLog = parseMembership(newest.entry);
    if (isSameMembership(inLog, meta.membership)) return;
    throw new Violation(
      `The snapshot of ${id} at ${meta.index} says ${
        describe(meta.membership)
      }, and committed were ` +
        describe(inLog),
    );
  }

  /** A new leader has its log on its disk: it must have everything that earlier leaders committed. */
  checkComplete(member: Observed, term: number): void {
    const { disk, id } = member;
    for (let index = disk.base().index + 1; index <= this.#applied.length; index++) {
      const { entry } = this.#at(index);
      // If the leader writes late, its successors may have committed more, which it need not have.
      if ((this.#committedIn[index] ?? Infinity) >= term) return;
      if (index <= disk.lastIndex() && disk.term(index) === entry.term) continue;
      throw new Violation(
        `Leader Completeness: ${id} leads without the committed entry ${index}/${entry.term}`,
      );
    }
  }

  /** A member returns committed entries, which must be the same on all members. */
  checkCommitted(member: Observed, committed: readonly Entry[]): void {
    for (const entry of committed) {
      const before = this.#applied[entry.index - 1];
      if (before === undefined) {
        if (entry.index !== this.#applied.length + 1) {
          throw new Violation(`${member.id} applies ${place(entry)}, and none before it`);
        }
        this.#applied.push({ entry, answer: null });
      } else if (!isSame(before.entry, entry)) {
        throw new Violation(
          `State Machine Safety: ${member.id} applies ${place(entry)}, others applied ` +
            place(before.entry),
        );
      }
    }
  }

  /** A state machine has answered an entry. All must give the same answer. */
  checkAnswer(id: MemberId, entry: Entry, answer: string): void {
    const known = this.#at(entry.index);
    if (known.answer !== null && known.answer !== answer) {
      throw new Violation(
        `State Machine Safety: ${id} answers ${place(entry)} with ${answer}, ` +
          `others with ${known.answer}`,
      );
    }
    known.answer = answer;
  }

  #at(index: number) {
    const known = this.#applied[index - 1];
    if (known === undefined) throw new Violation(`Entry ${index} was never given out`);
    return known;
  }
}

function isSame(left: Entry, right: Entry): boolean {
  return left === right ||
    (left.term === right.term && left.kind === right.kind &&
      left.data.length === right.data.length &&
      left.data.every((byte, at) => byte === right.data[at]));
}

function parseMembership(entry: Entry): Membership {
  return JSON.parse(new TextDecoder().decode(entry.data));
}

function isSameMembership(left: Membership, right: Membership): boolean {
  return describe(left) === describe(right);
}

function describe({ voters, learners }: Membership): string {
  return `${voters.toSorted().join(" ")} + ${learners.toSorted().join(" ")}`;
}

function place({ index, term }: Position): string {
  return `entry ${index} of term ${term}`;
}
