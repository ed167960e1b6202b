// uses: faketime
/**
 * Gives the agent of a host a wall clock of its own, by libfaketime. Its monotonic clock stays the machine's.
 *
 * @module
 */
import assert from "node:assert/strict";
import { agentCommand, type ClusterHost, STATE_DIR } from "../lab/cluster/cluster.ts";

const OFFSET_FILE = "/run/clock";
const LIBRARY = `/usr/lib/${Deno.build.arch}-linux-gnu/faketime/libfaketimeMT.so.1`;

/** Sets the clock, also while the agent runs: `+2h`, `-56y`; `+0` is right. */
export function setClock(host: ClusterHost, offset: string): void {
  const path = host.lab.path(OFFSET_FILE);
  Deno.writeTextFileSync(`${path}.new`, `${offset}\n`);
  Deno.renameSync(`${path}.new`, path);
}

/** A command line of the program that uses the clock of {@linkcode setClock}. */
export function withClock(...args: readonly string[]): readonly string[] {
  assert(Deno.statSync(LIBRARY).isFile);
  return [
    "env",
    `LD_PRELOAD=${LIBRARY}`,
    `FAKETIME_TIMESTAMP_FILE=${OFFSET_FILE}`,
    "FAKETIME_CACHE_DURATION=1",
    "FAKETIME_DONT_FAKE_MONOTONIC=1",
    ...agentCommand(...args),
  ];
}

/** Kills the agents, and starts them with this clock; does not wait for them. */
export async function restartWithClock(
  hosts: readonly ClusterHost[],
  offset: string,
): Promise<void> {
  await Promise.all(hosts.map((host) => host.killAgent()));
  startWithClock(hosts, offset);
}

/** Starts the agents with this clock; does not wait for them. */
export function startWithClock(hosts: readonly ClusterHost[], offset: string): void {
  const script = `exec "$@" >>${STATE_DIR}/agent.log 2>&1 </dev/null`;
  for (const host of hosts) {
    setClock(host, offset);
    host.start(["sh", "-c", script, "sh", ...withClock("run")], { output: "null" });
  }
}
