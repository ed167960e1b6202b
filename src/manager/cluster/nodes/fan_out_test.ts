// What the leader makes and sends, by counts and bytes.
import assert from "node:assert/strict";
import { crank, HandClock } from "../../../base/testing/clock.ts";
import { NOTHING_INSTALLED } from "../../state/mod.ts";
import { Follower } from "../testing/follower.ts";
import { KeyMember, liveEpochs, pairOnBank, reported } from "../testing/members.ts";
import { TestPlane } from "../testing/plane.ts";
import { NodeStreams } from "./node_streams.ts";

/** More than a small network has. */
const MEMBERS = 80;
/** Maximum size of a projection that brings one change. The whole one has 35,000 bytes. */
const CHANGE_BYTES = 1_000;

Deno.test("an idle cluster makes no projection", async () => {
  const { clock, cluster, one, two } = await pairOnBank();
  await using _ = cluster;
  let made = 0;
  const received = new Map<string, string>();
  const streams = new NodeStreams({
    clock,
    state: () => cluster.plane.state,
    stateTimeMs: () => clock.nowMs(),
    // Each projection asks once.
    installed: () => (made++, NOTHING_INSTALLED),
    serving: () => new Set(),
    onSent: (nodeId, { digest }) => received.set(nodeId, digest),
  });
  const stop = new AbortController();
  const read = [one, two].map(({ id }) => new Response(streams.open(id, stop.signal, "")).bytes());
  for (let seconds = 0; seconds < 60; seconds += 3) {
    for (const [id, digest] of received) streams.heard(id, digest);
    clock.pass(3_000);
    await new Promise((resolve) => setTimeout(resolve, 0));
  }
  assert(streams.isConnected(one.id));
  stop.abort();
  await Promise.all(read);
  assert.equal(made, 2);
});

Deno.test("on a large encrypted network a host is sent what has changed", async (t) => {
  const clock = new HandClock();
  await using cluster = await TestPlane.found({ clock });
  const { id } = await cluster.encrypted("bank");
  const members: KeyMember[] = [];
  for (let number = 0; number < MEMBERS; number++) {
    const member = await KeyMember.join(cluster, `host${number}`);
    await cluster.endpoint(id, member.id);
    await member.report([reported(id, [1])]);
    members.push(member);
  }
  const [first = assert.fail(), second = assert.fail()] = members;
  clock.pass(1_000);
  let host = await Follower.open(cluster, first);
  const whole = await host.next();
  /** The sizes of the projections since the last call. */
  const sizes = () => host.stream.sizes.splice(0);
  const assertSmall = (count: number) => {
    const all = sizes();
    assert(all.length === count && all.every((size) => size < CHANGE_BYTES), `${all}`);
  };
  const passOneMs = async () => {
    clock.pass(1);
    await new Promise((resolve) => setTimeout(resolve, 0));
    if (!await host.isQuiet()) await host.next();
  };
  /** All members report, a millisecond after each other, while the host reads what it is sent. */
  const allReport = async (installed: readonly number[], oldestSending: number) => {
    for (const member of members) {
      await member.report([reported(id, installed, { oldestSending })]);
      await passOneMs();
    }
    for (let ms = 0; ms < 50; ms++) await passOneMs();
  };
  const allWith = (epochs: readonly number[]) => members.map(({ id }) => [id, epochs]).sort();

  await t.step("a host that connects again is sent nothing that it has", async () => {
    host = await Follower.open(cluster, first, host.stream);
    const frame = await host.stream.next() ?? assert.fail();
    assert.equal(new TextDecoder().decode(frame.body), "{}");
    host.stream.frames.unshift(frame);
    assert.deepEqual(await host.next(), whole);
    assertSmall(1);
  });

  await t.step(
    "a new leader sends only the epochs, and none that it has not heard of",
    async () => {
      await cluster.restart();
      host = await Follower.open(cluster, first, host.stream);
      const { networks, installed } = await host.next();
      assert.deepEqual([networks, installed], [whole.networks, []]);
      const [size = Infinity] = sizes();
      assert(size < 1.5 * CHANGE_BYTES, `${size}`);
      await allReport([1], 1);
      assert.deepEqual(host.newest, whole);
      assertSmall(1);
    },
  );

  await t.step("a rotation takes three small projections", async () => {
    await cluster.plane.leader().rotateNetwork({ ...cluster.origin(), networkId: id });
    await host.next();
    assert.deepEqual(host.installed(), allWith([1]));
    await allReport([1, 2], 1);
    assert.deepEqual(host.installed(), allWith([1, 2]));
    await allReport([1, 2], 2);
    await crank(clock, () => liveEpochs(cluster, id).length === 1);
    await allReport([2], 2);
    assert.deepEqual(host.installed(), allWith([2]));
    assertSmall(3);
  });

  await t.step("an endpoint takes one", async () => {
    await cluster.endpoint(id, second.id);
    assert.equal((await host.next()).networks[0]?.endpoints.length, MEMBERS + 1);
    assertSmall(1);
  });

  await t.step(
    "no projection has an epoch that a peer has lost, for hosts of any release",
    async () => {
      await second.report([reported(id, [])]);
      for (const earlier of [host.stream, "older" as const]) {
        const other = await Follower.open(cluster, first, earlier);
        await other.next();
        const expected = members.map(({ id }) => [id, id === second.id ? [] : [2]]).sort();
        assert.deepEqual(other.installed(), expected);
      }
    },
  );
});
