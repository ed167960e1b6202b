import assert from "node:assert/strict";
import { fitsWindow, requireWindow } from "./window.ts";

const TRIAL_MS = 300_000;

Deno.test("a trial begins and ends within its window, also across midnight", () => {
  const times = ["00:00", "01:59", "02:00", "04:54", "04:56", "12:00", "23:58"];
  const fitting = (window) =>
    times.filter((time) => fitsWindow(window, Date.parse(`2027-01-02T${time}Z`), TRIAL_MS));
  assert.deepEqual(fitting("02:00-05:00"), ["02:00", "04:54"]);
  assert.deepEqual(fitting("22:00-02:00"), ["00:00", "23:58"]);
  assert.deepEqual(fitting("12:00-24:00"), ["12:00"]);
});

Deno.test("a malformed window is refused, and so is one that no trial fits", () => {
  for (const window of ["2-5", "02:00", "02:00-02:00", "02:60-05:00", "02:00-25:00"]) {
    assert.throws(() => requireWindow(window, TRIAL_MS), /such as 02:00-05:00/);
  }
  assert.throws(() => requireWindow("02:00-02:14", TRIAL_MS), /longer than the trial/);
  requireWindow("02:00-02:15", TRIAL_MS);
});
