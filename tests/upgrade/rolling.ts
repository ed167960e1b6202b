// uses: git
/** What the tests of upgrades share: other programs than the present one, and hosts that change theirs. */
import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { fileURLToPath } from "node:url";
import type { ClusterView, NodeView } from "../../src/protocol/schema/mod.ts";
import { AGENT, type ClusterHost, STATE_DIR } from "../lab/cluster/cluster.ts";
import { leaderOf, voters } from "../lab/cluster/managers.ts";
import { waitFor } from "../lab/cluster/wait.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));

async function output(command: string, ...args: string[]): Promise<string> {
  const { success, stdout, stderr } = await new Deno.Command(root + command, { args }).output();
  assert(success, new TextDecoder().decode(stderr));
  return new TextDecoder().decode(stdout).trim();
}

/** The program of a released commit. `scripts/test` has built it, if the line `// uses:` names the commit. */
export function releasedProgram(commit: string): Promise<string> {
  return output("scripts/setup", "--release", commit);
}

/** Builds, in this directory, the present program with one more format level. */
export async function nextProgram(directory: string): Promise<string> {
  for (const path of ["src", "main.ts", "deno.json"]) {
    cpSync(root + path, `${directory}/${path}`, { recursive: true });
  }
  const levels = `${directory}/src/protocol/levels.ts`;
  const [before, after] = [
    "Math.max(...Object.values(Level))",
    "1 + Math.max(...Object.values(Level))",
  ];
  assert(Deno.readTextFileSync(levels).includes(before));
  Deno.writeTextFileSync(levels, Deno.readTextFileSync(levels).replace(before, after));
  await output(
    "scripts/build",
    "--form=self-extracting",
    `--entry=${directory}/main.ts`,
    `--output=${directory}`,
  );
  return `${directory}/agent`;
}

/** A cluster whose hosts each run a program of their own. */
export class MixedCluster {
  readonly hosts: readonly ClusterHost[];
  readonly managers: readonly ClusterHost[];
  readonly #programs = new Map<ClusterHost, string>();

  private constructor(hosts: readonly ClusterHost[], managers: number) {
    this.hosts = hosts;
    this.managers = hosts.slice(0, managers);
  }

  /** Forms it with one program; the first hosts are the managers. */
  static async form(
    hosts: readonly ClusterHost[],
    program: string,
    managers: number,
  ): Promise<MixedCluster> {
    const cluster = new MixedCluster(hosts, managers);
    const [first, ...others] = hosts;
    for (const host of hosts) cluster.#programs.set(host, program);
    await cluster.must(first, "init");
    for (const host of others) {
      const { token } = await first.createToken({
        role: cluster.managers.includes(host) ? "manager" : "worker",
      });
      await cluster.must(host, "join", first.address, "--token", token);
    }
    await voters(cluster.managers, managers);
    await Promise.all(hosts.map((host) => host.ready()));
    return cluster;
  }

  /** Runs a command of the host's own program. */
  must(host: ClusterHost, ...args: string[]): Promise<string> {
    return host.lab.exec(this.#programs.get(host) ?? AGENT, ...args);
  }

  /** Restarts a host's agent with this program. Does not wait for a leader. */
  async restart(host: ClusterHost, program: string): Promise<void> {
    await host.killAgent("TERM");
    this.boot(host, program);
  }

  /** Starts a stopped agent with this program. Does not wait for a leader. */
  boot(host: ClusterHost, program: string): void {
    this.#programs.set(host, program);
    this.#start(host);
  }

  /** Restarts a host's agent with this program, and waits until the cluster is whole. */
  async install(host: ClusterHost, program: string): Promise<void> {
    await this.restart(host, program);
    await host.ready();
    await voters(this.managers, this.managers.length);
  }

  /** Starts a stopped agent with the program that it ran last. */
  async resume(host: ClusterHost): Promise<void> {
    this.#start(host);
    await host.ready();
  }

  /** Makes this one of three managers the leader. The third misses a write, so it cannot win when the leader dies. */
  async lead(wanted: ClusterHost): Promise<void> {
    const leader = await leaderOf(this.managers);
    const [third] = this.managers.filter((host) => host !== leader && host !== wanted);
    if (leader === wanted) return;
    await third.killAgent("TERM");
    await leader.createToken();
    await leader.killAgent("KILL");
    this.#start(third);
    await leaderOf([wanted]);
    this.#start(leader);
    await voters(this.managers, 3);
    await Promise.all(this.hosts.map((host) => host.ready()));
  }

  /** The format level; undefined while a leader of level 2 answers. */
  async level(): Promise<number | undefined> {
    return (await this.managers[0].socket.get<ClusterView>("/v1/cluster")).level;
  }

  /** Waits until the leader has this level on record for a host. */
  async hasReported(host: ClusterHost, level: number): Promise<void> {
    await waitFor(
      `${host.name} to report level ${level}`,
      async () =>
        (await this.managers[0].socket.get<NodeView>(`/v1/nodes/${host.name}`)).featureLevel ===
          level,
    );
  }

  #start(host: ClusterHost): void {
    const script = `exec "$0" run >>${STATE_DIR}/agent.log 2>&1 </dev/null`;
    host.start(["sh", "-c", script, this.#programs.get(host) ?? AGENT], { output: "null" });
  }
}
