import type { MembershipChange, Raft } from "../../../src/lib/raft/mod.ts";
import { Violation } from "./checker.ts";
import { Disk } from "./disk.ts";
import { forgeries } from "./forgeries.ts";
import { drawStage, Manager, type World } from "./manager.ts";

/** How long a message can be under way. */
const DRAINED_MS = 450;

/** Changes the membership like a person: step by step, and repeats each step until it is done. */
export class Operator {
  /** Number of changes that were begun. */
  changes = 0;
  readonly #world: World;
  readonly #managers: Manager[];
  readonly #gone = new Set<Manager>();
  readonly #leaving = new Set<Manager>();
  readonly #joining = new Set<Manager>();
  #joined = 0;

  constructor(world: World, managers: Manager[]) {
    this.#world = world;
    this.#managers = managers;
  }

  /** Whether a manager was switched off for good. */
  isGone(manager: Manager): boolean {
    return this.#gone.has(manager);
  }

  /** Adds a new manager as a learner, then promotes it. */
  join(then?: () => void): boolean {
    if (this.#managers.length - this.#gone.size >= 7) return false;
    this.#add(then);
    return true;
  }

  /** Removes a voter, which deletes its store, and adds it again under the same id. `onEmpty` is called as it starts. */
  demoteAndPromote(manager: Manager, onEmpty: () => void): void {
    const { prng, timeline } = this.#world;
    const isMember = this.#world.checker.isMember(manager.id) !== false;
    if (!isMember || !this.#present().includes(manager)) return;
    manager.comesBack = true;
    this.#joining.add(manager);
    const promote = () => {
      if (this.#leaving.has(manager)) return;
      // As a projection says it: an entry that a leader which knows of the removal has committed in its own term.
      const leader = this.#managers.find(({ leads, status, disk }) =>
        leads && status !== null && status.applied >= removedAt &&
        status.applied >= disk.base().index && disk.term(status.applied) === status.term
      )?.status;
      if (!leader) return void timeline.after(prng.between(20, 200), promote);
      manager.crash("it is promoted again");
      manager.disk.empty({ term: leader.term, index: leader.applied });
      manager.start();
      this.#insist({ kind: "add-learner", id: manager.id });
      onEmpty();
    };
    let removedAt = 0;
    this.#insist({ kind: "remove", id: manager.id }, (index) => {
      removedAt = index;
      this.#joining.add(manager);
      manager.crash("it is demoted");
      // Its connections end with its store, so no earlier message reaches the new one.
      timeline.after(DRAINED_MS, promote);
    });
  }

  /** Removes a manager. */
  remove(): boolean {
    const present = this.#present();
    if (present.length <= 3) return false;
    this.#retire(this.#world.prng.pick(present));
    return true;
  }

  /** Asks the leader once to remove a voter, however few voters there are. */
  removeAtOnce(): void {
    const leader = this.#managers.find((manager) => manager.leads);
    const others = leader?.status?.membership.voters.filter((id) => id !== leader.id) ?? [];
    if (leader === undefined || others.length === 0) return;
    const id = this.#world.prng.pick(others);
    leader.operate((raft) => this.#change(leader, raft, { kind: "remove", id }));
  }

  /**
   * One manager may die. Then every leader is asked again and again to remove each voter, itself included, and
   * may die in the middle of it. Whatever it permits, the managers must work again when all are back.
   */
  removeAll(
    victim: Manager,
    faults: { readonly isOver: () => boolean; readonly restore: (manager: Manager) => void },
  ): boolean {
    const { prng, timeline } = this.#world;
    if (prng.chance(0.5)) victim.crash("all others want to go");
    for (let after = 0; after < 800; after += 100) {
      timeline.after(after, () => {
        const leader = this.#managers.find((manager) => manager.leads);
        // A manager that has lost its disk never comes back.
        const isOneLost = this.#managers.some(({ disk }) => disk.hasLostData);
        if (leader === undefined || isOneLost || faults.isOver()) return;
        if (prng.chance(0.3)) leader.dieAt = drawStage(prng);
        for (const id of prng.shuffle(leader.status?.membership.voters ?? [])) {
          leader.operate((raft) => this.#change(leader, raft, { kind: "remove", id }));
        }
        timeline.after(prng.between(50, 500), () => faults.restore(leader));
      });
    }
    timeline.after(prng.between(800, 1500), () => faults.restore(victim));
    return true;
  }

  /** A removed manager sends forged messages to the others, under its old name. */
  turnHostile(): boolean {
    const { checker, prng } = this.#world;
    const former = this.#managers.filter(({ id, comesBack }) =>
      !comesBack && checker.isMember(id) === false
    );
    if (former.length === 0) return false;
    const { id: from } = prng.pick(former);
    for (const target of this.#managers) {
      const { status } = target;
      const membership = status?.membership;
      // A member that does not know of the removal still believes it.
      if (target.id === from || status === null || !membership?.voters.length) continue;
      if (status.leader === from) continue;
      if ([...membership.voters, ...membership.learners].includes(from)) continue;
      // Messages to a paused manager wait. A sender that was about to join may be a true member by then.
      const isStillOut = () => checker.isMember(from) === false;
      for (const message of forgeries(prng, from, status)) target.receive(message, isStillOut);
    }
    return true;
  }

  /** Removes a manager whose disk has lost data, and adds it under a new id. */
  replace(manager: Manager): void {
    this.#retire(manager);
    this.#add();
  }

  /** Asks the leader to transfer its leadership. */
  transfer(): boolean {
    const leader = this.#managers.find((manager) => manager.leads);
    const voters = leader?.status?.membership.voters ?? [];
    if (leader === undefined || voters.length === 0) return false;
    const to = this.#world.prng.pick(voters);
    leader.operate((raft) => raft.transferLeadership(to));
    return true;
  }

  #present(): Manager[] {
    return this.#managers.filter((manager) =>
      ![this.#gone, this.#leaving, this.#joining].some((absent) => absent.has(manager))
    );
  }

  #add(then?: () => void): void {
    const manager = new Manager(
      `new${++this.#joined}`,
      new Disk({ voters: [], learners: [] }),
      this.#world,
    );
    this.#managers.push(manager);
    this.#joining.add(manager);
    manager.start();
    this.#insist({ kind: "add-learner", id: manager.id }, then);
  }

  #retire(manager: Manager): void {
    this.#leaving.add(manager);
    this.#insist({ kind: "remove", id: manager.id });
  }

  /** Asks the leader for a change until a leader has committed it. `then` gets that leader's commit index. */
  #insist(change: MembershipChange, then?: (commit: number) => void): void {
    const { prng, timeline } = this.#world;
    const leader = this.#managers.find((manager) => manager.leads);
    const status = leader?.status;
    const subject = this.#managers.find(({ id }) => id === change.id);
    if (subject === undefined) return;
    // Its disk has lost data while it was being added, so remove it instead.
    if (change.kind !== "remove" && this.#leaving.has(subject)) return;
    let done = false;
    if (leader !== undefined && status !== null && status !== undefined) {
      const { voters, learners } = status.membership;
      done = change.kind === "remove"
        ? !voters.includes(change.id) && !learners.includes(change.id)
        : voters.includes(change.id);
      const wanted: MembershipChange = change.kind !== "remove" && learners.includes(change.id)
        ? { kind: "promote", id: change.id }
        : change;
      if (!done) leader.operate((raft) => this.#change(leader, raft, wanted));
      done &&= status.commit === status.last.index;
    }
    if (!done) {
      timeline.after(prng.between(20, 200), () => this.#insist(change, then));
      return;
    }
    this.changes++;
    this.#joining.delete(subject);
    if (then !== undefined) return then(status?.commit ?? 0);
    if (change.kind !== "remove") return;
    // It keeps running for a while, because it does not know that it was removed.
    timeline.after(prng.between(0, 1500), () => {
      this.#gone.add(subject);
      subject.crash("switched off");
    });
  }

  /** A removal or a promotion must leave a majority that has answered since the leader was elected. */
  #change(leader: Manager, raft: Raft, change: MembershipChange): void {
    if (!raft.changeMembership(change).ok || change.kind === "add-learner") return;
    const { voters } = raft.status().membership;
    const alive = voters.filter((id) =>
      (this.#managers.find((manager) => manager.id === id)?.diedAtMs ?? Infinity) >
        leader.ledSinceMs
    );
    if (alive.length > voters.length / 2) return;
    throw new Violation(
      `${leader.id} permits to ${change.kind} ${change.id}, and of ${voters.join(" ")} only ${
        alive.join(" ")
      } have ` +
        "lived since it leads",
    );
  }
}
