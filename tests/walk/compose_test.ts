// needs: root vxlan nft
import "../containers/new_runtimes.ts";
import assert from "node:assert/strict";
import { runComposeWalk } from "./compose/run.ts";
import { parseSeeds } from "./run.ts";

/** The variables that a replay needs, beside the seed. */
const SETTINGS = ["AGENT", "WALK_STEPS", "WALK_SKIP", "WALK_TIMEOUT"];

const given = Deno.env.get("WALK_STEPS") || "30";
const steps = /^\d+$/.test(given) ? Number(given) : given.split(/\s*;\s*/);
assert(steps !== 0, "WALK_STEPS must be a number above 0, or names of steps");
const skip = Deno.env.get("WALK_SKIP") ? new RegExp(Deno.env.get("WALK_SKIP")) : undefined;
const settings = SETTINGS.filter((name) => Deno.env.get(name))
  .map((name) => `${name}='${Deno.env.get(name).replaceAll("'", `'\\''`)}'`);

for (const seed of parseSeeds(Deno.env.get("WALK_SEEDS") || "1-2")) {
  const command = [`WALK_SEEDS=${seed}`, ...settings, "./scripts/test walk compose"].join(" ");
  Deno.test(`each container has what its user asked for, or the doctor names it (seed ${seed})`, () =>
    runComposeWalk({ seed, steps, skip, command }));
}
