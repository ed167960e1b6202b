import { realProgram } from "./program.ts";
import { testUpgradeSeeds } from "./seed_tests.ts";

// `many_seeds_test.ts` goes on from there.
testUpgradeSeeds(await realProgram(), 1, 20);
