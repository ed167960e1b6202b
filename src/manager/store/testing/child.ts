import { encodeUtf8 } from "../../../base/mod.ts";
import { openSingleStore } from "../mod.ts";
import { random, Recorder } from "./store.ts";

/**
 * `single_test.ts` starts this as a separate process and kills it. It appends numbered entries, and prints
 * the number of each acknowledged one.
 */
const [directory, first] = Deno.args;
if (directory === undefined || first === undefined) throw new Error("two arguments are needed");
const store = openSingleStore({
  directory,
  random,
  snapshotEvery: 50,
  onFailure: () => Deno.exit(1),
  machine: new Recorder(),
});
for (let number = Number(first);; number++) {
  await store.propose(encodeUtf8(String(number)));
  Deno.stdout.writeSync(encodeUtf8(`${number}\n`));
}
