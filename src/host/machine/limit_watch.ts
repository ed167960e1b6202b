import type { Clock } from "../../base/mod.ts";
import type { EgressPlace, Host, LargestUser, Reconciler } from "../../kernel/mod.ts";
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
/** Minimum time between two searches for the table's largest user. */
const SEARCH_EVERY_MS = 60_000;
/** Minimum part of the table's entries for which a network is named. */
const LARGE_SHARE = 0.2;
const COUNT = "net/netfilter/nf_conntrack_count";
const MAX = "net/netfilter/nf_conntrack_max";

/** What a {@linkcode LimitWatch} reads. */
export interface LimitWatchOptions {
  readonly host: Pick<Host, "openHostNamespace" | "openNamed" | "readSysctls">;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly overlay: Pick<Reconciler, "connectionUsers">;
  /** Whether this process is the leader. */
  readonly leads: () => boolean;
  /** CPU time of the thread that runs the agent; by default the kernel's figure. */
  readonly threadMs?: () => number;
}

/** The fullest connection table of the host. */
interface ConnectionTable {
  /** Where most of its entries can be traced to workloads. */
  readonly place: EgressPlace;
  readonly percent: number;
  readonly capacity: number;
}

/** Warns before the kernel's connection table or the leader's thread is full. */
export class LimitWatch {
  readonly #options: LimitWatchOptions;
  #readAtMs = -Infinity;
  #faults: readonly KnownFault[] = [];
  #searchedAtMs = -Infinity;
  #largestUser: LargestUser | null = null;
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
    const table = this.#fullestTable();
    const shares = [
      ["connection-table-filling", table.percent, CONNECTIONS_PERCENT],
      ["leader-busy", this.#threadPercent(nowMs), THREAD_PERCENT],
    ] as const;
    return this.#faults = shares.filter(([, percent, from]) => percent >= from)
      .map(([code, percent]): KnownFault => (
        { code, subject: null, arguments: { share: formatShare(percent) } }
      )).concat(this.#userFaults(table, nowMs));
  }

  /** The search runs in the background, so a reading has the result of an earlier one. */
  #userFaults({ place, percent, capacity }: ConnectionTable, nowMs: number): readonly KnownFault[] {
    if (percent < CONNECTIONS_PERCENT) {
      this.#largestUser = null;
      return [];
    }
    if (nowMs - this.#searchedAtMs >= SEARCH_EVERY_MS) {
      this.#searchedAtMs = nowMs;
      // Without a result, the table's own fault remains.
      void this.#options.overlay.connectionUsers.findLargest(place).catch(() => null)
        .then((user) => this.#largestUser = user);
    }
    if (this.#largestUser === null || this.#largestUser.share < LARGE_SHARE) return [];
    const { network, workload, share } = this.#largestUser;
    return [{
      code: "connection-table-user",
      subject: network,
      arguments: { workload, share: formatShare(100 * share), capacity: `${capacity}` },
    }];
  }

  /** The limit is one for the machine, but each namespace counts by itself. Workloads' connections to the outside are in two. */
  #fullestTable(): ConnectionTable {
    const { host } = this.#options;
    const read = (place: EgressPlace): ConnectionTable => {
      const namespace = place === "host" ? host.openHostNamespace() : host.openNamed(GATEWAY);
      if (namespace === null) return { place, percent: 0, capacity: 0 };
      try {
        const values = host.readSysctls(namespace, [COUNT, MAX]);
        // Both are absent without the kernel's module, and a limit of 0 is none.
        const capacity = Number(values.get(MAX) ?? 0);
        const percent = capacity > 0 ? 100 * Number(values.get(COUNT) ?? 0) / capacity : 0;
        return { place, percent, capacity };
      } finally {
        namespace.close();
      }
    };
    const [ofHost, ofGateway] = [read("host"), read("gateway")];
    // The host sees all of the gateway's connections under one address. If they are most of its own, the gateway knows whose they are.
    const place = 2 * ofGateway.percent > ofHost.percent ? "gateway" : "host";
    return { ...ofHost.percent >= ofGateway.percent ? ofHost : ofGateway, place };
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

function formatShare(percent: number): string {
  return `${Math.min(100, Math.floor(percent / 10) * 10)}%`;
}

/** The fields `utime` and `stime` of proc_pid_stat(5), which count hundredths of a second. */
export function readThreadMs(): number {
  const text = Deno.readTextFileSync("/proc/thread-self/stat");
  const [user, system] = text.slice(text.lastIndexOf(") ") + 2).split(" ").slice(11, 13);
  return 10 * (Number(user) + Number(system));
}
