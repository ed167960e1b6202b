import assert from "node:assert/strict";
import { OWN_LEVEL } from "../../../protocol/mod.ts";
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
      now: () => ({ steadyMs: talk.timeMs }),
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
  return { talk, apply, off, elect, report };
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
