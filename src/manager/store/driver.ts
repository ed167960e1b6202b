import { setImmediate } from "node:timers";
import { type Cancel, InvariantError, messageOf, type Random } from "../../base/mod.ts";
import { type Limits, type MemberId, Raft, type Ready } from "../../lib/raft/mod.ts";
import { Compaction, type CompactionOptions } from "./compaction.ts";
import { Courier, type RaftNetwork } from "./courier.ts";
import type { RaftDisk } from "./disk/disk.ts";
import { DataLostError, type LeaderHint, NotLeaderError, StoreFailedError } from "./errors.ts";
import { IncomingSnapshot } from "./incoming_snapshot.ts";
import { Leading } from "./leading.ts";
import type { StateMachine } from "./port.ts";
import { Proposals } from "./proposals.ts";
import { Readers } from "./readers.ts";
import { LOCAL_TIMING, type Timing } from "./timing.ts";

/**
 * How long a leader without other members goes on ticking after its last entry, in election timeouts. By then a tick changes
 * nothing: the core has noted that a learner needs the whole log.
 */
const REST_AFTER_TIMEOUTS = 2;

/** Options of {@linkcode Driver}. */
export interface DriverOptions<Result> extends CompactionOptions {
  readonly memberId: MemberId;
  readonly disk: RaftDisk;
  readonly machine: StateMachine<Result>;
  readonly random: Random;
  /** `null` for a sole manager, which needs neither messages nor ticks. */
  readonly network: RaftNetwork | null;
  readonly onFailure: (error: StoreFailedError | DataLostError) => void;
  readonly timing?: Timing;
  readonly tickMs?: () => number;
  readonly isNewMember?: (id: MemberId) => boolean;
  readonly addressOf?: (id: MemberId) => string | null;
  readonly limits?: Partial<Limits>;
}

/**
 * One member: the core, with its disk, clock and network. All calls and messages of one turn of the event
 * loop share one {@linkcode Ready}. So many writers cost as much as one: one transaction, one message to each
 * member and one fsync on each disk.
 */
export class Driver<Result> {
  readonly raft: Raft;
  readonly disk: RaftDisk;
  readonly leading: Leading;
  /** Callers that wait for their entries. */
  readonly proposals: Proposals<Result> = new Proposals();
  /** Callers that wait for changes of the membership. */
  readonly changes: Proposals<void> = new Proposals();
  readonly readers: Readers = new Readers();
  readonly watchers: Set<(results: readonly Result[]) => void> = new Set();
  failure: StoreFailedError | DataLostError | null = null;
  readonly #options: DriverOptions<Result>;
  readonly #timing: Timing;
  readonly #courier: Courier | null;
  readonly #compaction: Compaction;
  readonly #incoming: IncomingSnapshot;
  /** A `Ready` whose early messages are sent, but that is not saved yet. */
  #unsaved: Ready | null = null;
  /** Called after each turn's work, until they return true. */
  readonly #waiters = new Set<() => boolean>();
  #isScheduled = false;
  #isOver = false;
  #cancelTick: Cancel = () => {};
  /** Ticks for which this member has led alone, without a new entry or a message. */
  #quietTicks = 0;
  /** Whether it has stopped its ticks. */
  #isResting = false;

  /** @throws {DataLostError} when the disk has lost data that was promised */
  constructor(options: DriverOptions<Result>) {
    const { memberId, disk, machine, random, network, timing = LOCAL_TIMING, isNewMember } =
      options;
    this.#options = options;
    this.#timing = timing;
    this.disk = disk;
    const { heartbeatTicks, electionTicks } = timing;
    const limits = { ...options.limits, heartbeatTicks, electionTicks };
    this.raft = new Raft({
      id: memberId,
      storage: disk,
      random,
      floor: disk.floor,
      limits,
      formerMembers: "hostile",
      ...(isNewMember === undefined ? {} : { isNewMember }),
    });
    if (this.raft.damage !== null) throw lossOf(this.raft.damage);
    this.leading = new Leading(this.raft);
    this.#courier = network === null ? null : new Courier(network, memberId, disk.incarnation);
    this.#incoming = new IncomingSnapshot(machine);
    this.#compaction = new Compaction({
      disk,
      appliedIndex: () => this.raft.status().applied,
      capture: () => {
        const meta = this.raft.snapshotMeta();
        return meta === null ? null : { meta, slices: machine.captureSnapshot() };
      },
      fail: (cause) => this.fail(cause),
    }, options);
  }

  /** The current timing. The length of a tick may change while the store runs. */
  get timing(): Timing {
    return { ...this.#timing, tickMs: this.#options.tickMs?.() ?? this.#timing.tickMs };
  }

  /** Starts to take part. A sole voter leads when this returns. @throws the disk's errors */
  start(): void {
    const { memberId, machine, network } = this.#options;
    this.disk.restore(machine);
    const { voters } = this.raft.status().membership;
    // A sole voter need not wait. Otherwise a different voter may lead, or the election timeout will come.
    if (voters.length === 1 && voters[0] === memberId) this.raft.campaign();
    this.#tellMembers();
    while (!this.#handleAll());
    // From here on nothing throws.
    this.#courier?.listen((message) => {
      this.#wake();
      const complaint = this.#guarded(() => this.raft.step(message));
      this.schedule();
      return complaint?.reason ?? null;
    });
    if (network !== null) this.#planTick(network);
  }

  /** Whether the store was opened without a network. */
  get isAlone(): boolean {
    return this.#courier === null;
  }

  get leader(): LeaderHint | null {
    const id = this.raft.leader;
    return id === null ? null : { id, address: this.#options.addressOf?.(id) ?? null };
  }

  /** Schedules the work that follows from a call of the core, for the end of this turn. */
  schedule(): void {
    if (this.#isScheduled || this.#isOver) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      if (!this.#isOver) this.#work();
      for (const waiter of [...this.#waiters]) if (waiter()) this.#waiters.delete(waiter);
    });
  }

  /** Resolves when `condition` holds, after this many ticks, or when the member stops. */
  until(condition: () => boolean, ticks: number): Promise<void> {
    const isDone = () => condition() || this.#isOver;
    if (isDone()) return Promise.resolve();
    return new Promise((resolve) => {
      const cancel = this.#options.network?.clock.schedule(ticks * this.timing.tickMs, () => {
        this.#waiters.delete(waiter);
        resolve();
      });
      const waiter = () => {
        if (!isDone()) return false;
        cancel?.();
        resolve();
        return true;
      };
      this.#waiters.add(waiter);
      this.schedule();
    });
  }

  /**
   * Ends this member for good. After a failed fsync the kernel may have dropped the pages, and a second fsync
   * may report success. After a broken invariant nothing is reliable.
   */
  fail(cause: unknown): void {
    if (this.#isOver) return;
    this.failure = failureOf(cause);
    this.#end();
    this.rejectAll(this.failure);
    this.#options.onFailure(this.failure);
    this.leading.announce(null);
    for (const waiter of [...this.#waiters]) waiter();
  }

  rejectAll(error: Error): void {
    this.proposals.rejectAll(error);
    this.changes.rejectAll(error);
    this.readers.rejectAll(error);
  }

  /** Stops taking part, and closes the files. */
  async stop(): Promise<void> {
    await this.#compaction.stop();
    if (this.failure !== null) return this.disk.release();
    this.#end();
    this.leading.announce(null);
    // No promise depends on this last write.
    try {
      this.disk.close();
    } catch (cause) {
      this.failure = failureOf(cause);
      this.#options.onFailure(this.failure);
    }
  }

  #end(): void {
    this.#isOver = true;
    void this.#compaction.stop();
    this.#cancelTick();
    this.#courier?.close();
  }

  /** @param lateMs how late the last tick was. Without it, the delays of a busy host would add up. */
  #planTick(network: RaftNetwork, lateMs = 0): void {
    const { tickMs } = this.timing;
    const delayMs = tickMs - lateMs % tickMs;
    const dueMs = network.clock.monotonicMs() + delayMs;
    this.#cancelTick = network.clock.schedule(delayMs, () => {
      const lateMs = Math.max(0, network.clock.monotonicMs() - dueMs);
      // One tick, however late: the time in which a process was paused does not count as the leader's
      // silence.
      this.#guarded(() => this.raft.tick(Math.floor(lateMs / tickMs)));
      if (this.#isOver) return;
      this.schedule();
      const { role, peers } = this.raft.status();
      this.#quietTicks = role === "leader" && peers.length === 0 ? this.#quietTicks + 1 : 0;
      this.#isResting = this.#quietTicks > REST_AFTER_TIMEOUTS * this.#timing.electionTicks;
      if (!this.#isResting) this.#planTick(network, lateMs);
    });
  }

  /** A new member begins with an entry, so a manager that rests has its ticks back before it needs them. */
  #wake(): void {
    const { network } = this.#options;
    this.#quietTicks = 0;
    if (!this.#isResting || network === null) return;
    this.#isResting = false;
    this.#planTick(network);
  }

  /** Ends this member if `act` throws: an invariant is broken. The caller never sees the error. */
  #guarded<T>(act: () => T): T | null {
    try {
      return act();
    } catch (cause) {
      this.fail(cause);
      return null;
    }
  }

  #work(): void {
    try {
      if (!this.#handleAll()) return this.schedule();
      if (this.raft.damage !== null) {
        this.disk.savePromised(this.raft.promised);
        return this.fail(lossOf(this.raft.damage));
      }
      const { role, term } = this.raft;
      const led = role === "leader" ? term : null;
      this.proposals.abandonAllBut(led);
      this.changes.abandonAllBut(led);
      const sending = role === "leader" &&
        this.raft.status().peers.some(({ state }) => state === "snapshot");
      this.#compaction.consider({ sending });
    } catch (cause) {
      this.fail(cause);
    }
  }

  /**
   * Does all outstanding work, in the order that `raft/mod.ts` prescribes.
   *
   * @returns false when messages were sent and a save has to follow. The messages leave in the next turn, and
   * a save in this turn would block the thread before that.
   */
  #handleAll(): boolean {
    const { raft, disk } = this;
    for (;;) {
      const ready = this.#unsaved ?? raft.ready();
      if (ready === null) break;
      if (this.#unsaved === null && ready.early.length > 0) {
        this.#courier?.send(ready.early);
        if (ready.mustSync) {
          this.#unsaved = ready;
          return false;
        }
      }
      this.#unsaved = null;
      if (ready.entries.length > 0) this.#wake();
      disk.save(ready);
      this.#courier?.send(ready.messages);
      this.#apply(ready);
      raft.advance();
      if (ready.entries.length > 0 || ready.snapshot !== null) this.#tellMembers();
    }
    this.leading.announce();
    return true;
  }

  #apply(ready: Ready): void {
    const { machine } = this.#options;
    const { proposals, changes, readers, watchers } = this;
    this.#incoming.take(ready);
    if (ready.snapshot !== null) {
      for (const watcher of watchers) watcher([]);
    }
    const results: Result[] = [];
    const settle: (() => void)[] = [];
    for (const entry of ready.committed) {
      if (entry.kind === "data") {
        const result = machine.apply(entry.data);
        results.push(result);
        settle.push(() => proposals.applied(entry, result));
        changes.passed(entry);
      } else {
        settle.push(() => changes.applied(entry));
        proposals.passed(entry);
      }
    }
    if (results.length > 0) { for (const watcher of watchers) watcher(results); }
    for (const done of settle) done();
    const last = ready.committed.at(-1);
    if (last !== undefined) this.leading.applied(last.term);
    readers.confirmed(ready.reads);
    readers.lost(ready.lostReads, () => new NotLeaderError(this.leader));
    readers.applied(last?.index ?? this.raft.status().applied);
  }

  #tellMembers(): void {
    const { voters, learners } = this.raft.status().membership;
    this.#courier?.setMembers([...voters, ...learners]);
  }
}

function failureOf(cause: unknown): StoreFailedError | DataLostError {
  if (cause instanceof StoreFailedError || cause instanceof DataLostError) return cause;
  const reason = messageOf(cause);
  return new StoreFailedError(
    cause instanceof InvariantError
      ? `An invariant is broken (${reason}). This manager has stopped acknowledging writes`
      : `A disk write failed (${reason}). This manager has stopped acknowledging writes`,
    { cause },
  );
}

function lossOf(damage: string): DataLostError {
  return new DataLostError(
    `${damage}. This manager no longer votes or acknowledges writes. ` +
      "Remove it from the cluster and join it again. " +
      "If it is the only manager, restore a backup",
  );
}
