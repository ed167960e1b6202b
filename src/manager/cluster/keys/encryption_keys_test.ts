import assert from "node:assert/strict";
import type { Id } from "../../../base/mod.ts";
import { crank } from "../../../base/testing/clock.ts";
import type { Command, CommandKind } from "../../../model/mod.ts";
import { valueOf } from "../../state/mod.ts";
import { RejectedError } from "../mod.ts";
import { Follower } from "../testing/follower.ts";
import { KeyMember, keysOf, liveEpochs, pairOnBank, reported } from "../testing/members.ts";
import { commit, keepingLogger, type LogLine, reportOf, testRandom } from "../testing/plane.ts";
import { TestReader } from "../testing/reader.ts";
import { KeyRotation } from "./key_rotation.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

Deno.test(
  "a boot key is in the log before the report that brought it counts",
  sanitized,
  async () => {
    const { cluster, one, id } = await pairOnBank();
    await using _ = cluster;
    await one.report([reported(id, [1])]);
    const { bootKey } = cluster.plane.state.nodes.get(one.id) ?? assert.fail();
    assert.deepEqual(
      [bootKey?.publicKey, bootKey?.bootId, bootKey?.reportNumber],
      [one.publicKey, "boot-1", 1],
    );
    const { revision } = cluster.plane.state;
    await one.report([reported(id, [1])]);
    assert.equal(cluster.plane.state.revision, revision, "the same key is not written again");
    const members = (await cluster.plane.leader().read()).members(id);
    const own = members.find(({ nodeId }) => nodeId === one.id);
    assert.deepEqual(own?.report, { installed: [1], oldestSending: 1 });
  },
);

Deno.test(
  "the answer has the number of the highest report that was seen before",
  sanitized,
  async () => {
    const { cluster, one } = await pairOnBank();
    await using _ = cluster;
    const seen = async (number: number) => {
      one.number = number - 1;
      return (await one.report()).seenBefore;
    };
    assert.deepEqual([await seen(10), await seen(11), await seen(40)], [0, 10, 11]);
    // A copy of the machine, or one that was restored, does not know of 40. Both have this boot key, so both
    // are told to make a new one.
    assert.deepEqual([await seen(12), await seen(41), await seen(42)], [40, 41, 41]);
    await cluster.restart();
    // After a restart only the log is left: it has the number of the report that brought the key.
    assert.deepEqual([await seen(43), await seen(44)], [10, 43]);
  },
);

Deno.test(
  "a report that is late or from a copy of the machine changes nothing",
  sanitized,
  async () => {
    const { cluster, one, id } = await pairOnBank();
    await using _ = cluster;
    one.number = 9;
    await one.report([reported(id, [1])]);
    const publicKey = one.publicKey;
    one.reboot();
    one.number = 4;
    const [own] = cluster.plane.state.endpointsOf(id).filter(({ nodeId }) => nodeId === one.id);
    assert(own !== undefined);
    await one.report([reported(id, [])], { gone: [own.id] });
    assert(cluster.plane.state.endpoints.has(own.id));
    assert.equal(cluster.plane.state.nodes.get(one.id)?.bootKey?.publicKey, publicKey);
    const [heard] = (await cluster.plane.leader().read()).members(id).filter(({ nodeId }) =>
      nodeId === one.id
    );
    assert.deepEqual(heard?.report?.installed, [1]);
    // A new leader has no reports yet, but finds the number in the log.
    await cluster.restart();
    one.publicKey = publicKey;
    one.bootId = "boot-1";
    one.number = 6;
    await one.report([reported(id, [])]);
    const silent = (await cluster.plane.leader().read()).members(id).filter(({ nodeId }) =>
      nodeId === one.id
    );
    assert.deepEqual(silent.map(({ report }) => report), [null]);
  },
);

Deno.test(
  "a report with a different boot key or of a different incarnation does not count",
  sanitized,
  async () => {
    const { cluster, one, two, id } = await pairOnBank();
    await using _ = cluster;
    const installed = async () => {
      const members = (await cluster.plane.leader().read()).members(id);
      return members.find(({ nodeId }) => nodeId === one.id)?.report?.installed ?? null;
    };
    await one.report([reported(id, [1])]);
    one.reboot();
    // The host has a new key, and has not looked at its SAs yet. The SAs from before the reboot are gone.
    await one.report(null);
    assert.equal(await installed(), null);
    await one.report([reported(id, [1])]);
    assert.deepEqual(await installed(), [1]);
    await one.report(null);
    assert.deepEqual(await installed(), [1], "the same process goes on");
    const bootKey = {
      publicKey: one.publicKey,
      bootId: one.bootId,
      incarnation: cluster.plane.newId(),
    };
    await one.report([reported(id, [])], { bootKey });
    assert.deepEqual(await installed(), [1]);
    await one.report([], { bootKey: null });
    assert.equal(await installed(), null);
    await one.report([reported(id, [1])]);
    assert.deepEqual(await installed(), [1]);
    // A copy of the machine commits a different key.
    await commit(cluster.plane, { kind: "node", id: one.id, role: "worker" }, {
      kind: "node.publish-key",
      body: {
        id: one.id,
        incarnation: cluster.plane.state.incarnation,
        bootKey: { publicKey: two.publicKey, bootId: "boot-9", reportNumber: 1000 },
      },
    });
    assert.equal(await installed(), null);
  },
);

Deno.test(
  "a refused boot key is proposed once a minute, and each refusal is logged",
  sanitized,
  async () => {
    const { clock, cluster, one, id } = await pairOnBank();
    await using _ = cluster;
    await one.report([reported(id, [1])]);
    one.bootId = "another boot with the same key";
    const refusals = () =>
      cluster.lines.filter(({ message }) => message.includes("refused")).length;
    for (let times = 0; times < 4; times++) await one.report([reported(id, [])]);
    assert.equal(refusals(), 1);
    clock.pass(60_000);
    await one.report();
    assert.equal(refusals(), 2);
  },
);

Deno.test("a write that fails is tried again, and logged once", sanitized, async () => {
  const { clock, cluster, one, two, id } = await pairOnBank();
  await using _ = cluster;
  await commit(cluster.plane, cluster.manager, { kind: "node.remove", body: { id: two.id } });
  await crank(clock, () => liveEpochs(cluster, id)[0] === 2);
  await one.report([reported(id, [2])]);
  await crank(clock, () => liveEpochs(cluster, id).length === 1);
  // A second leader over the same state, whose log fails.
  const proposed: string[] = [];
  let fails = true;
  const log = {
    state: cluster.plane.state,
    now: () => {
      const timeMs = cluster.plane.stateTimeMs() + 365 * 24 * 3_600_000;
      return { timeMs, steadyMs: timeMs };
    },
    commit: async <Kind extends CommandKind>(
      _principal: unknown,
      command: Command & { readonly kind: Kind },
    ) => {
      proposed.push(command.kind);
      await Promise.resolve();
      if (fails) throw new RejectedError({ code: "unknown-command", message: "no leader" });
      return valueOf(command.kind, {});
    },
  };
  const lines: LogLine[] = [];
  const reports = { members: () => [], wantingAfter: () => [], free: () => null };
  const rotation = new KeyRotation(log, reports, reports, {
    clock,
    random: testRandom,
    logger: keepingLogger(lines),
  });
  rotation.begin();
  await crank(clock, () => proposed.length >= 3);
  assert.equal(new Set(proposed).size, 1);
  const warnings = () => lines.filter(({ level }) => level === "warn");
  assert.deepEqual(warnings().map(({ fields }) => fields.reason), ["no leader"]);
  fails = false;
  const { length } = proposed;
  await crank(clock, () => proposed.length > length);
  rotation.close();
  assert.equal(warnings().length, 1);
});

Deno.test("no secret is in a log line, an answer or a view", sanitized, async () => {
  const { cluster, one, two, id } = await pairOnBank();
  await using _ = cluster;
  await one.report([reported(id, [1])]);
  const outcomes = [
    await cluster.plane.leader().rotateNetwork({ ...cluster.origin(), networkId: id }),
  ];
  const secrets = new Set<string>();
  for (const member of [one, two]) {
    const { networks } = await (await Follower.open(cluster, member)).next();
    for (const { secret } of networks[0]?.encryption?.epochs ?? []) secrets.add(secret);
  }
  assert.equal(secrets.size, 2);
  const view = await cluster.plane.leader().read();
  const shown = JSON.stringify([
    cluster.lines,
    outcomes,
    view.members(id),
    keysOf(cluster, id),
    await one.report(),
  ]);
  const stranger: Id = (await KeyMember.join(cluster, "host3")).id;
  const stream = await TestReader.open(cluster, stranger);
  const others = JSON.stringify(await stream.projection());
  for (const secret of secrets) {
    assert.ok(!shown.includes(secret));
    assert.ok(!others.includes(secret));
  }
  await cluster.plane.leader().report(stranger, reportOf(one.member.facts));
});
