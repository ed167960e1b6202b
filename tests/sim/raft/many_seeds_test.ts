// needs: by-name
/** Further seeds, for a change of Raft or of the store. `scripts/sim --seeds 500` runs random ones. */
import { realProgram } from "./program.ts";
import { testSeeds, testUpgradeSeeds } from "./seed_tests.ts";

const program = await realProgram();

for (const from of [51, 101, 151]) testSeeds(program, from, from + 49);
testUpgradeSeeds(program, 21, 60);
