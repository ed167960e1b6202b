import {
  type Clock,
  type Id,
  type Logger,
  messageOf,
  plainBytes,
  RepeatingTask,
  Slicer,
  truncate,
} from "../../base/mod.ts";
import type {
  ConnectionSource,
  LoggedNetwork,
  LogSink,
  NetworkSink,
} from "../../kernel/connections/mod.ts";
import type {
  ConnectionsOrder,
  ConnectionsReport,
  KnownFault,
  Timestamp,
} from "../../model/mod.ts";
import { compileFilter, rowOf, RowTotals } from "../../protocol/connections/mod.ts";
import { CONNECTION_SEARCH } from "../../protocol/mod.ts";
import { removeIfEmpty, RunDirectory } from "../files/mod.ts";
import { timestampOf } from "./lines.ts";
import { LogDirectory, namesIn } from "./log_directory.ts";
import { Housekeeping, QUOTAS, type Quotas } from "./quotas.ts";
import { searchLog } from "./search.ts";
import { Spool } from "./spool.ts";

const MINUTE_MS = 60_000;
/** How long an agent that has started or stood still gets to hear the leader's news, before it names anything. */
const CATCHING_UP_MS = 5_000;
/** Minimum of free space for writing lines. The rest is for the agent's other files. */
const RESERVE_BYTES = 100_000_000;
/** Maximum number of bytes that are written between two looks at the quotas. */
const UNCHECKED_BYTES = 4 * 1024 * 1024;

/** What a {@linkcode ConnectionLogs} works with. */
export interface ConnectionLogsOptions {
  /** The directory of the logs, on disk. */
  readonly root: string;
  /** The directory of the spools, which a reboot empties. */
  readonly spoolDirectory: string;
  /** The time. */
  readonly clock: Clock;
  /** Gets failures to compress or delete files. */
  readonly logger: Logger;
  /** This host's node. */
  readonly nodeId: Id;
  /** The wall clock when this agent started. */
  readonly startedAtMs: number;
  /** This host's name. */
  readonly hostname: () => string;
  /** The free space of the logs' disk. */
  readonly freeBytes: () => number;
  /** The kernel's part; null until it is loaded. */
  readonly source: () => ConnectionSource | null;
  /** Absent: the usual ones. */
  readonly quotas?: Quotas;
}

/** What a search returns. */
type Found = Omit<ConnectionsReport, "v" | "orderId" | "nowMs">;

/** The connection logs of one host. It has a timer only while it has a spool. */
export class ConnectionLogs implements LogSink {
  /** See {@linkcode LogSink}. */
  readonly resumed: readonly LoggedNetwork[];
  readonly #options: ConnectionLogsOptions;
  readonly #files: RunDirectory;
  readonly #directories = new Map<Id, LogDirectory>();
  readonly #spools = new Map<Id, Spool>();
  readonly #minute: RepeatingTask;
  readonly #housekeeping: RepeatingTask;
  /** By the order without its ID: a client that has timed out asks again. */
  readonly #searches = new Map<string, Promise<Found>>();
  /** No minute ends before this time of the monotonic clock. */
  readonly #caughtUpAtMs: number;
  /** When the timer should fire, by the monotonic clock. Null: it is not set. */
  #dueMs: number | null = null;
  #uncheckedBytes = Infinity;

  /** Takes over the spools of the agent before this one. */
  constructor(options: ConnectionLogsOptions) {
    const { clock, spoolDirectory } = this.#options = options;
    this.#caughtUpAtMs = clock.monotonicMs() + CATCHING_UP_MS -
      Math.max(0, clock.nowMs() - options.startedAtMs);
    this.#files = new RunDirectory(spoolDirectory);
    this.#minute = new RepeatingTask(clock, () => this.#endMinute());
    const housekeeping = new Housekeeping({
      quotas: options.quotas ?? QUOTAS,
      slicer: new Slicer(clock),
      hostname: options.hostname,
      nowMs: () => clock.nowMs(),
      isInUse: ({ network }) => this.#spools.has(network.id),
      onRemoved: ({ network }) => this.#directories.delete(network.id),
    });
    this.#housekeeping = new RepeatingTask(clock, () => this.#keepHouse(housekeeping));
    const spools = namesIn(spoolDirectory).flatMap((name) =>
      Spool.networkOf(this.#files, name) ?? []
    )
      .map((network) => this.#spoolOf(network));
    for (const spool of spools) spool.hasEnded = spool.cursor === undefined;
    this.resumed = spools.filter(({ hasEnded }) => !hasEnded).map(({ directory }) =>
      directory.network
    );
  }

  /** See {@linkcode LogSink}. */
  open(network: LoggedNetwork, { isLate }: { readonly isLate: boolean }): NetworkSink {
    const { nodeId, startedAtMs } = this.#options;
    const isNew = !this.#spools.has(network.id);
    const spool = this.#spoolOf(network);
    if (isNew) {
      const to = isLate ? this.#now : timestampOf(startedAtMs);
      const gap = spool.directory.interruption(nodeId, to) ??
        (isLate ? { reason: "not-running", from: timestampOf(0), to } as const : null);
      if (gap !== null) spool.addEarlierGap(gap);
    }
    spool.hasEnded = false;
    spool.directory.update({ nodeId, stoppedAt: undefined });
    return spool;
  }

  /** The logs that cannot be written. */
  faults(): readonly KnownFault[] {
    return [...this.#spools.values()].flatMap(({ failure: reason, directory: { network } }) =>
      reason === null
        ? []
        : [{ code: "connection-log-unwritable", subject: network.name, arguments: { reason } }]
    );
  }

  /** Answers the leader's question. Never rejects: a failure is the `problem`. */
  search(order: Omit<ConnectionsOrder, "orderId">): Promise<Found> {
    const key = JSON.stringify({ ...order, orderId: undefined });
    return this.#searches.getOrInsertComputed(key, () =>
      this.#search(order).catch((error) => (
        { rows: [], truncated: false, gaps: [], problem: truncate(messageOf(error), 300) }
      )).finally(() => this.#searches.delete(key)));
  }

  /**
   * Writes the lines that are due, and then compresses and deletes files if that is due.
   *
   * @param isLast whether the agent is stopping. Those lines end at the exact time, even just after a minute.
   */
  async flush(isLast = false): Promise<void> {
    const { clock, source, hostname } = this.#options;
    await source()?.collect();
    const slicer = new Slicer(clock);
    const end = timestampOf(isLast ? clock.nowMs() : onTheMinute(clock.nowMs()));
    for (const [id, spool] of this.#spools) {
      const origin = { network: spool.directory.network.name, host: hostname() };
      if (source()?.failureOf(id)) spool.add([], ["not-running"], spool.cursor);
      const { bytes, isNewSegment } = spool.flush(end, origin, this.#refusal());
      this.#uncheckedBytes += isNewSegment ? Infinity : bytes;
      if (spool.hasEnded && spool.failure === null) this.#retire(spool);
      await slicer.pause();
    }
    if (this.#uncheckedBytes < UNCHECKED_BYTES) return;
    this.#uncheckedBytes = 0;
    await this.#housekeeping.want();
  }

  /** Writes the last lines. The spools stay for the next agent, because the kernel goes on counting. */
  async close(): Promise<void> {
    this.#minute.close();
    this.#housekeeping.close();
    await this.flush(true);
    for (const { directory, failure } of this.#spools.values()) {
      if (failure === null) directory.update({ stoppedAt: this.#now });
    }
  }

  get #now(): Timestamp {
    return timestampOf(this.#options.clock.nowMs());
  }

  async #search(order: Omit<ConnectionsOrder, "orderId">): Promise<Found> {
    const { networkId: id, networkName: name, query, patterns, nodeIds, subnets } = order;
    const { clock, source } = this.#options;
    const endMs = clock.monotonicMs() + CONNECTION_SEARCH.hostMs;
    const selects = compileFilter(query, name, patterns, nodeIds, subnets);
    let found: Found;
    if (query.since === undefined) {
      const totals = new RowTotals();
      await source()?.visitOpen(id, (kind, port) => {
        if (selects(kind)) totals.add(rowOf(kind, { connections: 1, clientPorts: [port] }));
      });
      found = { ...totals.largest(CONNECTION_SEARCH.rows), gaps: [] };
    } else {
      await source()?.collect(id);
      const directory = this.#directories.get(id) ??
        new LogDirectory(this.#options.root, { id, name });
      this.#noteInterruption(directory);
      const { entries = [], gaps = [] } = this.#spools.get(id)?.pending(this.#now) ?? {};
      found = await searchLog(directory, [...entries, ...gaps], {
        since: query.since,
        until: query.until ?? "9999",
        selects,
        slicer: new Slicer(clock),
        isOutOfTime: () => clock.monotonicMs() > endMs,
      });
    }
    const failure = source()?.failureOf(id);
    return failure ? { ...found, problem: truncate(`it cannot count: ${failure}`, 300) } : found;
  }

  /** A log that a reboot has ended gets its gap even if its network never comes back. */
  #noteInterruption(directory: LogDirectory): void {
    const { nodeId, startedAtMs } = this.#options;
    if (this.#spools.has(directory.network.id)) return;
    const gap = directory.interruption(nodeId, timestampOf(startedAtMs));
    if (gap === null) return;
    this.#directories.set(directory.network.id, directory);
    const spool = this.#spoolOf(directory.network);
    spool.addEarlierGap(gap);
    spool.end();
  }

  #spoolOf(network: LoggedNetwork): Spool {
    this.#schedule();
    return this.#spools.getOrInsertComputed(
      network.id,
      () => new Spool(this.#files, this.#directoryOf(network), this.#now),
    );
  }

  #directoryOf({ id, name }: LoggedNetwork): LogDirectory {
    const { root } = this.#options;
    return this.#directories.getOrInsertComputed(id, () => new LogDirectory(root, { id, name }));
  }

  #retire(spool: Spool): void {
    spool.directory.update({ nodeId: undefined, stoppedAt: undefined });
    spool.remove();
    this.#spools.delete(spool.directory.network.id);
    if (this.#spools.size === 0) removeIfEmpty(this.#options.spoolDirectory);
    if (spool.directory.newest === null) this.#uncheckedBytes = Infinity;
  }

  /** Lines end on the minute, so that the hosts' lines cover the same times. */
  #schedule(): void {
    if (this.#dueMs !== null) return;
    const { clock } = this.#options;
    const leftMs = MINUTE_MS - clock.nowMs() % MINUTE_MS;
    const isTooSoon = clock.monotonicMs() + leftMs < this.#caughtUpAtMs;
    const delayMs = isTooSoon ? leftMs + MINUTE_MS : leftMs;
    this.#dueMs = clock.monotonicMs() + delayMs;
    this.#minute.later(delayMs);
  }

  async #endMinute(): Promise<void> {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - (this.#dueMs ?? nowMs) > CATCHING_UP_MS) {
      this.#dueMs = nowMs + CATCHING_UP_MS;
      return this.#minute.later(CATCHING_UP_MS);
    }
    try {
      await this.flush();
    } finally {
      this.#dueMs = null;
      if (this.#spools.size > 0) this.#schedule();
    }
  }

  async #keepHouse(housekeeping: Housekeeping): Promise<void> {
    const { root, clock, logger } = this.#options;
    const slicer = new Slicer(clock);
    try {
      for (const network of namesIn(root).flatMap((name) => LogDirectory.networkOf(name) ?? [])) {
        this.#noteInterruption(this.#directoryOf(network));
        await slicer.pause();
      }
      await housekeeping.run([...this.#directories.values()]);
    } catch (error) {
      logger.warn("Cannot delete old connection logs", { reason: messageOf(error) });
    }
  }

  #refusal(): string | null {
    try {
      return this.#options.freeBytes() >= RESERVE_BYTES
        ? null
        : `less than ${plainBytes(RESERVE_BYTES)} is free in ${this.#options.root}`;
    } catch (error) {
      return messageOf(error);
    }
  }
}

/** A timer is never exact. A line that ended just after its minute would also match searches for the next one. */
function onTheMinute(timeMs: number): number {
  const minuteMs = Math.round(timeMs / MINUTE_MS) * MINUTE_MS;
  return Math.abs(timeMs - minuteMs) <= CATCHING_UP_MS ? minuteMs : timeMs;
}
