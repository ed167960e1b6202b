/**
 * Lets the runs of two programs take short turns. The speed of a shared machine changes within seconds, so two runs of some
 * minutes each can differ by a quarter with the same program.
 *
 * @module
 */
import { waitFor } from "../../lab/cluster/wait.ts";

/** The variable that names a directory which both runs share. */
export const TURNS_VARIABLE = "AGENT_BENCH_TURNS";

/** Does `work` while the other run waits for its own turn. Without a second run, it just does the work. */
export async function inOwnTurn<Result>(work: () => Promise<Result>): Promise<Result> {
  const directory = Deno.env.get(TURNS_VARIABLE);
  if (directory === undefined) return await work();
  const open = (name: string) => Deno.open(`${directory}/${name}`, { write: true, create: true });
  using turn = await open("turn");
  {
    // The run that waits holds this lock, so the other one cannot take two turns in a row.
    using next = await open("next");
    await next.lock(true);
    await turn.lock(true);
  }
  return await work();
}

/** The results of `count` turns. */
export async function inOwnTurns<Result>(
  count: number,
  work: (number: number) => Promise<Result>,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  while (results.length < count) results.push(await inOwnTurn(() => work(results.length)));
  return results;
}

/** How long the other run may take to come to the same point. */
const MEETING_MS = 300_000;
let meetings = 0;

/**
 * The results of `count` rounds that both runs begin together. It suits work that fills the CPUs: each run gets half of
 * the machine, whatever its speed is at that moment.
 */
export async function sideBySide<Result>(
  count: number,
  work: () => Promise<Result>,
): Promise<readonly Result[]> {
  const directory = Deno.env.get(TURNS_VARIABLE);
  const results: Result[] = [];
  while (results.length < count) {
    if (directory !== undefined) {
      const meeting = `${directory}/meeting-${meetings++}`;
      Deno.writeTextFileSync(meeting, "x", { append: true });
      await waitFor("the other run", () => Deno.statSync(meeting).size === 2, MEETING_MS);
    }
    results.push(await work());
  }
  return results;
}
