import assert from "node:assert/strict";
import type { Id } from "../../../base/mod.ts";
import { HandClock } from "../../../base/testing/clock.ts";
import type { CheckOrder, CheckReport, Share } from "../../../model/mod.ts";
import { StreamFrame } from "../../../protocol/mod.ts";
import { KeyMember, pairOnBank, reported } from "../testing/members.ts";
import { TestPlane } from "../testing/plane.ts";
import { TestReader } from "../testing/reader.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

/** A member's report that all is well, except for what the arguments say. */
function reportOn(
  { networkId, checkId }: CheckOrder,
  peers: readonly Id[],
  heard: Share = "all",
): CheckReport {
  return {
    v: 1,
    networkId,
    checkId,
    problem: null,
    neededMtuBytes: 1500,
    refused: [],
    peers: peers.map((nodeId) => ({
      nodeId,
      heard: { small: heard, full: heard },
      answered: { small: "none", full: "none" },
      hasSent: true,
      refusesSource: false,
      routeMtuBytes: 1500,
      mtuLearned: false,
      esp: {
        outPackets: 4,
        inPackets: heard === "all" ? 2 : 0,
        integrityFailures: 0,
        replays: 0,
        outEpochs: [1],
        inEpochs: [1],
      },
    })),
  };
}

async function orderOn(stream: TestReader): Promise<CheckOrder> {
  for (;;) {
    const frame = await stream.next();
    assert(frame !== null, "the stream has ended");
    if (frame.kind !== StreamFrame.check) continue;
    const { networkId, checkId, nodeIds } = frame.header;
    return { networkId, checkId, nodeIds } as unknown as CheckOrder;
  }
}

/** Two hosts that are up to date on an encrypted network, with their streams. */
async function settled() {
  const scene = await pairOnBank();
  const { cluster, one, two, id } = scene;
  const streams = [await TestReader.open(cluster, one.id), await TestReader.open(cluster, two.id)];
  for (const member of [one, two]) await member.report([reported(id, [1])]);
  const of = async () => (await cluster.plane.leader().read()).check(id);
  return { ...scene, streams, of };
}

async function finished(
  clock: HandClock,
  of: () => Promise<{ finishedAtMs: number | null } | null>,
) {
  const giveUpAtMs = performance.now() + 30_000;
  while ((await of())?.finishedAtMs === null) {
    assert(performance.now() < giveUpAtMs, "the check finishes");
    clock.pass(50);
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
}

Deno.test("a check asks all hosts, and compares the reports of both ends", sanitized, async () => {
  const { clock, cluster, one, two, id, streams: [first, second], of } = await settled();
  await using _ = cluster;
  assert(first !== undefined && second !== undefined);
  const begun = await cluster.plane.leader().checkNetwork(id);
  assert.deepEqual([begun.cause, begun.finishedAtMs], ["asked", null]);
  const order = await orderOn(first);
  assert.deepEqual(order, { networkId: id, checkId: begun.checkId, nodeIds: null });
  assert.deepEqual(await orderOn(second), order);
  // A second request meanwhile gets the same check.
  assert.equal((await cluster.plane.leader().checkNetwork(id)).checkId, begun.checkId);
  // Reports of a different check, or from a node that takes no part, are ignored.
  await cluster.plane.leader().answered(one.id, "check", {
    ...reportOn(order, [two.id]),
    checkId: id,
  });
  await cluster.plane.leader().answered(cluster.founded.nodeId, "check", reportOn(order, [two.id]));
  await cluster.plane.leader().answered(one.id, "check", reportOn(order, [two.id]));
  assert.equal((await of())?.finishedAtMs, null);
  await cluster.plane.leader().answered(two.id, "check", reportOn(order, [one.id], "none"));
  await finished(clock, of);
  const check = await of();
  assert.deepEqual([check?.directions, check?.passed], [2, 1]);
  const [fault, good] = check?.verdicts ?? [];
  assert.deepEqual([fault?.from, fault?.to, fault?.full.outcome], [one.id, two.id, "esp"]);
  assert.deepEqual([good?.from, good?.to, good?.full.outcome], [two.id, one.id, "ok"]);
  const logged = () =>
    cluster.lines.filter(({ message }) => /reach the other host/.test(message))
      .map(({ level, fields }) => [level, fields.from, fields.to, fields.blame]);
  assert.deepEqual(logged(), [["warn", "host1", "host2", "esp"]]);
  const faultsOf = async (member: KeyMember) =>
    (await member.report([reported(id, [1])])).faults.map(({ text }) => text);
  for (const member of [one, two]) {
    const [line, ...more] = await faultsOf(member);
    assert.match(line ?? "", /^bank, host1 to host2: ESP leaves host1/);
    assert.deepEqual(more, []);
  }
  // All is well when it is tried again.
  await cluster.plane.leader().checkNetwork(id);
  const again = await orderOn(first);
  await cluster.plane.leader().answered(one.id, "check", reportOn(again, [two.id]));
  await cluster.plane.leader().answered(two.id, "check", reportOn(again, [one.id]));
  await finished(clock, of);
  assert.deepEqual(logged().slice(1), [["info", "host1", "host2", undefined]]);
  assert.deepEqual([await faultsOf(one), await faultsOf(two)], [[], []]);
});

Deno.test(
  "a check waits for a busy host, but not for one that has disconnected",
  sanitized,
  async () => {
    const { clock, cluster, one, two, id, streams: [first, second], of } = await settled();
    await using _ = cluster;
    assert(first !== undefined && second !== undefined);
    const reasons = async () => {
      await finished(clock, of);
      return new Set((await of())?.verdicts.map(({ full }) => `${full.outcome}: ${full.reason}`));
    };
    const startedAtMs = clock.monotonicMs();
    await cluster.plane.leader().checkNetwork(id);
    await cluster.plane.leader().answered(
      one.id,
      "check",
      reportOn(await orderOn(first), [two.id], "none"),
    );
    clock.pass(25_000);
    assert.equal((await of())?.finishedAtMs, null);
    const { digest: received } = await second.projection();
    await two.report([reported(id, [1])], { received });
    const [busy = ""] = await reasons();
    assert.match(busy, /^not-checked: host2 did not answer in time, though its agent is connected/);
    assert(clock.monotonicMs() - startedAtMs < 31_000);
    const againAtMs = clock.monotonicMs();
    const newer = await TestReader.open(cluster, one.id);
    await cluster.plane.leader().checkNetwork(id);
    await cluster.plane.leader().answered(
      one.id,
      "check",
      reportOn(await orderOn(newer), [two.id], "none"),
    );
    second.goAway();
    const [gone = ""] = await reasons();
    assert.match(
      gone,
      /^not-checked: host2 did not take part: it is off, its agent is not running/,
    );
    assert(clock.monotonicMs() - againAtMs < 2_000);
  },
);

Deno.test(
  "a check is repeated at once when its order was lost with a stream",
  sanitized,
  async () => {
    const { clock, cluster, one, two, id, streams: [first], of } = await settled();
    await using _ = cluster;
    assert(first !== undefined);
    const leader = cluster.plane.leader();
    const { checkId } = await leader.checkNetwork(id);
    const lost = await orderOn(first);
    const newer = await TestReader.open(cluster, two.id);
    await leader.answered(one.id, "check", reportOn(lost, [two.id], "none"));
    await leader.answered(one.id, "check", reportOn(await orderOn(first), [two.id]));
    await leader.answered(two.id, "check", reportOn(await orderOn(newer), [one.id]));
    await finished(clock, of);
    assert.deepEqual([(await of())?.checkId, (await of())?.passed], [checkId, 2]);
  },
);

Deno.test("a network with one host on it has nothing to check", sanitized, async () => {
  const clock = new HandClock();
  await using cluster = await TestPlane.found({ clock });
  const { id } = await cluster.encrypted("bank");
  await cluster.endpoint(id, (await KeyMember.join(cluster, "host1")).id);
  await cluster.plane.leader().checkNetwork(id);
  const of = async () => (await cluster.plane.leader().read()).check(id);
  await finished(clock, of);
  assert.deepEqual([(await of())?.directions, (await of())?.verdicts], [0, []]);
});
