import assert from "node:assert/strict";
import { crank, eventually, HandClock } from "../../../base/testing/clock.ts";
import type { Projection } from "../../../model/mod.ts";
import { Follower } from "../testing/follower.ts";
import { KeyMember, pairOnBank, reported } from "../testing/members.ts";
import { commit } from "../testing/plane.ts";
import { ProjectionRefresher } from "./projection_refresher.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

Deno.test(
  "reports of several members reach the others together, and a repeated report reaches none",
  sanitized,
  async () => {
    const { clock, cluster, one, two, id } = await pairOnBank();
    await using _ = cluster;
    await one.report();
    await two.report();
    const follower = await Follower.open(cluster, two);
    await follower.next();
    assert.deepEqual(follower.installed(), []);
    // This starts a read. A read that starts later would get the newest projection at once.
    assert(await follower.isQuiet());
    await one.report([reported(id, [1])]);
    assert(await follower.isQuiet());
    clock.pass(20);
    await follower.next();
    assert.deepEqual(follower.installed(), [[one.id, [1]]]);
    assert(await follower.isQuiet());
    await one.report([reported(id, [1])]);
    // A change that concerns only the leader is not sent either.
    await one.report([reported(id, [1], { oldestSending: null })]);
    clock.pass(500);
    assert(await follower.isQuiet());
    await two.report([reported(id, [1])]);
    clock.pass(0);
    await follower.next();
    assert(await follower.isQuiet());
    const nextOfOne = async () =>
      (await follower.next()).installed[0].members.find(({ nodeId }) => nodeId === one.id);
    for (let upTo = 1; upTo <= 100; upTo++) await one.report([reported(id, [1], { upTo })]);
    assert(await follower.isQuiet());
    clock.pass(20);
    assert.equal((await nextOfOne()).upTo, 100);
    clock.pass(500);
    assert(await follower.isQuiet());
    const except = [{ nodeId: two.id, epoch: 1 }];
    await one.report([reported(id, [1], { upTo: 100, except })]);
    clock.pass(20);
    assert.deepEqual((await nextOfOne()).except, except);
    const members = (await cluster.plane.leader().read()).members(id);
    assert.deepEqual(members.find(({ nodeId }) => nodeId === one.id)?.report?.installed, []);
  },
);

Deno.test(
  "peers learn of live epochs and attached nodes only",
  sanitized,
  async () => {
    const { clock, cluster, one, two, last, id } = await pairOnBank();
    await using _ = cluster;
    const stranger = await KeyMember.join(cluster, "host3");
    await stranger.report([reported(id, [1])]);
    await one.report([reported(id, [1])]);
    await two.report([reported(id, [1, 5, 6])]);
    clock.pass(0);
    const follower = await Follower.open(cluster, one);
    await follower.next();
    const both = [[one.id, [1]], [two.id, [1]]].sort();
    assert.deepEqual(follower.installed(), both);
    await commit(cluster.plane, cluster.manager, {
      kind: "endpoints.delete",
      body: { ids: [last] },
    });
    await follower.next();
    assert.deepEqual(follower.installed(), [[one.id, [1]]]);
  },
);

Deno.test("a slot is free when all hosts have removed its network", sanitized, async () => {
  const { clock, cluster, one, two, last, id } = await pairOnBank();
  await using _ = cluster;
  const waiting = () => [...cluster.plane.state.waitingNumbers].map((one) => one.nodes);
  const ids = cluster.plane.state.endpointsOf(id).map((endpoint) => endpoint.id);
  assert(ids.includes(last));
  const [a, b] = [await Follower.open(cluster, one), await Follower.open(cluster, two)];
  await one.report();
  await two.report();
  const before = [await a.next(), await b.next()];
  await commit(cluster.plane, cluster.manager, { kind: "endpoints.delete", body: { ids } });
  for (const follower of [a, b]) await follower.until(({ retained }) => retained.length === 1);
  await commit(cluster.plane, cluster.manager, { kind: "network.delete", body: { id } });
  const isGone = ({ goneUpTo }: Projection) => goneUpTo > 0;
  const [gone, alsoGone] = [await a.until(isGone), await b.until(isGone)];
  assert.equal(gone.goneUpTo, cluster.plane.state.revision);
  await one.report(null, { applied: gone.digest });
  // An earlier projection, or a digest that was never sent, confirms nothing.
  for (const applied of [before[1]?.digest ?? null, gone.digest.replace(/^./, "_"), null]) {
    await two.report(null, { applied });
  }
  clock.pass(5_000);
  await new Promise((resolve) => setTimeout(resolve, 20));
  assert.deepEqual(waiting(), [[one.id, two.id].sort()]);
  await two.report(null, { applied: alsoGone.digest });
  clock.pass(20);
  await eventually(() => waiting().length === 0);
  await a.until(({ goneUpTo }) => goneUpTo === 0);
});

Deno.test(
  "a number that waits to be freed does not wait for removed nodes",
  sanitized,
  async () => {
    const { clock, cluster, one, two } = await pairOnBank();
    await using _ = cluster;
    const follower = await Follower.open(cluster, one);
    await follower.next();
    await commit(cluster.plane, cluster.manager, { kind: "node.remove", body: { id: two.id } });
    assert.deepEqual(
      [...cluster.plane.state.waitingNumbers].map(({ kind, nodes }) => [kind, nodes]),
      [
        ["index", [one.id]],
      ],
    );
    const { digest } = await follower.until(({ goneUpTo }) => goneUpTo > 0);
    await one.report(null, { applied: digest });
    await crank(clock, () => [...cluster.plane.state.waitingNumbers].length === 0);
  },
);

function refresherOf(holders: number, costMs = 0) {
  const clock = new HandClock();
  const refreshed: string[] = [];
  const agreed = new Set<string>();
  const refresher = new ProjectionRefresher(clock, {
    holders: () => holders,
    isAgreed: (id) => agreed.has(id),
    refresh: (ids) => {
      refreshed.push([...ids].join());
      clock.pass(costMs);
      return Promise.resolve();
    },
  });
  const pass = async (ms: number) => {
    clock.pass(ms);
    await new Promise((resolve) => setTimeout(resolve, 0));
  };
  return { clock, refreshed, agreed, refresher, pass };
}

Deno.test("the longer a refresh of all members takes, the rarer it is", async () => {
  const { clock, refreshed, refresher } = refresherOf(2, 100);
  refresher.lost(["a"]);
  refresher.lost(["b", "a"]);
  clock.pass(20);
  assert.deepEqual(refreshed, ["a,b"]);
  // The next refresh is not scheduled before this one is done.
  refresher.lost(["c"]);
  assert.equal(clock.timers, 0);
  await eventually(() => clock.timers === 1);
  clock.pass(399);
  assert.deepEqual(refreshed, ["a,b"]);
  clock.pass(1);
  assert.deepEqual(refreshed, ["a,b", "c"]);
  refresher.gained(["d"]);
  await eventually(() => clock.timers === 1);
  refresher.close();
  refresher.gained(["e"]);
  assert.equal(clock.timers, 0);
});

Deno.test("a small network learns of reports at once when the last one is there", async () => {
  const { refreshed, agreed, refresher, pass } = refresherOf(3);
  refresher.gained(["a"]);
  await pass(1);
  assert.deepEqual(refreshed, []);
  agreed.add("a");
  refresher.gained(["a"]);
  await pass(0);
  assert.deepEqual(refreshed, ["a"]);
});

Deno.test("a large network waits for reports while they come, but not with a loss", async () => {
  const { refreshed, refresher, pass } = refresherOf(2_000);
  for (let times = 0; times < 19; times++) {
    refresher.gained(["a"]);
    await pass(500);
  }
  assert.deepEqual(refreshed, []);
  await pass(500);
  assert.deepEqual(refreshed, ["a"]);
  // One member never reports.
  refresher.gained(["b"]);
  await pass(999);
  assert.deepEqual(refreshed, ["a"]);
  await pass(1);
  assert.deepEqual(refreshed, ["a", "b"]);
  refresher.gained(["c"]);
  refresher.lost(["c"]);
  refresher.gained(["c"]);
  await pass(20);
  assert.deepEqual(refreshed, ["a", "b", "c"]);
});

for (const first of ["peer", "newcomer"]) {
  Deno.test(`a peer's keys for a newcomer concern only the newcomer, if the ${first} reports first`, async () => {
    const { clock, cluster, one: peer, two: bystander, id } = await pairOnBank();
    await using _ = cluster;
    const newcomer = await KeyMember.join(cluster, "host3");
    const report = async (member) => {
      await member.report([reported(id, [1], { upTo: cluster.plane.state.revision })]);
      for (const ms of [0, 20]) {
        clock.pass(ms);
        await new Promise((resolve) => setTimeout(resolve, 0));
      }
    };
    for (const member of [peer, bystander, newcomer]) await member.report();
    for (const member of [peer, bystander]) await report(member);
    await cluster.endpoint(id, newcomer.id);
    const followers = [
      await Follower.open(cluster, newcomer),
      await Follower.open(cluster, bystander),
    ];
    const areQuiet = () => Promise.all(followers.map((one) => one.isQuiet()));
    for (const one of followers) await one.next();
    assert.deepEqual(await areQuiet(), [true, true]);

    if (first === "peer") await report(peer);
    assert.deepEqual(await areQuiet(), [true, true]);
    await report(newcomer);
    for (const one of followers) await one.next();
    assert.deepEqual(await areQuiet(), [true, true]);
    if (first === "newcomer") {
      await report(peer);
      await followers[0].next();
      assert.deepEqual(await areQuiet(), [true, true]);
    }
    const shown = followers[0].newest.installed[0].members.find(({ nodeId }) => nodeId === peer.id);
    assert.equal(shown.upTo, cluster.plane.state.revision);
  });
}
