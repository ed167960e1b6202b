import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { factsOf } from "../../manager/api/testing/control.ts";
import type { NodeReport } from "../../model/mod.ts";
import { faultIf, Level } from "../../protocol/mod.ts";
import { nodeReport } from "../../protocol/schema/node.ts";
import { SimulatedOverlay } from "../testing/overlay.ts";
import { FaultSources } from "./fault_sources.ts";
import { isSameStatus, reportOf } from "./report.ts";

const FAULTS = [...faultIf("docker", "no dockerd"), ...faultIf("host-incomplete", "EPERM")];

function reportAt(level: number, gone: readonly string[] = []): NodeReport {
  const bootKeys = { pair: null, nextReport: () => ({ number: 1, bootKey: null }) };
  const { status } = new SimulatedOverlay(bootKeys, () => true);
  const nothing = { received: null, gone, ipsec: null, pathRevision: 0 };
  return reportOf({ ...nothing, status, bootKeys, facts: factsOf("a", 1), faults: FAULTS, level });
}

Deno.test("a report has the list of faults only at a level that has it", () => {
  const [older, newer] = [reportAt(Level.gateway), reportAt(Level.faults)];
  assert.equal("hostFaults" in older, false);
  assert.deepEqual(newer.hostFaults, FAULTS);
  assert.deepEqual([older.lastError, newer.lastError], ["EPERM", "EPERM"]);
});

Deno.test("after a week of failed starts, a report is still one that the leader takes", () => {
  const gone = Array.from({ length: 60_000 }, () => "aaaaaaaaaaaaaaaaaaaaaaaaam");
  assert(nodeReport.safeParse(reportAt(Level.faults, gone)).success);
});

Deno.test("a part that cannot look for its faults does not hide those of the others", () => {
  const sources = new FaultSources(new HandClock());
  sources.add(() => assert.fail("EMFILE"));
  sources.add(() => FAULTS);
  assert.deepEqual(sources.recent(), [...faultIf("unexamined", "EMFILE"), ...FAULTS]);
});

Deno.test("reports repeat a reading of faults, and a slow one for longer", () => {
  for (const [tookMs, expected] of [[0, 30], [200, 6]] as const) {
    const clock = new HandClock();
    const sources = new FaultSources(clock);
    let readings = 0;
    sources.add(() => {
      readings++;
      clock.pass(tookMs);
      return [];
    });
    for (const endMs = clock.monotonicMs() + 60_000; clock.monotonicMs() < endMs; clock.pass(100)) {
      sources.recent();
    }
    assert.equal(readings, expected);
  }
});

Deno.test("every change of the data plane's status is news, and an equal status is none", () => {
  const { status } = new SimulatedOverlay({ pair: null }, () => true);
  assert(isSameStatus(status, structuredClone(status)));
  const changes = {
    applied: "digest",
    attached: new Set(["web"]),
    gone: new Set(["web"]),
    problems: new Map([["web", "EPERM"]]),
    encryption: new Map([["bank", { installed: [1] }]]),
    unguarded: [{ networkNames: ["shop"] }],
    faults: FAULTS,
    gateway: "no NAT",
    bootKey: {},
    projection: { digest: "digest" },
  };
  for (const [name, value] of Object.entries(changes)) {
    assert(!isSameStatus(status, { ...status, [name]: value }), name);
  }
});
