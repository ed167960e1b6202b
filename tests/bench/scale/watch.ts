/** Watches the managers from outside: their pauses, their elections, and the CPU time of each process. */
import { type ClusterHost, RUN_DIR } from "../../lab/cluster/cluster.ts";
import { managerOf } from "../../lab/cluster/managers.ts";
import { Socket } from "../../lab/cluster/socket.ts";
import { pause } from "../../lab/cluster/wait.ts";
import type { Members } from "./members.ts";
import { cpuMsOf, openFilesOf, residentMbOf } from "./processes.ts";

/** The time between an answer of a manager and the next question. A pause may be longer by this much than it is measured. */
const ASK_EVERY_MS = 200;

export class Watch {
  readonly #managers: readonly ClusterHost[];
  readonly #members: Members;
  /** Managers that the benchmark has killed, until they are ready again. */
  readonly #down = new Set<ClusterHost>();
  #longestPauseMs = 0;
  /** The term that the cluster has if only the benchmark causes elections. */
  #term = 0;
  #read = { atMs: 0, cpuMs: new Map<string, number>() };
  #isClosed = false;

  constructor(managers: readonly ClusterHost[], members: Members) {
    this.#managers = managers;
    this.#members = members;
    for (const host of managers) void this.#keepAsking(host);
  }

  /** This leader is about to be killed. That costs one election, and its start is no pause. */
  kills(host: ClusterHost): void {
    this.#down.add(host);
    this.#term++;
  }

  isBack(host: ClusterHost): void {
    this.#down.delete(host);
  }

  /** Since the last call: the longest wait for a manager's answer, and the terms that no killed leader accounts for. */
  async take(): Promise<{ readonly longestPauseMs: number; readonly elections: number }> {
    const term = await termOf(this.#managers);
    const taken = { longestPauseMs: this.#longestPauseMs, elections: term - this.#term };
    this.#term = term;
    this.#longestPauseMs = 0;
    return taken;
  }

  /** For a person: each process's share of a core since the last call, its memory and its open files. */
  load(): string {
    const before = this.#read;
    const now = this.#read = { atMs: performance.now(), cpuMs: new Map() };
    const describe = (directory: () => string) => {
      try {
        const path = directory();
        const cpuMs = cpuMsOf(path);
        now.cpuMs.set(path, cpuMs);
        const share = (cpuMs - (before.cpuMs.get(path) ?? 0)) / (now.atMs - before.atMs);
        const megabytes = residentMbOf(path).toFixed(0);
        if (megabytes === "NaN") return "gone";
        return `${(100 * share).toFixed(0)}% ${megabytes} MB ${openFilesOf(path)} files`;
      } catch {
        return "gone";
      }
    };
    const managers = this.#managers.map((host) => describe(() => directoryOf(host)));
    const members = this.#members.directories().map((path) => describe(() => path));
    return `managers ${managers.join(", ")}; members ${members.join(", ")}; ` +
      `longest pause ${this.#longestPauseMs.toFixed(0)} ms`;
  }

  close(): void {
    this.#isClosed = true;
  }

  /** The question goes to a socket, as Raft's messages do. So it also waits while the thread works and reads none. */
  async #keepAsking(host: ClusterHost): Promise<void> {
    const socket = new Socket(() => host.lab.path(`${RUN_DIR}/agent.sock`));
    while (!this.#isClosed) {
      const askedAtMs = performance.now();
      const isAnswered = !this.#down.has(host) &&
        await socket.request("GET", "/healthz").then(() => true, () => false);
      if (isAnswered) {
        this.#longestPauseMs = Math.max(this.#longestPauseMs, performance.now() - askedAtMs);
      }
      await pause(ASK_EVERY_MS);
    }
    socket.close();
  }
}

/** The directory of a host's agent in /proc. */
export function directoryOf(host: ClusterHost): string {
  return host.lab.path(`/proc/${host.agentPid()}`);
}

/** The highest term of these managers. */
export async function termOf(managers: readonly ClusterHost[]): Promise<number> {
  const all = await Promise.all(managers.map(managerOf));
  return Math.max(...all.map((manager) => manager?.term ?? 0));
}
