/** What the tests of `agent trace` share. Each trace runs once: a test waits for its scene by other means. */
import assert from "node:assert/strict";
import type { Trace, TraceCause } from "../../../src/model/mod.ts";
import type { ClusterHost, Workload } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { greeter } from "../../lab/greeter.ts";

/** A host's root, or an operator. */
type Caller = Pick<ClusterHost, "agent">;

/** The result, and its lines as one text. `words` are the arguments. */
export async function trace(caller: Caller, words: string): Promise<Trace & { text: string }> {
  const { status, stdout, stderr } = await caller.agent("trace", ...words.split(" "), "--json");
  assert([0, 5].includes(status), stderr);
  const found: Trace = JSON.parse(stdout);
  const { steps, summary, remedy } = found;
  const text = [
    ...steps.map(({ state, subject, text }) => `${state} ${subject}: ${text}`),
    summary,
    ...remedy === null ? [] : [`${remedy.where}: ${remedy.command}`],
  ].join("\n");
  if (Deno.env.has("SHOW_TRACES")) console.log(`# agent trace ${words}\n${text}\n`);
  assert.equal(status, found.outcome === "reached" ? 0 : 5, text);
  return { ...found, text };
}

/** Asserts that a pair is called healthy, with these words. */
export async function isHealthy(caller: Caller, words: string, ...said: RegExp[]): Promise<void> {
  const { outcome, steps, text } = await trace(caller, words);
  assert.equal(outcome, "reached", text);
  assert(steps.every(({ state }) => state !== "bad"), text);
  for (const pattern of said) assert.match(text, pattern);
}

/** Asserts the cause, and these words. Returns the command that is offered. */
export async function isBlamed(
  caller: Caller,
  words: string,
  cause: TraceCause,
  ...said: RegExp[]
): Promise<string> {
  const found = await trace(caller, words);
  assert.equal(found.cause, cause, found.text);
  assert(found.steps.slice(0, -1).every(({ state }) => state !== "bad"), found.text);
  for (const pattern of said) assert.match(found.text, pattern);
  return found.remedy?.command ?? "";
}

/** Plants a fault by a script, for the time of a test. */
export async function planted(
  place: { sh(script: string): Promise<unknown> },
  [plant, remove]: readonly [plant: string, remove: string],
  test: () => Promise<unknown>,
): Promise<void> {
  await place.sh(plant);
  try {
    await test();
  } finally {
    await place.sh(remove);
  }
}

/** The scripts for a table `planted` with one rule. */
export function nftRule(hook: string, rule: string, family = "inet"): readonly [string, string] {
  const chain = `chain mine { type filter hook ${hook} priority 0; ${rule}; }`;
  return [`nft 'table ${family} planted { ${chain}; }'`, `nft delete table ${family} planted`];
}

/** Starts a server that answers TCP and UDP. Resolves when it listens. */
export async function listen(on: Workload, port: number, address = "0.0.0.0"): Promise<void> {
  const { stdout, stderr } = on.spawn(greeter("serve", on.name, port, address).join(" "));
  const reader = stdout.getReader();
  await reader.read();
  await Promise.all([reader.cancel(), stderr.cancel()]);
}

/** The tables of traces in all namespaces of a host. */
export function traceTables(host: ClusterHost): Promise<string> {
  return host.sh(
    `{ nft list tables; ip -all netns exec nft list tables; } | grep agent_trace; true`,
  );
}

/** Runs a command on the first host, and waits until all have applied a change. */
export async function applyEverywhere(hosts: readonly ClusterHost[], words: string): Promise<void> {
  const applied = () => Promise.all(hosts.map(async (host) => (await host.ready()).applied));
  const before = await applied();
  await hosts[0].must(...words.split(" "));
  await waitFor(words, async () => (await applied()).every((now, at) => now !== before[at]));
}
