import assert from "node:assert/strict";
import { blame, OK } from "./diagnose_pair.ts";
import { withLoss } from "./partial_loss.ts";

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
