import assert from "node:assert/strict";
import { OWN_LEVEL } from "../../../protocol/mod.ts";
import { idOf, StateConversation } from "../../state/testing/conversation.ts";
import { sayAll } from "../../state/testing/fleet.ts";
import { decide } from "./decision.ts";

const ROLLOUT = {
  id: idOf("rollout"),
  release: { text: "list", signature: "signature" },
  version: "9.0.0",
  signer: "key",
  programs: [{ architecture: "x86_64", sha256: "0".repeat(64), sizeBytes: 1 }],
  labels: {},
  trialMs: 10_000,
  maxWave: 8,
  maxFailures: 0,
};
const WORKERS = ["w6", "w7", "w8", "w9"];

/** The managers m1 and up, and the workers. w8 and w9 are the routers of one route. */
function stateOf({ managers = 3, turns = {}, wave = 2, rollout = "running", window }) {
  const talk = new StateConversation();
  const level = `level=${OWN_LEVEL}`;
  sayAll(talk, `init m1 ${level}`, "token token", "token boss role=manager", "network lan");
  for (let n = 2; n <= managers; n++) sayAll(talk, `join m${n} role=manager token=boss ${level}`);
  sayAll(
    talk,
    ...WORKERS.map((name) => `join ${name} ${level}`),
    "endpoint lan/w8@w8 isHost=yes",
    "endpoint lan/w9@w9 isHost=yes",
    "route lan 192.168.7.0/24 @w8",
    "route lan 192.168.7.0/24 @w9 standby=yes",
  );
  if (rollout === "planned") return talk.state;
  const apply = (kind, body) => assert(talk.apply({ kind, body }).outcome.ok);
  apply("rollout.start", { ...ROLLOUT, ...(window && { window }) });
  for (const [name, result] of Object.entries(turns)) {
    const turn = { rolloutId: ROLLOUT.id, nodeId: idOf(name) };
    apply("rollout.admit", { ...turn, wave });
    if (result !== "open") apply("rollout.settle", { ...turn, result });
  }
  apply("rollout.update", { state: rollout });
  return talk.state;
}

/** The decision for a host in a phase, as `STATE: ACTION`. */
function decisionFor(name, phase, given) {
  const { down = [], downloading = [], keys = ["key"], version = "0.6.0", laterMs = 0 } = given;
  const state = stateOf(given);
  const node = state.nodeByName(name);
  const reports = Object.entries({ ...given.phases, [name]: phase }).map(([name, phase]) => {
    const progress = phase === "idle" ? undefined : { rolloutId: ROLLOUT.id, phase, detail: "why" };
    return [idOf(name), { architecture: "x86_64", keys, progress, ...given.report }];
  });
  const decision = decide({ ...ROLLOUT, window: given.window }, {
    ...node,
    facts: { ...node.facts, agentVersion: version },
  }, {
    state,
    nowMs: state.now.steadyMs + laterMs,
    timeMs: Date.parse("2027-01-02T03:00Z"),
    windowWaits: new Map(),
    reports: new Map(reports),
    downloading: new Set(downloading.map(idOf)),
    isAdmitting: given.isAdmitting ?? false,
    isReachable: (id) => !down.map(idOf).includes(id),
    mayLose: () => given.mayLose ?? 1,
  });
  return `${decision.state}: ${Object.values(decision.action).join(" ")}`;
}

const open = (...names) => ({ turns: Object.fromEntries(names.map((name) => [name, "open"])) });
const passed = (...names) => ({ turns: Object.fromEntries(names.map((name) => [name, "passed"])) });
const fellBack = { report: { fallback: { version: "9.0.0", reason: "crashes" } } };
const inZone = (utcOffsetMinutes) => ({ window: "02:00-05:00", report: { utcOffsetMinutes } });
const canaryPassed = { turns: { w7: "passed" }, wave: 1 };
const others = (length) => Array.from({ length }, (_, number) => `other${number}`);
const laterMs = 3_600_000;

const TABLE = {
  "a manager restarts only if the quorum survives it": [
    ["m1", "fetched", {}, "waiting: admit 1"],
    ["m1", "fetched", { down: ["m3"], mayLose: 0 }, "held: none"],
    ["m1", "fetched", { ...open("m1"), mayLose: 0 }, "trial: none"],
    ["m1", "fetched", { managers: 5, down: ["m3"], mayLose: 1 }, "waiting: admit 1"],
    ["w6", "fetched", { down: ["m3"], mayLose: 0 }, "waiting: admit 1"],
  ],
  "one or two managers restart if all of them are up": [
    ["m1", "fetched", { managers: 1, mayLose: 0 }, "waiting: admit 1"],
    ["m1", "fetched", { managers: 2, mayLose: 0 }, "waiting: admit 1"],
    ["m1", "fetched", { managers: 2, mayLose: 0, down: ["m2"] }, "held: none"],
  ],
  "managers restart one at a time, and so do the routers of a route": [
    ["m1", "fetched", open("m2"), "waiting: none"],
    ["m1", "fetched", { phases: { m2: "trial" } }, "waiting: none"],
    ["m1", "fetched", open("w6"), "waiting: admit 2"],
    ["w8", "fetched", open("w9"), "waiting: none"],
    ["w8", "fetched", { down: ["w9"] }, "held: none"],
  ],
  "the canary is one host, and a worker if possible": [
    ["w6", "idle", {}, "waiting: download true"],
    ["w6", "idle", { downloading: ["w7"] }, "waiting: queue"],
    ["w6", "idle", { downloading: ["w7"], down: ["w7"] }, "waiting: download true"],
    ["w6", "idle", { isAdmitting: true }, "waiting: queue"],
    ["w6", "idle", { ...open("w7"), wave: 1 }, "waiting: queue"],
    ["m1", "idle", {}, "waiting: queue"],
    ["m1", "idle", { down: WORKERS }, "waiting: download true"],
    ["m1", "idle", { down: WORKERS, mayLose: 0 }, "held: queue"],
  ],
  "after the canary, 32 hosts download at a time": [
    ["w6", "idle", { ...canaryPassed, downloading: others(31) }, "waiting: download true"],
    ["w6", "idle", { ...canaryPassed, downloading: others(32) }, "waiting: queue"],
    ["w6", "downloading", { downloading: ["w6", ...others(31)] }, "downloading: download true"],
    ["w6", "refused", canaryPassed, "unable: download false"],
  ],
  "a host restarts only in an open wave of a running rollout": [
    ["w6", "fetched", canaryPassed, "waiting: admit 2"],
    ["w6", "fetched", open("w6"), "trial: restart"],
    ["w6", "fetched", { ...open("w7"), wave: 1 }, "waiting: none"],
    ["w6", "fetched", { ...open("w7", "w8", "m2"), laterMs }, "held: none"],
    ["w6", "fetched", { ...open("w6"), rollout: "paused" }, "waiting: none"],
    ["w6", "fetched", { rollout: "cancelled" }, "waiting: none"],
    ["w6", "fetched", { rollout: "planned" }, "waiting: none"],
    ["w6", "fetched", { keys: ["other"] }, "unable: none"],
  ],
  "a turn is settled once, after its trial": [
    ["w6", "trial", { ...open("w6"), version: "9.0.0" }, "trial: none"],
    ["w6", "trial", { ...open("w6"), down: ["w6"], laterMs }, "unreachable: none"],
    ["w6", "idle", { ...open("w6"), version: "9.0.0" }, "trial: settle passed"],
    ["w6", "failed", open("w6"), "trial: settle failed why"],
    ["w6", "refused", open("w6"), "trial: settle dropped"],
    ["w6", "idle", { version: "9.0.0" }, "upgraded: none"],
    ["w6", "fetched", { turns: { w6: "failed" } }, "failed: none"],
  ],
  "a host that fell back has failed, and one that was reinstalled goes again": [
    ["w6", "idle", { ...passed("w6"), ...fellBack }, "failed: settle failed crashes"],
    ["w6", "idle", fellBack, "failed: none"],
    ["w6", "idle", { report: { withdrawn: ["9.0.0"] } }, "unable: none"],
    ["w6", "idle", passed("w6"), "waiting: download true"],
    ["w6", "failed", passed("w6"), "failed: settle failed why"],
    ["w6", "fetched", passed("w6"), "waiting: settle dropped"],
  ],
  "waves wait while most upgraded hosts are silent": [
    ["w6", "fetched", { ...canaryPassed, down: ["w7"] }, "held: none"],
    ["w6", "fetched", { ...passed("w7", "w8"), down: ["w7"] }, "waiting: admit 2"],
    ["w6", "fetched", { ...passed("w7", "w8", "w9"), down: ["w7", "w8"] }, "held: none"],
  ],
  "a host downloads at any time, and restarts only in its own window": [
    ["w6", "fetched", inZone(60), "waiting: admit 1"],
    ["w6", "fetched", inZone(undefined), "waiting: admit 1"],
    ["w6", "fetched", inZone(330), "waiting: none"],
    ["w6", "fetched", inZone(-90), "waiting: none"],
    ["w6", "fetched", { ...inZone(330), ...open("w6") }, "waiting: none"],
    ["w6", "idle", inZone(330), "waiting: download true"],
  ],
};

for (const [rule, rows] of Object.entries(TABLE)) {
  Deno.test(rule, () => {
    const decided = rows.map(([name, phase, given]) => [
      name,
      phase,
      given,
      decisionFor(name, phase, given),
    ]);
    assert.deepEqual(decided, rows);
  });
}
