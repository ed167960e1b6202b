import assert from "node:assert/strict";
import { decodeUtf8 } from "../../base/mod.ts";
import { HandClock } from "../../base/testing/clock.ts";
import { DEVICES } from "../../protocol/mod.ts";
import { NewestProjection } from "../leader/newest_projection.ts";
import { answerDeviceOrder, blockDevice } from "./device_requests.ts";

const turn = () => new Promise((resolve) => setTimeout(resolve, 0));
const projectionAt = (revision, incarnation = "now") => ({
  incarnation,
  networks: [{ id: "n", name: "pos" }],
  tunnels: revision === null
    ? []
    : [{ networkId: "n", revision, devices: [{ id: "d", name: "bob" }] }],
});

function start(overrides = {}, outdatedFault = null) {
  const [clock, answers] = [new HandClock(), []];
  const leader = new NewestProjection(clock);
  const kernel = { findLag: () => null, block: () => null, mayPass: () => false, ...overrides };
  const ports = {
    desired: { leader, kept: { outdatedFault }, changed() {} },
    overlay: { settled() {}, devices: { load: () => kernel } },
    link: {
      request: (
        { body },
      ) => (answers.push(JSON.parse(decodeUtf8(body)).problem ?? "ok"), { status: 204 }),
    },
  };
  const confirm = (revision) =>
    answerDeviceOrder({
      orderId: "o",
      networkId: "n",
      ask: "confirm",
      incarnation: "now",
      revision,
    }, ports);
  return { clock, answers, leader, ports, confirm };
}

Deno.test("a device host confirms a revision only after the projection and the kernel have it", async () => {
  for (const revision of [7, null]) {
    const { answers, leader, ports, confirm } = start();
    const round = Promise.withResolvers();
    const done = confirm(revision);
    for (const early of [projectionAt(6), projectionAt(revision, "before the restore")]) {
      leader.set(early);
      await turn();
    }
    ports.overlay.settled = () => round.promise;
    leader.set(projectionAt(revision));
    await turn();
    assert.deepEqual(answers, []);
    round.resolve();
    await done;
    assert.deepEqual(answers, ["ok"]);
  }
});

Deno.test("a device host says why it cannot confirm", async () => {
  for (
    const [host, revision, problem] of [[start(), 8, /in time/], [
      start({ findLag: () => "refused" }),
      7,
      /refused/,
    ], [start({}, "outdated"), 7, /outdated/]]
  ) {
    host.leader.set(projectionAt(7));
    const done = host.confirm(revision);
    await turn();
    host.clock.pass(DEVICES.confirmMs);
    await done;
    assert.match(host.answers[0], problem);
  }
});

Deno.test("a block succeeds only if the kernel and the disk have it", async () => {
  const block = (network, name, overrides) => {
    const { leader, ports } = start(overrides);
    leader.setKept(projectionAt(1));
    return blockDevice(network, name, ports);
  };
  await block("pos", "bob");
  await assert.rejects(block("shop", "bob"), /not the device host of network shop/);
  await assert.rejects(block("pos", "eve"), /has no device eve/);
  await assert.rejects(block("n", "d", { mayPass: () => true }), /Cannot block device bob/);
  await assert.rejects(
    block("pos", "bob", { block: () => "no space" }),
    /only until the agent restarts.*no space/,
  );
  await assert.rejects(
    blockDevice("pos", "bob", start().ports),
    /ip netns delete agent-pos.devices/,
  );
});
