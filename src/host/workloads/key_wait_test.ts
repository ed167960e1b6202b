import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { NewestProjection } from "../leader/newest_projection.ts";
import { KeyWait } from "./key_wait.ts";

/** This host, `own`, joined the network `bank` at revision 9. `reports` has the revision that each host has reported. */
function projectionOf(reports, peers = ["a", "b"]) {
  const holders = [
    { nodeId: "own", revision: 9, state: "attached" },
    { nodeId: "former", revision: 1, state: "left" },
    ...peers.map((nodeId) => ({ nodeId, revision: 1, state: "attached" })),
  ];
  const members = Object.entries(reports).map(([nodeId, upTo]) => ({ nodeId, upTo, epochs: [1] }));
  return {
    node: { id: "own" },
    networks: [{ id: "bank", encryption: { holders } }, { id: "plain", encryption: null }],
    installed: [{ networkId: "bank", members }],
  };
}

function scene(first = projectionOf({ a: 1, b: 1 })) {
  const [clock, closing] = [new HandClock(), new AbortController()];
  const projection = new NewestProjection(clock);
  projection.set(first);
  const overlay = { settled: () => Promise.resolve() };
  const wait = new KeyWait({ projection, overlay }, closing.signal);
  /** The result tells whether the wait has ended. */
  const begin = (network = "bank") => {
    const done = wait.forNetworks([network]).then(() => true);
    return () => Promise.race([done, new Promise((resolve) => setTimeout(resolve, 0, false))]);
  };
  return {
    clock,
    closing,
    overlay,
    begin,
    report: (reports) => projection.set(projectionOf(reports)),
  };
}

Deno.test("the first attachments wait until this host and all peers have reported their SAs", async () => {
  const { begin, report } = scene();
  const first = begin();
  report({ a: 9, b: 9 });
  assert.equal(await first(), false);
  report({ own: 9, a: 9, b: 1 });
  const second = begin();
  assert.deepEqual([await first(), await second()], [false, false]);
  report({ own: 9, a: 9, b: 9 });
  assert.deepEqual([await first(), await second()], [true, true]);
});

Deno.test("the wait lasts until the kernel has the last report", async () => {
  const { overlay, begin, report } = scene();
  const round = Promise.withResolvers();
  overlay.settled = () => round.promise;
  const first = begin();
  report({ own: 9, a: 9, b: 9 });
  assert.equal(await first(), false);
  round.resolve();
  assert.equal(await first(), true);
});

Deno.test("a peer that is down delays the first attachment by a second, and no later one", async () => {
  const { clock, begin, report } = scene();
  const first = begin();
  report({ own: 9, a: 9, b: 1 });
  await first();
  clock.pass(999);
  assert.equal(await first(), false);
  clock.pass(1);
  assert.deepEqual([await first(), await begin()()], [true, true]);
});

Deno.test("the wait ends without an error when the leader is lost or the agent stops", async () => {
  const [lost, stopped] = [scene(), scene()];
  const waits = [lost.begin(), stopped.begin()];
  lost.clock.pass(8_000);
  stopped.closing.abort();
  assert.deepEqual([await waits[0](), await waits[1]()], [true, true]);
  assert.equal(stopped.clock.timers, 0);
});

Deno.test("nothing waits on a plain network, or on a network without peers", async () => {
  assert.equal(await scene().begin("plain")(), true);
  assert.equal(await scene(projectionOf({}, [])).begin()(), true);
});
