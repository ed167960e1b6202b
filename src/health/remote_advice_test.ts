import assert from "node:assert/strict";
import { Level } from "../protocol/mod.ts";
import { nodeFaultNotices } from "./cluster_notices.ts";

function adviceFor(code, more) {
  const hostFaults = [{ code, subject: null, arguments: { reason: "No" } }];
  const node = { hostname: "box7", alive: true, featureLevel: Level.unattended, lastError: null };
  return nodeFaultNotices({ ...node, hostFaults, ...more })[0];
}

Deno.test("a connected host is diagnosed through the leader, if it can send its log", () => {
  assert.equal(adviceFor("host-incomplete").command, "agent node logs box7");
  for (const more of [{ alive: false }, { featureLevel: Level.fleets }]) {
    assert.equal(adviceFor("host-incomplete", more).command, "ssh -t box7 agent plan");
  }
});

Deno.test("a fix for a connected box is named without ssh", () => {
  const { text, command } = adviceFor("no-bridge-netfilter", { isSpoke: true });
  assert.match(text, /On box7, run `modprobe br_netfilter`\.$/);
  assert.equal(command, undefined);
  assert.equal(adviceFor("no-bridge-netfilter").command, "ssh -t box7 modprobe br_netfilter");
});
