import assert from "node:assert/strict";
import { parseTime } from "./times.ts";

/** A Sunday morning, on which the clocks have gone forward at 02:00. */
const NOW = Temporal.ZonedDateTime.from("2026-03-29T09:30[Europe/Berlin]");
const utc = (text, after) => parseTime(text, NOW, after).toInstant().toString().slice(5, 16);

Deno.test("times are read as people type them", () => {
  for (
    const [expected, ...texts] of [
      ["03-28T19:30", "12h", "-12h", "12 hours ago", "last 12 hours", " 12H "],
      [
        "03-29T06:30",
        "an hour ago",
        "last hour",
        "08:30",
        "8:30am",
        "today 8:30",
        "06:30 UTC",
        "06:30z",
      ],
      [
        "03-28T21:00",
        "22:00",
        "10pm",
        "10 PM",
        "yesterday 22:00",
        "yesterday at 10pm",
        "saturday 22:00",
      ],
      ["03-28T21:00", "2026-03-28 22:00", "2026-03-28T21:00:00.000Z", "2026-03-28T16:00:00-05:00"],
      [
        "03-28T21:00",
        "2026-03-28 21:00:00 UTC",
        "2026-03-28 22:00:00 +0100",
        "1774731600",
        "@1774731600",
      ],
      ["03-28T23:00", "today", "midnight", "12am", "2026-03-29", "2026-3-29"],
      ["03-21T23:00", "sunday", "last Sunday"],
    ]
  ) for (const text of texts) assert.equal(utc(text), expected, text);
});

Deno.test("the end of a range is the first such time after its start", () => {
  const friday = parseTime("friday 22:00", NOW);
  assert.deepEqual([utc("06:00", friday), utc("23:00", friday)], ["03-28T05:00", "03-27T22:00"]);
});

Deno.test("what could mean two times, or none, is refused", () => {
  for (
    const text of [
      "",
      "12",
      "25:00",
      "13pm",
      "2026-02-30",
      "03/04/2026",
      "last night",
      "someday",
      "3:00 CET",
      "0h",
    ]
  ) {
    assert.throws(() => parseTime(text, NOW), /is not a time such as 12h/, text);
  }
});
