import assert from "node:assert/strict";
import { plainDuration, plainTime } from "../mod.ts";

Deno.test("durations are rounded and have a fitting unit", () => {
  const cases: readonly (readonly [number, string])[] = [
    [1, "less than a second"],
    [1000, "1 second"],
    [2830.051072, "3 seconds"],
    [119_000, "119 seconds"],
    [150_000, "3 minutes"],
    [90 * 60_000, "90 minutes"],
    [8_640_000_000, "100 days"],
    [31_535_969_187, "365 days"],
    [63_071_965_616, "730 days"],
    [1_797_526_161_650, "57 years"],
  ];
  for (const [durationMs, text] of cases) assert.equal(plainDuration(durationMs), text);
});

Deno.test("a moment is shown to the second", () => {
  assert.equal(plainTime(Date.UTC(2026, 11, 17, 16, 5, 22, 750)), "2026-12-17 16:05:22 UTC");
});
