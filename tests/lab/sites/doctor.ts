/** `agent doctor` as a person uses it: read what it finds, and run the command that it proposes. */
import assert from "node:assert/strict";
import type { CheckupLine, Notice } from "../../../src/health/mod.ts";
import type { ClusterHost } from "../cluster/cluster.ts";
import { pause, waitFor } from "../cluster/wait.ts";

/** Minimum time between two runs of the doctor that find nothing: each one starts the program. */
const LOOK_MS = 1_000;

/** All that `agent doctor` finds. */
export async function noticesOn(host: ClusterHost): Promise<readonly Notice[]> {
  const { stdout } = await host.agent("doctor", "--json");
  const { items }: { items: readonly CheckupLine[] } = JSON.parse(stdout);
  return items.flatMap(({ notices }) => notices);
}

async function failAfterPause(notices: readonly Notice[]): Promise<never> {
  await pause(LOOK_MS);
  assert.fail(`the doctor says ${JSON.stringify(notices)}`);
}

/** Waits for a notice whose title and text match. */
export function doctorFinds(host: ClusterHost, words: RegExp): Promise<Notice> {
  return waitFor(`the doctor of ${host.name} to find ${words}`, async () => {
    const notices = await noticesOn(host);
    return notices.find(({ title, text }) => words.test(`${title}: ${text}`)) ??
      await failAfterPause(notices);
  });
}

/** For `waitFor`. @throws with the notices, if there are any but those with an `expected` title */
export async function isWell(host: ClusterHost, expected?: RegExp): Promise<true> {
  const notices = (await noticesOn(host)).filter(({ title }) => !expected?.test(title));
  return notices.length === 0 || await failAfterPause(notices);
}

/** Runs a proposed command of the agent. */
export function follow(host: ClusterHost, command: string): Promise<string> {
  const [program, ...words] = command.split(" ");
  assert.equal(program, "agent");
  return host.must(...words);
}
