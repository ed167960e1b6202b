import assert from "node:assert/strict";
import { crank, eventually, HandClock } from "../base/testing/clock.ts";
import { spkiHashOf } from "../lib/ca/mod.ts";
import { Dialer } from "../lib/tls/mod.ts";
import { listen, TestCluster } from "../lib/tls/testing/cluster.ts";
import { LeaderPolls } from "../manager/access/mod.ts";
import { keepingLogger, testRandom } from "../manager/cluster/testing/plane.ts";
import { LEADER_POLL, ManagerKeys } from "../protocol/trust/mod.ts";
import { LeaderLink } from "./leader/leader_link.ts";

/** A host with a stream from the first manager, and a long poll at each other. Its clock stands still unless a test moves it. */
async function setUp(count) {
  const cluster = await TestCluster.create();
  const clock = new HandClock();
  const managers = [];
  const answerOf = (manager, { pathname }) => {
    const keys = managers.filter((one) => one === manager || !one.isRemoved).flatMap(({ keys }) =>
      keys
    );
    const headers = { "agent-manager-keys": keys.join() };
    if (manager.leader !== manager) {
      return new Response(null, {
        status: 421,
        headers: { ...headers, "agent-leader": manager.leader.address },
      });
    }
    return new Response(pathname === "/stream" ? new ReadableStream() : manager.id, { headers });
  };
  while (managers.length < count) {
    const { id, identity, certificate } = await cluster.card("manager");
    const manager = {
      id,
      keys: [spkiHashOf(certificate)],
      polls: new LeaderPolls(clock),
      held: 0,
      requests: 0,
      connections: new Set(),
    };
    manager.listener = await listen(cluster, identity, {
      handle(request, peer, standing) {
        manager.connections.add(peer.address);
        const poll = manager.isOld ? null : manager.polls.serve(request, standing);
        if (poll !== null) return manager.held++, poll.finally(() => manager.held--);
        manager.requests++;
        return manager.isSilent ? new Promise(() => {}) : answerOf(manager, new URL(request.url));
      },
    });
    manager.address = manager.listener.address;
    managers.push(manager);
  }
  let record = managers;
  const keys = new ManagerKeys(() => record, clock);
  const { identity } = await cluster.card("worker");
  const screen = (peer, address) => keys.screen(peer, address, { isRootExposed: true });
  const dialer = new Dialer({ identity, trust: cluster.trust, clock, screen });
  let pending = 0;
  const request = dialer.request.bind(dialer);
  dialer.request = (one) => (pending++, request(one).finally(() => pending--));
  const link = new LeaderLink({
    dialer,
    managers,
    keys,
    clock,
    random: testRandom,
    logger: keepingLogger(),
  });
  const sum = (count) => managers.reduce((total, one) => total + count(one), 0);
  const test = {
    link,
    clock,
    dialer,
    managers,
    elect(winner, voters = managers.slice(1)) {
      for (const one of voters) {
        one.leader = winner;
        one.polls.setLeader(winner.id);
      }
    },
    setRecord: (known) => link.setManagers(record = known),
    connections: () => sum(({ connections }) => connections.size),
    /** Waits until this many polls are held, and the host has no other request. */
    async holds(polls) {
      await new Promise((resolve) => setTimeout(resolve));
      await eventually(() => pending === polls && sum(({ held }) => held) === polls);
    },
    ask: (deadlineMs = 10_000) => link.request({ method: "GET", path: "/", deadlineMs }),
    open: () => link.openStream({ method: "GET", path: "/stream", deadlineMs: 10_000 }),
    async [Symbol.asyncDispose]() {
      link.close();
      dialer.closeAll();
      for (const { listener } of managers) await listener.close();
    },
  };
  test.elect(managers[0], managers);
  link.tryFirst(managers[0].address);
  test.stream = (await test.open()).stream;
  link.watchesElections = true;
  await test.holds(count - 1);
  return test;
}

for (const count of [3, 5]) {
  Deno.test(`a host of ${count} managers follows an election with no timer and one handshake`, async () => {
    await using test = await setUp(count);
    const [old, winner] = test.managers;
    old.isSilent = true;
    const waiting = test.ask();
    await eventually(() => old.requests === 2);
    const before = test.connections();
    test.elect(winner);
    assert.equal((await waiting).text(), winner.id);
    assert.deepEqual(await Array.fromAsync(test.stream.chunks), []);
    assert.equal((await test.open()).address, winner.address);
    assert(test.link.isConfirmed);
    assert.equal(test.connections() - before, 1);
  });
}

Deno.test("a host without requests leaves the old leader's stream", async () => {
  await using test = await setUp(3);
  test.elect(test.managers[2]);
  assert.deepEqual(await Array.fromAsync(test.stream.chunks), []);
  assert.equal(test.link.leaderAddress, test.managers[2].address);
});

Deno.test("an idle host renews its polls on the same connections, and ends them when told to", async () => {
  await using test = await setUp(3);
  const before = test.connections();
  for (let round = 0; round < 3; round++) {
    test.clock.pass(LEADER_POLL.holdMs);
    await test.holds(2);
  }
  assert.equal(test.connections(), before);
  test.link.watchesElections = false;
  await test.holds(0);
});

Deno.test("a poll that a NAT has dropped is repeated when another follower has news", async () => {
  await using test = await setUp(3);
  const [, winner] = test.managers;
  winner.polls = new LeaderPolls(test.clock);
  test.elect(winner);
  await test.holds(1);
  test.clock.pass(1_000);
  await eventually(() => test.link.leaderAddress === winner.address);
});

Deno.test("a request finds the leader although all polls were dropped", async () => {
  await using test = await setUp(3);
  const [old, winner] = test.managers;
  for (const one of test.managers) one.leader = winner;
  await old.listener.close();
  let answer;
  test.ask(600_000).then((found) => answer = found);
  await crank(test.clock, () => answer !== undefined);
  assert.equal(answer.text(), winner.id);
});

Deno.test("a manager that does not hold polls is asked less and less often", async () => {
  await using test = await setUp(3);
  const [, older] = test.managers;
  Object.assign(older, { isOld: true, requests: 0 }).polls.close();
  for (let second = 0; second < 60; second++) {
    await test.holds(1);
    test.clock.pass(1_000);
  }
  assert(older.requests >= 4 && older.requests <= 7, `${older.requests} requests`);
});

for (const [count, liars] of [[3, 1], [5, 2]]) {
  Deno.test(`${liars} of ${count} managers cannot draw a host away from its leader`, async () => {
    await using test = await setUp(count);
    const [leader, former] = test.managers;
    test.elect(former, test.managers.slice(1, 1 + liars));
    await test.holds(count - 1 - liars);
    assert.equal(test.link.leaderAddress, leader.address);
  });
}

Deno.test("a removed manager gains nothing by delayed news of its election", async () => {
  await using test = await setUp(3);
  const [leader, former, witness] = test.managers;
  test.elect(former);
  former.isRemoved = true;
  witness.leader = leader;
  await test.holds(0);
  assert.equal(test.link.leaderAddress, former.address);
  assert.equal((await test.ask()).text(), leader.id);
});

Deno.test("a vote ends when its key leaves the record", async () => {
  await using test = await setUp(3);
  const [leader, winner, witness] = test.managers;
  test.elect(winner, [witness]);
  await test.holds(1);
  test.setRecord([leader, winner, { ...witness, keys: ["a new key"] }]);
  test.elect(winner, [winner]);
  await test.holds(0);
  assert.equal(test.link.leaderAddress, leader.address);
});

Deno.test("a removed manager gets no request on the connection of an earlier poll", async () => {
  await using test = await setUp(5);
  const [, answered, holding] = test.managers;
  test.elect(answered, [answered]);
  await test.holds(3);
  test.setRecord(test.managers.filter((one) => one !== answered && one !== holding));
  await test.holds(2);
  answered.isRemoved = holding.isRemoved = true;
  for (const { address } of test.managers.filter(({ isRemoved }) => !isRemoved)) {
    test.link.tryFirst(address);
    await test.ask();
  }
  for (const { address } of [answered, holding]) {
    await assert.rejects(test.dialer.request({ address, method: "GET", path: "/" }), {
      code: "peer-rejected",
    });
  }
});

Deno.test("a manager holds no poll of a stranger, and answers many members in several turns", async () => {
  const polls = new LeaderPolls(new HandClock());
  const headers = { [LEADER_POLL.header]: "a".repeat(26) };
  const poll = (standing) =>
    polls.serve(new Request("https://agent/readyz", { headers }), standing);
  assert.equal(poll("stranger"), null);
  let answers = 0;
  const all = Array.from({ length: 200 }, () => poll("member").then(() => answers++));
  polls.setLeader("b".repeat(25) + "a");
  await all[0];
  assert.equal(answers, 32);
  await Promise.all(all);
});

Deno.test("a new stream has no polls until its own leader asks for them", async () => {
  await using test = await setUp(3);
  await test.open();
  await test.holds(0);
  test.link.watchesElections = true;
  await test.holds(2);
});

Deno.test("a host that polls too few followers does not delay its search", async () => {
  await using test = await setUp(3);
  const [old, winner, unreachable] = test.managers;
  await unreachable.listener.close();
  await test.holds(1);
  old.isSilent = true;
  winner.requests = 0;
  test.ask().catch(() => {});
  await eventually(() => old.requests === 2);
  test.clock.pass(1_000);
  await eventually(() => winner.requests > 0);
});
