import assert from "node:assert/strict";
import { formatDurationMs, parseDurationMs, spellDurationMs } from "./duration.ts";

Deno.test("durations are read, and written in their largest whole unit", () => {
  const cases = [["250ms", 250], ["30s", 30_000], ["90s", 90_000], ["15m", 900_000]] as const;
  const long = [["24h", 86_400_000], ["90d", 7_776_000_000]] as const;
  for (const [text, durationMs] of [...cases, ...long]) {
    assert.equal(parseDurationMs(text), durationMs);
    assert.equal(parseDurationMs(formatDurationMs(durationMs)), durationMs);
  }
  assert.equal(formatDurationMs(86_400_000), "1d");
  assert.equal(formatDurationMs(90_000), "90s");
});

Deno.test("durations are read as Docker prints them, and as people say them", () => {
  for (
    const text of ["1h30m", "1h30m0s", "1h 30m", "1.5h", "90min", "90 minutes", "1 hour 30 minutes"]
  ) {
    assert.equal(parseDurationMs(text), 5_400_000, text);
  }
  assert.deepEqual(
    ["24h0m0s", "2w", "1y"].map(parseDurationMs),
    [1, 14, 365].map((days) => days * 86_400_000),
  );
  for (
    const [durationMs, words] of [[3_600_000, "1 hour"], [90_000, "90 seconds"], [
      1,
      "1 millisecond",
    ]] as const
  ) {
    assert.equal(spellDurationMs(durationMs), words);
    assert.equal(parseDurationMs(words), durationMs);
  }
});

Deno.test("other texts are not durations", () => {
  for (
    const text of [
      "",
      "5",
      "h",
      "0s",
      "-1s",
      "0h0m",
      "1h30",
      "1M",
      "1 month",
      "1,5h",
      "1h-1m",
      "9999999999s",
    ]
  ) {
    assert.equal(parseDurationMs(text), null, text);
  }
});
