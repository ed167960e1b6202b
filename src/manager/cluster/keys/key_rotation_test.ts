import assert from "node:assert/strict";
import type { Id } from "../../../base/mod.ts";
import { crank, eventually, HandClock } from "../../../base/testing/clock.ts";
import { KeyMember, keysOf, liveEpochs, reported } from "../testing/members.ts";
import { commit, TestPlane } from "../testing/plane.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };
const HOUR_MS = 3_600_000;

async function setUp(rotationIntervalMs?: number) {
  const clock = new HandClock();
  const cluster = await TestPlane.found({ clock });
  const network = await cluster.encrypted("bank", rotationIntervalMs);
  const [one, two] = [
    await KeyMember.join(cluster, "host1"),
    await KeyMember.join(cluster, "host2"),
  ];
  await cluster.endpoint(network.id, one.id);
  const last = await cluster.endpoint(network.id, two.id);
  const live = () => liveEpochs(cluster, network.id);
  const report = async (installed: readonly number[], members = [one, two]) => {
    for (const member of members) await member.report([reported(network.id, installed)]);
  };
  return { clock, cluster, id: network.id, one, two, last, live, report };
}

/** Lets time pass in which the leader could act, to show that it does not. */
async function idle(clock: HandClock, ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 500) {
    clock.pass(500);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

function rotate(cluster: TestPlane, networkId: Id, more: object = {}) {
  return cluster.plane.leader().rotateNetwork({ ...cluster.origin(), networkId, ...more });
}

Deno.test(
  "a network gets a new key each interval, and the old one retires when all hosts have moved",
  sanitized,
  async () => {
    const { clock, cluster, live, report, one, two } = await setUp(60_000);
    await using _ = cluster;
    await report([1]);
    await idle(clock, 50_000);
    assert.deepEqual(live(), [1]);
    await crank(clock, () => live().length === 2);
    assert.deepEqual(live(), [2, 1]);
    await report([1, 2], [one]);
    await idle(clock, 5_000);
    // The other host still sends with the old epoch.
    assert.deepEqual(live(), [2, 1]);
    await report([1, 2], [two]);
    await crank(clock, () => live().length === 1);
    assert.deepEqual(live(), [2]);
  },
);

Deno.test("a network without an interval uses the cluster's", sanitized, async () => {
  const { clock, cluster, live, report } = await setUp();
  await using _ = cluster;
  await report([1]);
  clock.pass(11 * HOUR_MS);
  await idle(clock, 3_000);
  assert.deepEqual(live(), [1]);
  await commit(cluster.plane, cluster.manager, {
    kind: "cluster.update",
    body: { settings: { keyRotationIntervalMs: HOUR_MS } },
  });
  await crank(clock, () => live()[0] === 2);
});

Deno.test(
  "a network without hosts keeps its key, and writes nothing into the log",
  sanitized,
  async () => {
    const clock = new HandClock();
    await using cluster = await TestPlane.found({ clock });
    const { id } = await cluster.encrypted("bank", 5_000);
    const { revision } = cluster.plane.state;
    await idle(clock, 30_000);
    assert.deepEqual(liveEpochs(cluster, id), [1]);
    assert.equal(cluster.plane.state.revision, revision);
  },
);

Deno.test(
  "a silent host delays the end of an epoch until its limit, and no longer",
  sanitized,
  async () => {
    const { clock, cluster, live, report, one, id } = await setUp();
    await using _ = cluster;
    await commit(cluster.plane, cluster.manager, {
      kind: "cluster.update",
      body: { settings: { epochLimitMs: 20_000 } },
    });
    await report([1]);
    await rotate(cluster, id);
    await report([1, 2], [one]);
    await idle(clock, 18_000);
    assert.deepEqual(live(), [2, 1]);
    await crank(clock, () => live().length === 1);
  },
);

Deno.test(
  "the removal of a node brings a new key at once, and the node delays nothing",
  sanitized,
  async () => {
    const { clock, cluster, live, report, one, two, id } = await setUp();
    await using _ = cluster;
    await report([1]);
    await commit(cluster.plane, cluster.manager, { kind: "node.remove", body: { id: two.id } });
    // The new epoch begins at once, not at the next tick.
    clock.pass(25);
    await eventually(() => live()[0] === 2);
    assert.equal(keysOf(cluster, id).rotation, "by-interval");
    await report([1, 2], [one]);
    await crank(clock, () => live().length === 1);
  },
);

Deno.test(
  "hosts that need a new epoch get it within seconds, however often, even if others are away",
  sanitized,
  async () => {
    const { clock, cluster, live, one, report, id } = await setUp();
    await using _ = cluster;
    // host2 is silent from now on. It has only epoch 1, so host1 sends to it with that.
    await report([1]);
    for (let loss = 0; loss < 20; loss++) {
      // Like `ip xfrm state flush`: host1 may not use any of its keys again.
      const [newest = 0] = live();
      await one.report([reported(id, live(), { wantsAfter: newest, oldestSending: 1 })]);
      const beganMs = clock.monotonicMs();
      await crank(clock, () => (live()[0] ?? 0) > newest);
      assert.ok(clock.monotonicMs() - beganMs <= 3_500, `after epoch ${newest}`);
    }
    // Epochs 8, 15 and 22 are left out: they would have the tag of epoch 1, which host2 still needs.
    assert.deepEqual(live(), [24, 23, 21, 20, 19, 1]);
    const cutOff = () => cluster.lines.filter(({ message }) => message.includes("cut off"));
    assert.deepEqual(cutOff(), []);
    await one.report([reported(id, live())]);
    clock.pass(24 * HOUR_MS);
    await crank(clock, () => !live().includes(1));
    assert.deepEqual(cutOff().map(({ fields }) => fields), [{ network: "bank", nodes: "host2" }]);
  },
);

Deno.test(
  "a host that asks for one key after the other cuts off no host that is away",
  sanitized,
  async () => {
    const { clock, cluster, live, one, report, id } = await setUp();
    await using _ = cluster;
    await report([1]);
    for (let wish = 0; wish < 300; wish++) {
      const [newest = 0] = live();
      await one.report([reported(id, live(), { wantsAfter: newest })]);
      clock.pass(3_000);
      await crank(clock, () => (live()[0] ?? 0) > newest);
    }
    assert.equal(live().at(-1), 1);
  },
);

Deno.test(
  "a host that needs an epoch that has already begun causes no new one",
  sanitized,
  async () => {
    const { clock, cluster, live, one, two, id } = await setUp();
    await using _ = cluster;
    await one.report([reported(id, [1], { wantsAfter: 1 })]);
    await two.report([reported(id, [1], { wantsAfter: 1 })]);
    await crank(clock, () => live()[0] === 2);
    await one.report([reported(id, [1], { wantsAfter: 1 })]);
    // A host that names an epoch which does not exist gets nothing either.
    await two.report([reported(id, [1, 2], { wantsAfter: 9, oldestSending: 1 })]);
    await idle(clock, 15_000);
    assert.deepEqual(live(), [2, 1]);
  },
);

Deno.test(
  "every requested rotation gets a new key, and hosts get the time to move to it",
  sanitized,
  async () => {
    const { clock, cluster, live, report, id } = await setUp();
    await using _ = cluster;
    await report([1]);
    const request = { requestId: "mine", from: null, bodyHash: "body" };
    const first = await rotate(cluster, id, request);
    for (let epoch = 3; epoch <= 6; epoch++) assert.ok((await rotate(cluster, id)).ok);
    let answered = 0;
    const more = [1, 2].map(() => rotate(cluster, id).then(() => answered++));
    await idle(clock, 1_500);
    assert.deepEqual([live()[0], answered], [6, 0]);
    // A repeated request begins no epoch, so it does not wait.
    assert.deepEqual(await rotate(cluster, id, request), first);
    await crank(clock, () => answered === 2);
    await Promise.all(more);
    // Epoch 1 is still live, because hosts have last reported that they use it.
    assert.deepEqual(live(), [9, 7, 6, 5, 4, 1]);
  },
);

Deno.test("a network that is not encrypted has no next key", sanitized, async () => {
  const { cluster } = await setUp();
  await using _ = cluster;
  const plain = await cluster.network("plain");
  const codeOf = async (networkId: Id) => {
    const outcome = await rotate(cluster, networkId);
    return outcome.ok ? "ok" : outcome.rejection.code;
  };
  assert.equal(await codeOf(plain.id), "not-encrypted");
  assert.equal(await codeOf(cluster.plane.newId()), "not-found");
});

Deno.test("a new leader continues where the old one stopped", sanitized, async () => {
  const { clock, cluster, live, report, one, two, id } = await setUp(60_000);
  await using _ = cluster;
  await report([1]);
  await rotate(cluster, id);
  await report([1, 2], [one]);
  await cluster.restart();
  // The new leader has no reports yet, so it must not retire an epoch.
  await idle(clock, 5_000);
  assert.deepEqual(live(), [2, 1]);
  await report([1, 2], [one, two]);
  await crank(clock, () => live().length === 1);
  await crank(clock, () => live()[0] === 3);
});

Deno.test("a manager that no longer leads begins nothing new", sanitized, async () => {
  const { clock, cluster, live, report } = await setUp(5_000);
  await using _ = cluster;
  await report([1]);
  cluster.plane.close();
  assert.equal(clock.timers, 0);
  await assert.rejects(report([1, 2]), { code: "unavailable" });
  assert.equal(clock.timers, 0);
  clock.pass(60_000);
  await new Promise((resolve) => setTimeout(resolve, 20));
  assert.deepEqual(live(), [1]);
});

Deno.test(
  "a host that has left a network does not delay epochs once it sends no longer",
  sanitized,
  async () => {
    const { clock, cluster, live, report, one, two, last, id } = await setUp();
    await using _ = cluster;
    await report([1]);
    await commit(cluster.plane, cluster.manager, {
      kind: "endpoints.delete",
      body: { ids: [last] },
    });
    await rotate(cluster, id);
    await report([1, 2], [one]);
    await two.report([reported(id, [1], { oldestSending: null })]);
    await crank(clock, () => live().length === 1);
    assert.deepEqual(keysOf(cluster, id).formerHolders, [two.id]);
  },
);

Deno.test(
  "a wrong clock retires no key that is in use, and does not stop rotation",
  sanitized,
  async () => {
    const { clock, cluster, live, report } = await setUp(60_000);
    await using _ = cluster;
    const yearMs = 365 * 24 * HOUR_MS;
    await report([1]);
    for (const epoch of [2, 3]) {
      clock.jump(yearMs);
      await crank(clock, () => live()[0] === epoch);
    }
    await idle(clock, 3_000);
    assert(live().includes(1));
    clock.jump(-2 * yearMs);
    await cluster.restart();
    clock.pass(60_000);
    await crank(clock, () => live()[0] === 4);
  },
);
