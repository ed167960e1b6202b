import assert from "node:assert/strict";
import { Level } from "../../../protocol/mod.ts";
import { blame, OK } from "./diagnose_pair.ts";
import { countingFor, withBurst, withLoss } from "./partial_loss.ts";

Deno.test("a loss of a tenth replaces the MTU as the cause, except on a path by TCP", () => {
  const outcomes = (lost: number, more = {}) => {
    const verdict = { from: "a", to: "b", small: OK, full: blame("mtu", "narrow"), ...more };
    const peers = new Map([["a", { loss: { sent: 50, lost } }]]);
    const { small, full, loss } = withLoss(verdict, { nodeId: "a" }, { peers });
    return [small.outcome, full.outcome, loss?.lost];
  };
  assert.deepEqual(outcomes(4), ["ok", "mtu", 4]);
  assert.deepEqual(outcomes(5), ["route", "route", 5]);
  assert.deepEqual(outcomes(20, { path: { isByTcp: true } }), ["ok", "mtu", undefined]);
});

Deno.test("a missing burst is a fault only if it was sent, and all other frames pass", () => {
  const outcome = ({ full = OK, small = "all", missesBurst = true }) => {
    const from = { nodeId: "a", peers: new Map([["b", { answered: { small } }]]) };
    const to = { nodeId: "b", peers: new Map([["a", { missesBurst }]]) };
    return withBurst({ from: "a", to: "b", small: OK, full }, from, to).full.outcome;
  };
  assert.equal(outcome({}), "route");
  assert.equal(outcome({ missesBurst: false }), "ok");
  assert.equal(outcome({ small: "none" }), "ok");
  assert.equal(outcome({ full: blame("mtu", "narrow") }), "mtu");
});

Deno.test("a check sends no burst during a switchover, whose path test it would fail", () => {
  const sendsBurst = (switchover) => {
    const nodes = new Map([["a", { facts: { featureLevel: Level.spokes } }]]);
    const state = { level: Level.spokes, nodes, networks: new Map([["red", { switchover }]]) };
    return countingFor(state, "red", "asked", ["a"]).sendsBurst;
  };
  assert.equal(sendsBurst(undefined), true);
  assert.equal(sendsBurst({ step: "test" }), undefined);
  assert.equal(sendsBurst({ step: "done" }), true);
});
