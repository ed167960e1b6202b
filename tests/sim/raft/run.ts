/**
 * Runs many simulations and prints their results; see `usage`. Started by `scripts/sim`.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { realProgram } from "./program.ts";
import { type Run, simulate } from "./simulation.ts";
import { formatFailure, NOTHING, type Summary, withRun } from "./summary.ts";

const usage = `Usage: scripts/sim [--seeds N] [--minutes M] [--from SEED] [--jobs J] [--upgrade]
       scripts/sim --seed SEED [--upgrade]

Simulates clusters of managers. The Raft core and the state are real; networks, disks and clocks are
simulated and have faults. Stops after N seeds (500) or M minutes (60), whichever comes first. Runs J
seeds at a time (one for each CPU). With --seed, runs this seed and shows the last events. With --upgrade,
the managers begin with old programs, and are upgraded in any order.

The last line is one JSON object with the results of all runs. The exit status is 1 if Raft has broken
a promise.`;

function numberOf(text: string | undefined, fallback: number, name: string): number {
  const value = Number(text ?? fallback);
  if (Number.isFinite(value) && value > 0) return value;
  throw new RangeError(`--${name} takes a number above 0, not ${text}`);
}

/** Runs seeds in `jobs` workers until all are done or the time is over. */
async function runAll(
  options: { from: number; seeds: number; endMs: number; jobs: number; upgrade: boolean },
): Promise<Summary> {
  let summary = NOTHING;
  let next = options.from;
  const lane = () =>
    new Promise<void>((resolve, reject) => {
      const worker = new Worker(new URL("./worker.ts", import.meta.url), { type: "module" });
      worker.onerror = (event) => reject(new Error(event.message));
      worker.onmessage = (event: MessageEvent<Run | "ready">) => {
        if (event.data !== "ready") {
          summary = withRun(summary, event.data);
          if (event.data.violation !== null) console.log(formatFailure(event.data));
          if (summary.seeds % 500 === 0) console.log(`${summary.seeds} seeds`);
        }
        if (next >= options.from + options.seeds || performance.now() > options.endMs) {
          worker.terminate();
          resolve();
        } else worker.postMessage({ seed: next++, upgrade: options.upgrade });
      };
    });
  await Promise.all(Array.from({ length: options.jobs }, lane));
  return summary;
}

async function main(): Promise<number> {
  const { values } = parseArgs({
    args: Deno.args,
    options: {
      seeds: { type: "string" },
      minutes: { type: "string" },
      from: { type: "string" },
      jobs: { type: "string" },
      seed: { type: "string" },
      upgrade: { type: "boolean", default: false },
      help: { type: "boolean" },
    },
  });
  if (values.help === true) {
    console.log(usage);
    return 0;
  }
  if (values.seed !== undefined) {
    const seed = numberOf(values.seed, 1, "seed");
    const run = simulate(await realProgram(), seed, { trace: "last", upgrade: values.upgrade });
    console.log(run.violation === null ? `seed ${seed}: all is well` : formatFailure(run));
    return run.violation === null ? 0 : 1;
  }
  const summary = await runAll({
    from: numberOf(values.from, 1, "from"),
    seeds: numberOf(values.seeds, 500, "seeds"),
    endMs: performance.now() + 60_000 * numberOf(values.minutes, 60, "minutes"),
    jobs: numberOf(values.jobs, navigator.hardwareConcurrency, "jobs"),
    upgrade: values.upgrade,
  });
  console.log(JSON.stringify(summary));
  return summary.violations.length === 0 ? 0 : 1;
}

try {
  Deno.exit(await main());
} catch (error) {
  console.error(`sim: ${error instanceof Error ? error.message : error}`);
  Deno.exit(2);
}
