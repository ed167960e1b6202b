import assert from "node:assert/strict";
import { onProcessor, processors } from "../mod.ts";

Deno.test("an action runs on the processor that is named, and the thread is free again", () => {
  const all = processors();
  assert(all.length > 0);
  for (const processor of all) {
    assert.deepEqual(onProcessor(processor, processors), [processor]);
    assert.deepEqual(processors(), all);
  }
  assert.equal(onProcessor(8191, () => "one that there is not"), "one that there is not");
  assert.throws(() => onProcessor(0, () => assert.fail("thrown")), /thrown/);
  assert.deepEqual(processors(), all);
});
