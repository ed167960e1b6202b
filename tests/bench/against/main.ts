/**
 * `scripts/bench NAME --against COMMIT`: runs this tree's benchmark with two programs, and compares its last lines.
 * The order is swapped from turn to turn, so a machine that slows down weighs on both alike. Runs at once can use `own_turn.ts`.
 *
 * Arguments: COMMIT PROGRAM RUNS in-turn|at-once COMMAND...
 *
 * @module
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { compare, type Figures, formatComparisons, parseFigures, type Turn } from "./comparison.ts";
import { TURNS_VARIABLE } from "./own_turn.ts";

const [commit, program, runs, order, command, ...args] = Deno.args;

async function run(label: string, variables: Record<string, string>): Promise<Figures> {
  const child = spawn(command, args, {
    env: { ...Deno.env.toObject(), ...variables },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const ended = once(child, "close");
  let last = "";
  for await (last of createInterface({ input: child.stdout })) console.log(`${label}: ${last}`);
  const [code, signal] = await ended;
  if (code !== 0) throw new Error(`The benchmark of ${label} ended with ${code ?? signal}`);
  return parseFigures(last);
}

async function runTurn(number: number): Promise<Turn> {
  const runOurs = () => run("this tree", {});
  const runTheirs = () => run(commit, { AGENT: program });
  if (order === "at-once") {
    const directory = Deno.makeTempDirSync();
    Deno.env.set(TURNS_VARIABLE, directory);
    const [ours, theirs] = [runOurs(), runTheirs()];
    // A failure must not leave the other lab running.
    await Promise.allSettled([ours, theirs]);
    Deno.removeSync(directory, { recursive: true });
    return { ours: await ours, theirs: await theirs };
  }
  return number % 2 === 0
    ? { ours: await runOurs(), theirs: await runTheirs() }
    : { theirs: await runTheirs(), ours: await runOurs() };
}

const turns: Turn[] = [];
while (turns.length < Number(runs)) turns.push(await runTurn(turns.length));
const figures = compare(turns);
console.log(`\nmedian (min–max); runs of each program: ${runs}`);
console.log(formatComparisons(figures, commit));
console.log(JSON.stringify({ against: commit, runs: turns.length, figures }));
