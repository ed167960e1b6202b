import type { Clock } from "../../base/mod.ts";
import type { Host } from "../../kernel/mod.ts";
import { GATEWAY } from "../../kernel/gateway/mod.ts";
import type { KnownFault } from "../../model/mod.ts";

/** Minimum time between two readings. */
const READ_EVERY_MS = 10_000;
/** Share of the connection table, in percent, from which it needs a look. */
const CONNECTIONS_PERCENT = 80;
/** Share of the leader's thread, in percent, from which it needs a look. A new leader's work needs the rest. */
const THREAD_PERCENT = 70;
/** How long the thread must have been that busy, on average. A burst or a failover is over sooner. */
const THREAD_WINDOW_MS = 300_000;
const COUNT = "net/netfilter/nf_conntrack_count";
const MAX = "net/netfilter/nf_conntrack_max";

/** What a {@linkcode LimitWatch} reads. */
export interface LimitWatchOptions {
  readonly host: Pick<Host, "openHostNamespace" | "openNamed" | "readSysctls">;
  readonly clock: Pick<Clock, "monotonicMs">;
  /** Whether this process is the leader. */
  readonly leads: () => boolean;
  /** CPU time of the thread that runs the agent; by default the kernel's figure. */
  readonly threadMs?: () => number;
}

/** Warns before the kernel's connection table or the leader's thread is full. */
export class LimitWatch {
  readonly #options: LimitWatchOptions;
  #readAtMs = -Infinity;
  #faults: readonly KnownFault[] = [];
  /** Readings of this leadership, oldest first. Only the first is older than the window. */
  readonly #thread: { readonly atMs: number; readonly usedMs: number }[] = [];

  constructor(options: LimitWatchOptions) {
    this.#options = options;
  }

  /** Shares are rounded down to tens, because each change of a fault costs a report. */
  faults(): readonly KnownFault[] {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - this.#readAtMs < READ_EVERY_MS) return this.#faults;
    this.#readAtMs = nowMs;
    const shares = [
      ["connection-table-filling", this.#connectionsPercent(), CONNECTIONS_PERCENT],
      ["leader-busy", this.#threadPercent(nowMs), THREAD_PERCENT],
    ] as const;
    return this.#faults = shares.filter(([, percent, from]) => percent >= from)
      .map(([code, percent]) => ({
        code,
        subject: null,
        arguments: { share: `${Math.min(100, Math.floor(percent / 10) * 10)}%` },
      }));
  }

  /** The limit is one for the machine, but each namespace counts by itself. Workloads' connections to the outside are in two. */
  #connectionsPercent(): number {
    const { host } = this.#options;
    const percentIn = (namespace: ReturnType<Host["openNamed"]>) => {
      if (namespace === null) return 0;
      try {
        const values = host.readSysctls(namespace, [COUNT, MAX]);
        // Both are absent without the kernel's module, and a limit of 0 is none.
        const most = Number(values.get(MAX) ?? 0);
        return most > 0 ? 100 * Number(values.get(COUNT) ?? 0) / most : 0;
      } finally {
        namespace.close();
      }
    };
    return Math.max(percentIn(host.openHostNamespace()), percentIn(host.openNamed(GATEWAY)));
  }

  #threadPercent(atMs: number): number {
    const { leads, threadMs = readThreadMs } = this.#options;
    const readings = this.#thread;
    if (!leads()) return readings.length = 0;
    const usedMs = threadMs();
    readings.push({ atMs, usedMs });
    while (atMs - (readings[1]?.atMs ?? atMs) >= THREAD_WINDOW_MS) readings.shift();
    const [first = { atMs, usedMs }] = readings;
    const tookMs = atMs - first.atMs;
    return tookMs < THREAD_WINDOW_MS ? 0 : 100 * (usedMs - first.usedMs) / tookMs;
  }
}

/** The fields `utime` and `stime` of proc_pid_stat(5), which count hundredths of a second. */
export function readThreadMs(): number {
  const text = Deno.readTextFileSync("/proc/thread-self/stat");
  const [user, system] = text.slice(text.lastIndexOf(") ") + 2).split(" ").slice(11, 13);
  return 10 * (Number(user) + Number(system));
}
