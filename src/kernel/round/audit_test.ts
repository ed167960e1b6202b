import assert from "node:assert/strict";
import { encodeBase32, encodeUtf8, sha256 } from "../../base/mod.ts";
import { auditTurnOf } from "./audit.ts";

Deno.test("each workload has its turn within ten audits, and no audit reads many more than its share", () => {
  for (const count of [1, 32, 33, 200, 500, 2000]) {
    const ids = Array.from(
      { length: count },
      (_, at) => encodeBase32(sha256(encodeUtf8(`${at}`)).slice(0, 16)),
    );
    const turns = Array.from({ length: 10 }, (_, at) => ids.filter(auditTurnOf(7 + at, count)));
    assert.equal(new Set(turns.flat()).size, count);
    assert(
      turns.every(({ length }) => length <= Math.max(48, count / 6)),
      `${turns.map(({ length }) => length)}`,
    );
  }
});
