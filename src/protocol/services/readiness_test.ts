import assert from "node:assert/strict";
import { absenceOf, judgeReadiness, readinessRecordOf } from "./readiness.ts";

const CHECKS = [{ check: "tcp:80", state: "check-failed" }];

const JUDGEMENTS = [
  [{}, undefined],
  [{ checks: CHECKS }, undefined],
  [{ lacksWorkload: true }, "starting"],
  [{ lacksWorkload: true, isSilent: true }, "silent"],
  [{ echoes: "unheard" }, "silent"],
  [{ isSilent: true, verdict: "paused" }, "paused"],
  [{ echoes: "unheard", verdict: "unhealthy" }, "unhealthy"],
  [{ echoes: "unreachable", verdict: "paused", isSilent: true }, "unreachable"],
  [{ echoes: "lost", verdict: "unhealthy" }, "lost"],
  [{ echoes: "lost", verdict: "starting" }, "starting"],
  [{ isDrained: true, echoes: "lost", verdict: "paused", isSilent: true }, "drained"],
];

Deno.test("a drain wins over echoes, these over any verdict but a start, and that over silence", () => {
  for (const [record, reason] of JUDGEMENTS) {
    assert.equal(judgeReadiness(record), reason, JSON.stringify(record));
  }
});

Deno.test("an entry gives back the judgement and the checks of its record", () => {
  for (const [record, reason] of JUDGEMENTS) {
    for (const checks of [undefined, CHECKS]) {
      const read = readinessRecordOf(absenceOf("e", { ...record, checks }));
      assert.deepEqual([judgeReadiness(read), read.checks], [reason, checks]);
    }
  }
});
