import assert from "node:assert/strict";
import { crank, eventually, HandClock } from "../../base/testing/clock.ts";
import { spkiHashOf } from "../../lib/ca/mod.ts";
import { Dialer } from "../../lib/tls/mod.ts";
import { listen, TestCluster } from "../../lib/tls/testing/cluster.ts";
import { keepingLogger, testRandom } from "../../manager/cluster/testing/plane.ts";
import type { ManagerRecord } from "../../model/mod.ts";
import { ManagerKeys, NodeError } from "../../protocol/trust/mod.ts";
import { LeaderLink } from "./leader_link.ts";
import { LeaderRequests } from "./leader_requests.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

type Answer = () => Response | Promise<Response>;

/** Managers that answer as the test says, and a node that looks for the leader among them. */
async function setUp(count: number) {
  const cluster = await TestCluster.create();
  const { identity } = await cluster.card("worker");
  const answers: Answer[] = [];
  const asked: number[] = [];
  /** The leader that each manager names when a node verifies a claim. */
  const leads = Array.from({ length: count }, (): number | null => 0);
  const cards = await Promise.all(leads.map(() => cluster.card("manager")));
  const listeners = await Promise.all(
    cards.map(async (card, index) => {
      answers.push(() => new Response(`${index}`));
      return await listen(cluster, card.identity, {
        handle: (request) => {
          if (new URL(request.url).pathname === "/readyz") return readiness(index);
          if (new URL(request.url).pathname === "/v1/ca") return Response.json({});
          asked.push(index);
          return answers[index]?.() ?? new Response(null, { status: 500 });
        },
      });
    }),
  );
  const managers = cards.map(({ id, certificate }, index) => ({
    id,
    address: listeners[index]?.address ?? "",
    keys: [spkiHashOf(certificate)],
  }));
  let record: readonly ManagerRecord[] = managers;
  const removed = new Set<number>();
  const refusing = new Set<number>();
  const readiness = (index: number): Response => {
    if (refusing.has(index)) return new Response(null, { status: 403 });
    const leader = leads[index] ?? null;
    const known = managers.filter((_, other) => other === index || !removed.has(other));
    const keys = { "agent-manager-keys": known.flatMap(({ keys }) => keys).join(",") };
    if (leader === null) return new Response(null, { status: 503, headers: keys });
    const headers = { ...keys, "agent-leader": listeners[leader]?.address ?? "" };
    return leader === index
      ? new Response(null, { headers: keys })
      : new Response(null, { status: 421, headers });
  };
  const clock = new HandClock();
  const keys = new ManagerKeys(() => record, clock);
  const dialer = new Dialer({
    identity,
    trust: cluster.trust,
    clock,
    screen: keys.screen.bind(keys),
  });
  const link = new LeaderLink({
    dialer,
    managers,
    keys,
    clock,
    random: { ...testRandom, below: (limit) => limit === count ? 0 : testRandom.below(limit) },
    logger: keepingLogger(),
  });
  return {
    link,
    clock,
    asked,
    /** Makes all managers name this leader; null: none. */
    elect: (leader: number | null) => leads.fill(leader),
    leads,
    managers,
    /** Managers whose removal the others know of. */
    removed,
    setRecord: (managers: readonly ManagerRecord[]) => link.setManagers(record = managers),
    /** Replaces a manager's certificate by one with its id and a different key. */
    forge: async (index: number) => {
      const forged = await cluster.card("manager", { id: cards[index]?.id ?? "" });
      listeners[index]?.setIdentity(forged.identity);
    },
    /** Managers that refuse this node. */
    refusing,
    addresses: listeners.map(({ address }) => address),
    answer: (index: number, answer: Answer) => answers[index] = answer,
    stop: (index: number) => listeners[index]?.close(),
    /** Adds a manager that names this leader. */
    another: async (leader: () => string) => {
      const { id, identity, certificate } = await cluster.card("manager");
      const listener = await listen(cluster, identity, {
        handle: () => new Response(null, { status: 421, headers: { "agent-leader": leader() } }),
      });
      listeners.push(listener);
      return { id, address: listener.address, keys: [spkiHashOf(certificate)] };
    },
    ask: (deadlineMs = 10_000, signal = new AbortController().signal) =>
      link.request({ method: "GET", path: "/", deadlineMs, signal }),
    async [Symbol.asyncDispose]() {
      link.close();
      dialer.closeAll();
      for (const listener of listeners) await listener.close();
    },
  };
}

function elsewhere(leader?: string): Answer {
  return () =>
    new Response("another leads", {
      status: 421,
      ...(leader === undefined ? {} : { headers: { "agent-leader": leader } }),
    });
}

/** Advances the clock until the promise settles, and returns its result. */
async function during<T>(clock: HandClock, promise: Promise<T>): Promise<T> {
  let isSettled = false;
  const settled = promise.finally(() => isSettled = true);
  settled.catch(() => {});
  await crank(clock, () => isSettled);
  return await settled;
}

const unavailable = (error: unknown) => error instanceof NodeError && error.code === "unavailable";

Deno.test(
  "a manager has at least a second to answer, even at the end of the deadline",
  sanitized,
  async () => {
    await using test = await setUp(1);
    test.answer(0, () => new Promise(() => {}));
    await assert.rejects(
      during(test.clock, test.ask(5)),
      /within 1 second\. That manager is busy/,
    );
  },
);

Deno.test(
  "the leader is found after one redirect, and later requests go to it directly",
  sanitized,
  async () => {
    await using test = await setUp(3);
    test.answer(0, elsewhere(test.addresses[2]));
    assert.equal((await test.ask()).text(), "2");
    assert.equal((await test.ask()).text(), "2");
    assert.deepEqual(test.asked, [0, 2, 2]);
    assert.equal(test.link.leaderAddress, test.addresses[2]);
  },
);

for (const status of [421, 503]) {
  Deno.test(
    `a late ${status} does not undo a leader that was found meanwhile`,
    sanitized,
    async () => {
      await using test = await setUp(3);
      test.elect(2);
      const late = Promise.withResolvers<Response>();
      test.answer(0, () => late.promise);
      const first = test.ask();
      await eventually(() => test.asked.length === 1);
      test.link.tryFirst(test.addresses[2] ?? "");
      await test.ask();
      late.resolve(new Response(null, { status }));
      assert.equal((await during(test.clock, first)).text(), "2");
      assert.deepEqual(test.asked, [0, 2, 2]);
    },
  );
}

Deno.test("the leader of an open stream has an address while it is busy", sanitized, async () => {
  await using test = await setUp(3);
  test.answer(0, () => new Response(new ReadableStream()));
  const { stream } = await test.link.openStream({ method: "GET", path: "/", deadlineMs: 10_000 });
  test.answer(0, () => new Response(null, { status: 503 }));
  await assert.rejects(during(test.clock, test.ask(5)), unavailable);
  assert.equal(test.link.leaderAddress, test.addresses[0]);
  stream.close();
  assert.equal(test.link.leaderAddress, null);
});

Deno.test("a manager that is down is skipped", sanitized, async () => {
  await using test = await setUp(3);
  await test.ask();
  await test.stop(0);
  test.answer(1, elsewhere(test.addresses[0]));
  test.elect(2);
  const { status } = await during(test.clock, test.ask());
  assert.equal(status, 200);
  assert.equal(test.asked.at(-1), 2);
});

Deno.test(
  "managers that name each other are asked with pauses, until the deadline",
  sanitized,
  async () => {
    await using test = await setUp(2);
    test.answer(0, elsewhere(test.addresses[1]));
    test.answer(1, elsewhere(test.addresses[0]));
    await assert.rejects(during(test.clock, test.ask(3_000)), unavailable);
    // The pauses are 50, 100, 200, 400, 800 and 1000 ms, with one redirect after each.
    assert(test.asked.length <= 24, `${test.asked.length} requests`);
  },
);

Deno.test("without a leader, a request fails at its deadline", sanitized, async () => {
  await using test = await setUp(2);
  test.answer(0, elsewhere());
  test.answer(1, elsewhere());
  await assert.rejects(during(test.clock, test.ask(2_000)), (error) => {
    assert(unavailable(error));
    return true;
  });
  assert.deepEqual([...new Set(test.asked)].sort(), [0, 1]);
});

Deno.test("a manager that never answers does not use up the deadline", sanitized, async () => {
  await using test = await setUp(2);
  const { promise, resolve } = Promise.withResolvers<Response>();
  test.answer(0, () => promise);
  test.elect(1);
  const answer = test.ask();
  await eventually(() => test.asked.length === 1);
  assert.equal((await during(test.clock, answer)).text(), "1");
  resolve(new Response());
});

Deno.test("during an election, the managers are asked until one leads", sanitized, async () => {
  await using test = await setUp(2);
  const electing = () => new Response("", { status: 503 });
  test.answer(0, electing);
  test.answer(1, electing);
  const answer = test.ask();
  await crank(test.clock, () => test.asked.length >= 4);
  test.answer(1, () => new Response("1"));
  test.elect(1);
  assert.equal((await during(test.clock, answer)).text(), "1");
});

Deno.test("an answer with any other status counts as the leader's", sanitized, async () => {
  await using test = await setUp(1);
  for (const status of [200, 403, 409, 500]) {
    test.answer(0, () => new Response("it", { status }));
    assert.equal((await test.ask()).status, status);
  }
});

Deno.test("an aborted request ends at once, even in a pause", sanitized, async () => {
  await using test = await setUp(1);
  test.answer(0, elsewhere());
  const client = new AbortController();
  const answer = test.ask(10_000, client.signal);
  const gaveUp = assert.rejects(answer, { name: "AbortError" });
  await eventually(() => test.asked.length === 1);
  client.abort();
  await gaveUp;

  const last = test.ask();
  const stopped = assert.rejects(last, unavailable);
  await eventually(() => test.asked.length === 2);
  test.link.close();
  await stopped;
  assert.equal(test.asked.length, 2);
});

Deno.test(
  "a manager of a different incarnation is asked only for streams, and only if no other manager is known",
  sanitized,
  async () => {
    await using test = await setUp(2);
    const open = async () => {
      const request = { method: "GET", path: "/", deadlineMs: 10_000 } as const;
      const { stream, address } = await test.link.openStream(request);
      stream.close();
      return test.addresses.indexOf(address);
    };
    assert.equal((await test.ask()).text(), "0");
    test.link.avoid(test.addresses[0] ?? "");
    assert.equal((await test.ask()).text(), "1");
    test.answer(1, elsewhere(test.addresses[0]));
    const asked = test.asked.length;
    await assert.rejects(during(test.clock, test.ask()), unavailable);
    assert(!test.asked.slice(asked).includes(0), "not even when a different manager names it");
    test.link.avoid(test.addresses[1] ?? "");
    await assert.rejects(test.ask(), /belongs to an earlier incarnation/);
    assert.equal(await open(), 0);
    test.link.setManagers(test.addresses.map((address, index) => ({ id: `${index}`, address })));
    assert.equal((await test.ask()).text(), "0");
  },
);

Deno.test(
  "a claim to lead is not accepted if other managers are known and none confirms it",
  sanitized,
  async () => {
    await using test = await setUp(3);
    // Manager 0 was removed while this node was off; 1 and 2 know the leader.
    test.leads.splice(0, 3, 0, 2, 2);
    assert.equal((await during(test.clock, test.ask())).text(), "2");
    assert(test.link.isConfirmed);
    assert.deepEqual(test.asked, [0, 2]);
    // Manager 0 is not accepted while there is no leader, either.
    test.link.forgetLeader();
    test.elect(null);
    test.answer(1, elsewhere());
    test.answer(2, elsewhere());
    await assert.rejects(
      during(test.clock, test.ask(2_000)),
      /no other manager confirms it. If it is the leader, run: agent follow 127/,
    );
  },
);

Deno.test(
  "a leader is accepted while all other managers are silent, until one names a different leader",
  sanitized,
  async () => {
    await using test = await setUp(3);
    await test.stop(1);
    await test.stop(2);
    const request = { method: "GET", path: "/", deadlineMs: 10_000 } as const;
    test.answer(0, () => new Response(new ReadableStream()));
    const { stream } = await test.link.openStream(request);
    test.answer(0, () => new Response("0"));
    assert(!test.link.isConfirmed);
    // A manager that this node did not know names a different leader.
    const other = await test.another(() => test.addresses[2] ?? "");
    test.setRecord([...test.managers.slice(0, 1), other]);
    test.clock.pass(10_000);
    await test.ask();
    let isOpen = true;
    void (async () => {
      for await (const _ of stream.chunks);
    })().catch(() => {}).finally(() => isOpen = false);
    await eventually(() => !isOpen);
    assert.equal(test.link.leaderAddress, null);
  },
);

Deno.test(
  "a node counts as removed only when a second manager confirms it, and none knows the node",
  sanitized,
  async () => {
    await using test = await setUp(3);
    const refusal = () => new Response("", { status: 403 });
    for (const index of [0, 1, 2]) test.answer(index, refusal);
    // Manager 0 was removed. While there is no leader, it tries to make this node take its networks down.
    test.elect(null);
    await assert.rejects(during(test.clock, test.ask(1_000)), unavailable);
    test.refusing.add(1);
    await assert.rejects(during(test.clock, test.ask(1_000)), unavailable);
    test.refusing.add(2).add(0);
    assert.equal((await during(test.clock, test.ask())).status, 403);
    // A refusal does not count either if the others are silent only for a moment.
    test.link.forgetLeader();
    await test.stop(1);
    await test.stop(2);
    await assert.rejects(during(test.clock, test.ask(1_000)), unavailable);
    assert.equal((await during(test.clock, test.ask(20_000))).status, 403);
  },
);

Deno.test(
  "an unknown manager is asked when no known manager leads to a leader",
  sanitized,
  async () => {
    await using test = await setUp(3);
    const [, one = "", two = ""] = test.addresses;
    // This node knows only manager 0, which is gone; 1 and 2 have replaced it.
    test.setRecord(test.managers.slice(0, 1));
    await test.stop(0);
    test.elect(1);
    test.answer(2, elsewhere(one));
    test.link.consider(two);
    test.link.consider(one);
    assert.match((await during(test.clock, test.ask())).text(), /1/);
    assert(test.link.isConfirmed);
  },
);

Deno.test(
  "managers that still name a leader from before a recovery delay the new leader only for a while",
  sanitized,
  async () => {
    await using test = await setUp(3);
    // Manager 1 led before the recovery, and learns that it no longer does; 2 still follows it.
    test.leads.splice(0, 3, 0, null, 1);
    for (const index of [1, 2]) test.answer(index, () => new Response("", { status: 503 }));
    assert.equal((await during(test.clock, test.ask(20_000))).text(), "0");
    assert(!test.link.isConfirmed);
  },
);

Deno.test(
  "a server with a manager's id and a different key gets no request",
  sanitized,
  async () => {
    await using test = await setUp(1);
    await test.forge(0);
    await assert.rejects(test.ask(1), /does not belong to a manager known/);
    assert.deepEqual(test.asked, []);
  },
);

Deno.test(
  "a removed manager gains nothing by witnesses that it has forged",
  sanitized,
  async () => {
    await using test = await setUp(3);
    test.removed.add(0);
    const forged = await test.another(() => test.addresses[0] ?? "");
    // The others have no leader, however long it takes.
    test.leads.splice(0, 3, 0, null, null);
    for (let tries = 0; tries < 3; tries++) {
      test.link.setManagers(test.managers);
      test.link.consider(forged.address);
      await assert.rejects(test.ask(1), /no other manager confirms it/);
      test.clock.pass(60_000);
    }
  },
);

Deno.test("a removed manager cannot hold a node by redirects to itself", sanitized, async () => {
  await using test = await setUp(3);
  test.answer(0, elsewhere(test.addresses[0]));
  test.elect(1);
  assert.equal((await during(test.clock, test.ask())).text(), "1");
});

Deno.test(
  "a request waits at a silent leader only until a different one leads",
  sanitized,
  async () => {
    await using test = await setUp(3);
    test.answer(0, () => new Response(new ReadableStream()));
    const request = { method: "GET", path: "/", deadlineMs: 10_000, longestPauseMs: 200 };
    const { stream } = await test.link.openStream(request);
    const answer = test.link.request(request);
    await eventually(() => test.asked.length === 2);
    const sentMs = test.clock.monotonicMs();
    await crank(test.clock, () => test.clock.monotonicMs() > sentMs + 500);
    assert.deepEqual(test.asked, [0, 0], "a busy leader gets the request once");
    test.elect(2);
    // The clock stops before the try at the silent leader would time out.
    await eventually(() => {
      if (test.clock.monotonicMs() < sentMs + 2_000) test.clock.pass(10);
      return test.link.leaderAddress === test.addresses[2];
    });
    assert.equal((await during(test.clock, answer)).text(), "2");
    assert.deepEqual(await Array.fromAsync(stream.chunks), [], "its stream has ended");
  },
);

Deno.test(
  "a refusal counts at once if the other managers name its sender as the leader",
  sanitized,
  async () => {
    await using test = await setUp(5);
    test.answer(0, () => new Response("", { status: 403 }));
    assert.equal((await test.ask(1)).status, 403);
  },
);

Deno.test(
  "two demoted managers without a leader do not keep each other from new certificates",
  sanitized,
  async () => {
    await using test = await setUp(2);
    test.answer(0, () => new Response("", { status: 403, headers: { "retry-after": "1" } }));
    test.leads.splice(0, 2, 0, null);
    const open = () => test.link.openStream({ method: "GET", path: "/", deadlineMs: 1 });
    await assert.rejects(open(), unavailable);
    test.clock.pass(10_000);
    const { stream } = await open();
    stream.close();
    assert.equal(stream.status, 403);
    await assert.rejects(test.ask(1), /says that this host is not a member/);
  },
);

Deno.test(
  "a request waits for a busy leader as long as it can, and is sent once",
  sanitized,
  async () => {
    await using test = await setUp(1);
    await test.ask();
    const done = Promise.withResolvers<void>();
    test.answer(0, () => done.promise.then(() => new Response()));
    const first = test.link.request({ method: "GET", path: "/", deadlineMs: 1, tryMs: 60_000 });
    const second = test.ask();
    await eventually(() => test.asked.length === 3);
    test.clock.pass(5_000);
    done.resolve();
    await during(test.clock, Promise.all([first, second]));
    assert.equal(test.asked.length, 3);
  },
);

Deno.test(
  "a host that wins the election answers its waiting requests itself",
  sanitized,
  async () => {
    await using test = await setUp(1);
    test.answer(0, () => new Response(null, { status: 503 }));
    const leads = () => test.asked.length > 0;
    const requests = new LeaderRequests(test.link, test.clock, testRandom, {
      certify: () => assert.fail(),
      leads,
      fetch: () => Promise.resolve(leads() ? new Response("own") : null),
    });
    const answer = await during(test.clock, requests.forward(new Request("http://agent/")));
    assert.deepEqual([await answer.text(), test.asked], ["own", [0]]);
  },
);

for (const hasStream of [true, false]) {
  Deno.test(
    hasStream
      ? "a request outlasts a leader that takes half a minute, as long as its stream is open"
      : "without a stream, a request to such a leader fails",
    sanitized,
    async () => {
      await using test = await setUp(1);
      test.answer(
        0,
        () => new Response(new ReadableStream({ start: (body) => body.enqueue(Uint8Array.of(0)) })),
      );
      const { stream } = await test.link.openStream({
        method: "GET",
        path: "/",
        deadlineMs: 1_000,
      });
      if (!hasStream) stream.close();
      const slow = Promise.withResolvers<void>();
      test.answer(0, () => slow.promise.then(() => new Response("late")));
      test.clock.schedule(30_000, slow.resolve);
      const requests = new LeaderRequests(test.link, test.clock, testRandom, null);
      const outcome = requests.forward(new Request("http://agent/"))
        .then((answer) => answer.text(), (error) => error.code);
      assert.equal(await during(test.clock, outcome), hasStream ? "late" : "unavailable");
      assert(test.asked.length <= 1 + 4, `each try gets more time: ${test.asked.length}`);
      slow.resolve();
      stream.close();
    },
  );
}
