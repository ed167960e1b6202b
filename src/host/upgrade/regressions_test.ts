import assert from "node:assert/strict";
import { newFaults } from "./regressions.ts";
import { baselineOf, TrialClock } from "./verdict.ts";

const DNS = { kind: "failed", reason: "dns" };
const PEER = { kind: "doubtful", reason: "peer" };
const OFFLINE = { kind: "unheard", reason: "offline" };

/** Runs a five-minute trial. Returns its verdict, and the second in which that came. */
function trial(failuresAt, complaintAt = () => null) {
  const clock = new TrialClock(300_000, 0);
  for (let second = 1; second < 3600; second++) {
    const failures = new Map(failuresAt(second).map((one) => [one.reason, one]));
    const end = clock.count(1000, complaintAt(second), failures);
    if (end !== null) return [end, second];
  }
  return ["undecided"];
}

Deno.test("a probe that keeps failing ends the trial of a ready program", () => {
  assert.deepEqual(trial(() => []), ["passed", 300]);
  assert.deepEqual(trial(() => [PEER]), [PEER, 180]);
  assert.deepEqual(trial(() => [PEER, DNS]), [DNS, 180]);
});

Deno.test("a trial does not pass while a probe is failing", () => {
  assert.deepEqual(trial((at) => at > 290 ? [DNS] : []), [DNS, 470]);
  assert.deepEqual(trial((at) => at > 290 && at < 320 ? [DNS] : []), ["passed", 320]);
});

Deno.test("the losses of a bad line neither add up nor prolong a trial for ever", () => {
  assert.deepEqual(trial((at) => at % 30 === 0 ? [] : [PEER]), ["passed", 300]);
  assert.deepEqual(trial((at) => at % 2 === 0 ? [DNS] : [PEER]), ["passed", 301]);
});

Deno.test("an outage of the line excuses the probes that failed before it was noticed", () => {
  const complaintAt = (at) => at > 150 && at <= 200 ? OFFLINE : null;
  assert.deepEqual(trial((at) => at < 260 ? [PEER] : [], complaintAt), ["passed", 350]);
});

Deno.test("a fault counts only if it is new, known, and a loss of function", () => {
  const fault = (code, subject = null, reason = "why") => ({
    code,
    subject,
    arguments: { reason },
  });
  const hostFaults = [fault("by-tcp", null, "old wording"), fault("no-echo", "shop")];
  const before = baselineOf({ status: { ready: true, hostFaults }, attachments: [] }).hostFaults;
  const now = [
    ...["by-tcp", "docker", "no-path", "replica-failing", "of-a-later-release"].map((code) =>
      fault(code)
    ),
    fault("no-echo", "shop"),
    fault("no-echo", "bank"),
  ];
  assert.deepEqual([...newFaults(now, before).values()], [
    { kind: "doubtful", reason: "The new program reported a new fault (docker): why" },
    { kind: "doubtful", reason: "The new program reported a new fault (no-echo bank): why" },
  ]);
});
