import assert from "node:assert/strict";
import { keepingLogger, type LogLine } from "../testing/logger.ts";
import { RefusalLog } from "./refusal_log.ts";

Deno.test("many refusals make only a few log lines, and the next line says how many were left out", () => {
  let nowMs = 0;
  const lines: LogLine[] = [];
  const log = new RefusalLog({ monotonicMs: () => nowMs }, keepingLogger(lines));
  for (let count = 0; count < 1000; count++) log.note("Refused", { peer: "192.0.2.1:1" });
  assert.equal(lines.length, 20);
  nowMs += 10_000;
  log.note("Refused", { peer: "192.0.2.1:2" });
  log.note("Refused", { peer: "192.0.2.1:3" });
  assert.deepEqual(lines.slice(20), [
    { level: "warn", message: "Refused", fields: { peer: "192.0.2.1:2", unsaid: 980 } },
    { level: "warn", message: "Refused", fields: { peer: "192.0.2.1:3" } },
  ]);
});
