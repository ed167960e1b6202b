import { AGENT, type ClusterHost } from "../lab/cluster/cluster.ts";
import { cpuMsOf } from "./scale/processes.ts";

/** Returns a function that tells how much CPU time the agents of these hosts have used since this call. */
export function cpuTimerOf(hosts: readonly ClusterHost[]): () => number {
  const read = () =>
    hosts.reduce((sum, host) => sum + cpuMsOf(host.lab.path(`/proc/${host.agentPid()}`)), 0);
  const before = read();
  return () => read() - before;
}

/** The result of some work, and the CPU time that the agents of these hosts have used meanwhile. */
export async function withCpuMs<T>(
  hosts: readonly ClusterHost[],
  work: () => Promise<T>,
): Promise<readonly [result: T, cpuMs: number]> {
  const usedMs = cpuTimerOf(hosts);
  return [await work(), usedMs()];
}

/** Memory of an agent's process. */
export interface Memory {
  /** Resident, in MB of 10⁶ bytes. */
  readonly rssMb: number;
  /** The same, but what it shares with others counted in parts. */
  readonly pssMb: number;
}

/** As it is now. */
export function memoryOf(host: ClusterHost): Memory {
  const text = Deno.readTextFileSync(host.lab.path(`/proc/${host.agentPid()}/smaps_rollup`));
  const megabytes = (name: string) => {
    const kib = text.match(new RegExp(`^${name}: *(\\d+) kB$`, "m"))?.[1];
    if (kib === undefined) throw new Error(`The kernel does not tell ${name}`);
    return Number(kib) * 1024 / 1e6;
  };
  return { rssMb: megabytes("Rss"), pssMb: megabytes("Pss") };
}

/** A join, from the start of the command to its end. */
export interface Join {
  readonly ms: number;
  /** What it said, each with its time. */
  readonly steps: readonly { readonly atMs: number; readonly step: string }[];
}

/** Lets a fresh host join, until its agent is ready. */
export async function timedJoin(
  host: ClusterHost,
  manager: string,
  token: string,
): Promise<Join> {
  const steps: { atMs: number; step: string }[] = [];
  const startMs = performance.now();
  const command = host.lab.spawn([AGENT, "join", manager, "--token", token]);
  const follow = async (stream: ReadableStream<Uint8Array<ArrayBuffer>>) => {
    for await (const text of stream.pipeThrough(new TextDecoderStream())) {
      const atMs = performance.now() - startMs;
      for (const step of text.split("\n")) if (step !== "") steps.push({ atMs, step });
    }
  };
  const output = [follow(command.stdout), follow(command.stderr)];
  const status = await command.status;
  const ms = performance.now() - startMs;
  await Promise.all(output);
  if (status !== 0) {
    throw new Error(`Joining ended with ${status}: ${steps.map(({ step }) => step).join("; ")}`);
  }
  return { ms, steps };
}
