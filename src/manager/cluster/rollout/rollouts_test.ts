import assert from "node:assert/strict";
import { faultIf, OWN_LEVEL, reportedFaults } from "../../../protocol/mod.ts";
import { decodeSnapshot, encodeSnapshot } from "../../state/mod.ts";
import { fleetAfter, sayAll } from "../../state/testing/fleet.ts";
import { Rollouts } from "./rollouts.ts";

const ID = "wwwwwwwwwwwwwwwwwwwwwwwwwe";
const START = {
  id: ID,
  release: { text: "list", signature: "signature" },
  version: "9.0.0",
  signer: "key",
  programs: [{ architecture: "x86_64", sha256: "0".repeat(64), sizeBytes: 1 }],
  labels: {},
  trialMs: 10_000,
  maxWave: 8,
  maxFailures: 0,
};
const NEXT = {
  ...START,
  id: "xxxxxxxxxxxxxxxxxxxxxxxxxe",
  version: "9.0.1",
  programs: [{ ...START.programs[0], sha256: "1".repeat(64) }],
  keeps: [ID],
};
const WITHDRAWAL = { text: "w", signature: "s", number: 1, signer: "key", version: "9.0.1" };
const BOXES = Array.from({ length: 25 }, (_, at) => `box${at}`);

function setScene(...lines) {
  const talk = fleetAfter(
    ...BOXES.flatMap((
      box,
      at,
    ) => [`token ${box}`, `join ${box} token=${box} level=${OWN_LEVEL} vtep=192.0.2.${100 + at}`]),
  );
  sayAll(talk, ...lines);
  const apply = (kind, body) => assert(talk.apply({ kind, body }).outcome.ok);
  apply("rollout.start", START);
  const off = new Set();
  let rollouts;
  const elect = () => {
    talk.state = decodeSnapshot(encodeSnapshot(talk.state));
    const { state } = talk;
    rollouts = new Rollouts({
      state,
      now: () => ({ steadyMs: talk.timeMs, timeMs: talk.timeMs }),
      commit: (_, { kind, body }) => apply(kind, body),
    }, {
      logger: { debug: (_, { reason }) => assert.fail(reason) },
      isReachable: (id) => !off.has(state.nodes.get(id).facts.hostname),
      mayLose: () => 0,
    });
  };
  elect();
  /** Lets the named hosts report at once. Resolves with the hosts that get an offer. */
  const report = async (names, phase) => {
    const orders = await Promise.all(
      names.map((name) =>
        rollouts.take(talk.state.nodeByName(name), {
          hostFaults: [],
          facts: { agentVersion: ["passed", "trial"].includes(phase) ? "9.0.0" : "0.6.0" },
          upgrade: {
            architecture: "x86_64",
            keys: ["key"],
            progress: { rolloutId: ID, phase, detail: "" },
          },
        })
      ),
    );
    return names.filter((_, at) => orders[at]?.offer);
  };
  const orderFor = (name, upgrade = {}, agentVersion = "0.7.0") =>
    rollouts.take(talk.state.nodeByName(name), {
      hostFaults: [],
      facts: { agentVersion },
      upgrade: { architecture: "x86_64", keys: ["key"], ...upgrade },
    });
  const rowOf = (name) =>
    rollouts.hostsOf(talk.state.rollouts.current).find(({ hostname }) => hostname === name);
  return { talk, apply, off, elect, report, orderFor, rowOf };
}

Deno.test("waves grow to their limit, each after the one before has passed, also across leaders", async () => {
  const { report, elect } = setScene();
  const sizes = [];
  for (let left = BOXES; left.length > 0; elect()) {
    const wave = await report(left, "fetched");
    left = left.filter((name) => !wave.includes(name));
    await report(wave, "trial");
    await report(wave.slice(1), "passed");
    assert.deepEqual(await report(left, "fetched"), []);
    await report(wave, "passed");
    assert(sizes.push(wave.length) < 9);
  }
  assert.deepEqual(sizes, [1, 4, 8, 8, 4]);
});

Deno.test("one worker gets a release first, and no host gets the release after a failure or during a pause", async () => {
  const { report, apply } = setScene();
  assert.deepEqual(await report(["cloud1", ...BOXES]), ["box0"]);
  await report(["box0"], "fetched");
  await report(["box0"], "failed");
  for (const phase of [undefined, "fetched"]) assert.deepEqual(await report(BOXES, phase), []);
  apply("rollout.update", { state: "running" });
  assert.deepEqual(await report(BOXES), ["box1"]);
  apply("rollout.update", { state: "paused" });
  assert.deepEqual(await report(BOXES, "fetched"), []);
});

Deno.test("a release that silences its hosts gets three of them", async () => {
  const { report, off, talk } = setScene();
  for (let hour = 0; hour < 9; hour++, talk.say("wait 3600")) {
    for (const name of await report(BOXES.filter((one) => !off.has(one)), "fetched")) off.add(name);
  }
  assert.equal(off.size, 3);
});

Deno.test("two routers of a route never go together, and neither goes while the other is off", async () => {
  const routers = ["box1", "box2"];
  const { report, off } = setScene(
    "network lan",
    ...routers.map((box) => `endpoint lan/${box}@${box} isHost=yes`),
    "route lan 192.168.7.0/24 @box1",
    "route lan 192.168.7.0/24 @box2 standby=yes",
  );
  await report(await report(["box0"], "fetched"), "passed");
  assert.deepEqual(await report([...routers, "box3"], "fetched"), ["box1", "box3"]);
  await report(["box1"], "passed");
  off.add("box1");
  assert.deepEqual(await report(["box2"], "fetched"), []);
  off.clear();
  assert.deepEqual(await report(["box2"], "fetched"), ["box2"]);
});

Deno.test("a late host gets the fleet's release while a ring tries the next one, also across leaders", async () => {
  const { report, apply, elect, orderFor, talk } = setScene();
  await report(await report(["box0"], "fetched"), "passed");
  apply("rollout.start", { ...NEXT, labels: { ring: "first" } });
  assert.deepEqual(await report(["box1"], "fetched"), ["box1"]);
  elect();
  const onTrial = { progress: { rolloutId: ID, phase: "trial", detail: "" } };
  assert.equal((await orderFor("box1", onTrial, "9.0.0")).rolloutId, ID);
  await report(["box1"], "passed");
  assert.equal(talk.state.rollouts.run(ID).ofWave(2)[0].result, "passed");
  const { mirror, retained } = await orderFor("cloud1", {}, "9.0.0");
  assert.deepEqual([mirror, retained], [NEXT.programs, START.programs]);
  apply("rollout.update", { state: "cancelled", version: "9.0.1" });
  assert.deepEqual(await report(["box2"], "fetched"), ["box2"]);
  apply("rollout.update", { state: "cancelled", version: "9.0.0" });
  assert.deepEqual(await report(["box3"], "fetched"), []);
});

Deno.test("a trial of an earlier rollout finishes before the host takes the newest one", async () => {
  const { report, apply, orderFor } = setScene();
  await report(["box0"], "fetched");
  apply("rollout.start", NEXT);
  const onTrial = { progress: { rolloutId: ID, phase: "trial", detail: "" } };
  assert.equal((await orderFor("box0", onTrial, "9.0.0")).rolloutId, ID);
  await report(["box0"], "passed");
  assert.equal((await orderFor("box0", {}, "9.0.0")).rolloutId, NEXT.id);
});

Deno.test("a withdrawal ends its rollout for good, and reaches the hosts that would accept it", async () => {
  const { apply, elect, orderFor, talk } = setScene();
  apply("rollout.start", NEXT);
  apply("release.withdraw", WITHDRAWAL);
  apply("release.withdraw", WITHDRAWAL);
  elect();
  const { rolloutId, withdrawals } = await orderFor("box0", { withdrawalNumber: 0 });
  assert.deepEqual([rolloutId, withdrawals], [ID, [{ text: "w", signature: "s" }]]);
  for (const other of [{}, { withdrawalNumber: 1 }, { withdrawalNumber: 0, keys: ["other"] }]) {
    assert.equal((await orderFor("box0", other)).withdrawals, undefined);
  }
  const outcomeOf = (kind, body) => JSON.stringify(talk.apply({ kind, body }).outcome);
  assert.match(outcomeOf("rollout.start", NEXT), /was withdrawn/);
  assert.match(outcomeOf("rollout.update", { state: "running" }), /not-found/);
  assert.match(outcomeOf("release.withdraw", { ...WITHDRAWAL, text: "other" }), /higher number/);
});

Deno.test("a fallback stops the rollout, even if the host's first report lacks it", async () => {
  const { report, orderFor, rowOf, talk, apply } = setScene();
  await report(await report(["box0"], "fetched"), "passed");
  await orderFor("box0", { progress: null }, "0.6.0");
  await report(["box0"], "failed");
  assert.deepEqual([talk.state.rollouts.current.state, rowOf("box0").state], ["stopped", "failed"]);
  apply("rollout.update", { state: "running" });
  assert.deepEqual(await report(["box0", "box1"], "fetched"), ["box1"]);
});

Deno.test("the status names a host that is only on outside its window", async () => {
  const { apply, orderFor, rowOf, talk } = setScene();
  apply("rollout.start", { ...START, window: "02:00-05:00" });
  const at = (hour) => ({ utcOffsetMinutes: 60 * hour - Math.floor(talk.timeMs / 60_000) % 1440 });
  const states = [];
  for (let day = 0; day < 3; day++, talk.say("wait 86400")) {
    await orderFor("box1", at(3));
    for (const name of ["box0", "box1"]) await orderFor(name, at(12));
    states.push(`${rowOf("box0").state} ${rowOf("box1").state}`);
  }
  assert.deepEqual(states, ["waiting waiting", "waiting waiting", "unable waiting"]);
  assert.match(rowOf("box0").detail, /keeps missing the window/);
});

Deno.test("a restore cancels all rollouts, and keeps the withdrawals", async () => {
  const { apply, orderFor, talk } = setScene();
  apply("rollout.start", NEXT);
  apply("release.withdraw", { ...WITHDRAWAL, version: "8.0.0" });
  sayAll(talk, "recover again keep=cloud1 secrets=new");
  const { rolloutId, offer, withdrawals } = await orderFor("box0", { withdrawalNumber: 0 });
  assert.deepEqual([rolloutId, offer, withdrawals.length], [null, undefined, 1]);
});

Deno.test("pause and cancel stop all rollouts, and resume undoes only that pause", async () => {
  const { apply, elect, report, rowOf, talk } = setScene();
  apply("rollout.start", NEXT);
  const after = (state, version) => {
    apply("rollout.update", { state, ...(version && { version }) });
    elect();
    return talk.state.rollouts.runs.map(({ rollout }) => rollout.state).join(" ");
  };
  assert.equal(after("paused"), "paused paused");
  assert.equal(rowOf("box0").detail, "The rollout is paused");
  assert.equal(after("running"), "running running");
  assert.equal(after("paused", "9.0.0"), "running paused");
  assert.equal(after("paused"), "paused paused");
  assert.equal(after("running"), "running paused");
  assert.equal(after("running", "9.0.0"), "running running");
  assert.equal(after("paused"), "paused paused");
  assert.equal(after("cancelled", "9.0.1"), "cancelled paused");
  assert.equal(after("running"), "cancelled running");
  assert.equal(after("cancelled"), "cancelled cancelled");
  assert.deepEqual(await report(BOXES, "fetched"), []);
});

/** The first ring, box0, has passed, and the same release has started for all hosts. */
function afterFirstRing() {
  const scene = setScene();
  const { apply, elect, talk } = scene;
  const turn = { rolloutId: NEXT.id, nodeId: talk.state.nodeByName("box0").id };
  apply("rollout.start", { ...START, id: NEXT.id, labels: { ring: "first" } });
  apply("rollout.admit", { ...turn, wave: 1 });
  apply("rollout.settle", { ...turn, result: "passed" });
  apply("rollout.start", START);
  elect();
  return scene;
}

Deno.test("a fallback in the first ring stops the fleet's rollout", async () => {
  const { orderFor, report, talk } = afterFirstRing();
  assert.deepEqual(await report(["box1", "box2"], "fetched"), ["box1"]);
  await orderFor("box0", { fallback: { version: "9.0.0", reason: "crashes" } });
  assert.equal(talk.state.rollouts.current.state, "stopped");
});

Deno.test("a silent first ring holds the fleet's rollout until it is started again", async () => {
  const { apply, elect, off, report, rowOf, talk } = afterFirstRing();
  off.add("box0");
  assert.deepEqual(await report(["box1"], "fetched"), []);
  assert.deepEqual([rowOf("box0").wave, rowOf("box1").state], [0, "held"]);
  apply("rollout.start", START);
  elect();
  assert.deepEqual(await report(["box1"], "fetched"), ["box1"]);
  await report(["box0"], "failed");
  assert.equal(talk.state.rollouts.current.state, "stopped");
});

Deno.test("an interrupted trial of a paused rollout does not keep its host from a newer one", async () => {
  const { apply, orderFor, report } = setScene();
  await report(["box0"], "fetched");
  apply("rollout.update", { state: "paused" });
  apply("rollout.start", NEXT);
  const onTrial = { progress: { rolloutId: ID, phase: "trial", detail: "" } };
  assert.equal((await orderFor("box0", onTrial, "9.0.0")).rolloutId, ID);
  assert.equal((await orderFor("box0")).rolloutId, NEXT.id);
});

Deno.test("the leader neither stores nor shows a secret that a host of 0.7.0 quotes", async () => {
  const cause = "It failed 5 times after its trial. The last time, it exited with status 1";
  for (
    const reason of [`${cause}: 'http://shop:hunter2`, "Invalid URL http://shop:hunter2@proxy"]
  ) {
    const progress = { rolloutId: ID, phase: "failed", detail: reason };
    for (const said of [{ progress }, { fallback: { version: "9.0.0", reason } }]) {
      const { orderFor, talk } = afterFirstRing();
      await orderFor("box0", said);
      const [turn] = talk.state.rollouts.run(ID).turns.values();
      assert.match(turn.reason, /status 1\. See|…@proxy/);
    }
    const { apply, rowOf, talk } = afterFirstRing();
    const nodeId = talk.state.nodeByName("box0").id;
    apply("rollout.settle", { rolloutId: ID, nodeId, result: "failed", reason });
    assert.match(rowOf("box0").detail, /status 1\. See|…@proxy/);
    const hostFaults = faultIf("upgrade-refused", reason);
    assert.match(reportedFaults({ hostFaults })[0].arguments.reason, /status 1\. See|…@proxy/);
  }
});
