import { libc } from "../libc.ts";

/**
 * Returns freed memory to the kernel (`malloc_trim(3)`). By itself, the C library does so only at the end of
 * its heap: one small allocation there keeps all memory that a burst of work has used resident for good. It runs
 * off the thread, because it may take some milliseconds.
 */
export async function returnFreeMemory(): Promise<void> {
  await libc.mallocTrimOffThread(0n);
}

/** The heap of a process. */
export interface OwnHeap {
  /** CPU time of all threads since the start. */
  cpuMs(): number;
  /** Includes garbage. */
  usedBytes(): number;
  /** Takes a few milliseconds. If little was allocated lately, the young space shrinks. */
  collectYoung(): void;
  /** Collects all garbage, and returns the free pages to the kernel. It holds the thread meanwhile. */
  compact(): void;
  /** Has the C library return its free pages, off the thread. */
  trim(): void;
}

/** The heap of this process. Without V8's option `--expose-gc`, it collects nothing. */
export const ownHeap: OwnHeap = {
  cpuMs: (): number => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1000;
  },
  usedBytes: (): number => Deno.memoryUsage().heapUsed,
  collectYoung: (): void => collect({ type: "minor" }),
  compact: (): void => collect({ type: "major", flavor: "last-resort" }),
  trim: (): void => void returnFreeMemory(),
};

function collect(options: Readonly<Record<string, string>>): void {
  const gc: unknown = Reflect.get(globalThis, "gc");
  if (typeof gc === "function") gc({ ...options, execution: "sync" });
}

/** Number of processes that the OOM killer has killed since boot, in any cgroup; 0 if the kernel does not say. */
export function oomKillCount(): number {
  try {
    return Number(/^oom_kill (\d+)$/m.exec(Deno.readTextFileSync("/proc/vmstat"))?.[1] ?? 0);
  } catch {
    return 0;
  }
}

/** Makes a process the OOM killer's first choice, if possible: proc_pid_oom_score_adj(5). */
export function preferForOomKill(pid: number): void {
  try {
    Deno.writeTextFileSync(`/proc/${pid}/oom_score_adj`, "1000");
  } catch {
    // It has ended already, or /proc is read-only.
  }
}
