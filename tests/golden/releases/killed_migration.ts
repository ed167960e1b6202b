/** Converts the store in a directory, and kills itself at a step: `killed_migration.ts DIRECTORY STEP`. */
import { DatabaseSync, StatementSync } from "node:sqlite";
import { systemRandom } from "../../../src/lib/sys/mod.ts";
import { migrateStore } from "../../../src/manager/c7976cd/mod.ts";

const [directory = "", step] = Deno.args;
let steps = 0;
const calls = [
  [DatabaseSync.prototype, "exec"],
  [DatabaseSync.prototype, "close"],
  [StatementSync.prototype, "run"],
] as const;
for (const [prototype, name] of calls) {
  const call = Reflect.get(prototype, name);
  Reflect.set(prototype, name, function (this: unknown, ...args: unknown[]): unknown {
    if (++steps === Number(step)) Deno.kill(Deno.pid, "SIGKILL");
    return Reflect.apply(call, this, args);
  });
}
migrateStore(directory, systemRandom);
