import assert from "node:assert/strict";
import { SWITCHOVER_STEPS } from "../../../protocol/mod.ts";
import { decideStep, failedHosts, GRACE_MS, RETRY_MS, SETTLE_MS } from "./switchover_decision.ts";

const NOW = 1_000_000;
const READY = { confirmed: 7, keyedAt: 0, maySendCleartext: true, isSilent: false };

/** Host `a` has confirmed the step. The row describes host `b`. */
function decide(step, { b = {}, givenUp = [], ...facts }) {
  return decideStep({
    switchover: { step, revision: 7, givenUp },
    hosts: [{ ...READY, id: "a" }, { ...READY, id: "b", ...b }],
    nowMs: NOW,
    sinceMs: NOW - SETTLE_MS,
    confirmedAtMs: NOW - SETTLE_MS,
    isTesting: false,
    ...facts,
  });
}

const behind = { confirmed: 6 };
const silent = { ...behind, isSilent: true };
const alone = { ...behind, maySendCleartext: false };
const late = { sinceMs: NOW - GRACE_MS };
const passed = { lastTest: { atMs: NOW, failed: [] } };
const ADVANCE = { action: "advance", waitsFor: [] };
const BLOCKED = { action: "await-hosts", waitsFor: ["b"] };
const WAITING = { ...BLOCKED, retryInMs: 2000 };
const settle = (retryInMs) => ({ action: "settle", waitsFor: [], retryInMs });

const EVERY_STEP = [
  ["advances when all hosts have confirmed", {}, ADVANCE],
  ["waits for a host that is behind", { b: behind }, WAITING],
  ["waits for a silent host that may send cleartext", { b: silent }, WAITING],
  ["waits for that host without a time limit", { b: silent, ...late }, BLOCKED],
  ["skips a host that was given up", { b: silent, givenUp: ["b"] }, ADVANCE],
  ["accepts the confirmation of a host that then went silent", { b: { isSilent: true } }, ADVANCE],
  ["waits for a running host that is alone in its site", { b: alone }, WAITING],
  ["skips that host after the grace period", { b: alone, ...late }, ADVANCE],
  ["skips that host if it is silent", { b: { ...alone, ...silent } }, ADVANCE],
  ["waits until the transit keys exist", { b: { keyedAt: Infinity } }, WAITING],
  ["waits until a host has the transit keys", { b: { keyedAt: 8 } }, WAITING],
  ["waits for packets in flight", { confirmedAtMs: undefined }, settle(SETTLE_MS)],
  ["does not restart that wait", { confirmedAtMs: NOW - 100 }, settle(SETTLE_MS - 100)],
];
for (const [name, facts, expected] of EVERY_STEP) {
  Deno.test(`a switchover ${name}`, () => {
    for (const step of SWITCHOVER_STEPS.slice(0, -1)) {
      assert.deepEqual(decide(step, { ...facts, ...(step === "test" && passed) }), expected, step);
    }
  });
}

const failedAgo = (ms) => ({ lastTest: { atMs: NOW - ms, failed: ["b"] } });
const TEST_STEP = [
  ["starts when all hosts have confirmed", {}, "start-test", [], SETTLE_MS],
  ["blocks the step while it runs", { isTesting: true }, "await-test", [], SETTLE_MS],
  ["blocks the step after a failure", failedAgo(0), "await-test", ["b"], RETRY_MS],
  ["is repeated", failedAgo(RETRY_MS), "start-test", ["b"], SETTLE_MS],
];
for (const [name, facts, action, waitsFor, retryInMs] of TEST_STEP) {
  Deno.test(`the path test ${name}`, () =>
    assert.deepEqual(decide("test", facts), { action, waitsFor, retryInMs }));
}

const verdict = (from, to, small, full = small) => ({
  from,
  to,
  small: { outcome: small },
  full: { outcome: full },
});
const RESULTS = [
  ["passes when all probes arrive", [verdict("a", "b", "ok")], []],
  ["fails when ESP is dropped", [verdict("a", "b", "esp")], ["a", "b"]],
  ["fails when only small packets arrive", [verdict("a", "b", "ok", "mtu")], ["a", "b"]],
  ["fails when a host took no part", [verdict("a", "b", "not-checked")], ["a", "b"]],
  ["fails when it was aborted", [], ["a", "b"]],
  ["ignores pairs in different sites", [verdict("a", "c", "esp")], []],
  ["ignores hosts that were given up", [verdict("a", "x", "esp"), verdict("x", "y", "esp")], []],
];
for (const [name, verdicts, expected] of RESULTS) {
  Deno.test(`the path test ${name}`, () => {
    const sites = new Map([["a", "dc"], ["b", "dc"], ["c", "home"]]);
    assert.deepEqual(failedHosts({ directions: verdicts.length, verdicts }, sites), expected);
  });
}
