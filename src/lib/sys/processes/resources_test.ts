import assert from "node:assert/strict";
import { descriptorUse } from "./resources.ts";

Deno.test("each open file counts, until it is closed", () => {
  // Test files may share a process, so others open and close some meanwhile.
  const [many, others] = [400, 100];
  const before = descriptorUse().openFiles;
  const files = Array.from({ length: many }, () => Deno.openSync("/dev/null"));
  const opened = descriptorUse().openFiles - before;
  for (const file of files) file.close();
  assert(Math.abs(opened - many) < others, `${opened} of ${many}`);
  assert(Math.abs(descriptorUse().openFiles - before) < others);
});
