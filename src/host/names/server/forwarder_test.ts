import assert from "node:assert/strict";
import type { Bytes, Random } from "../../../base/mod.ts";
import { HandClock } from "../../../base/testing/clock.ts";
import { describeReply, makeQuery } from "../testing/messages.ts";
import { NOERROR, NOTIMP, NXDOMAIN, REFUSED, SERVFAIL } from "./constants.ts";
import { Forwarder } from "./forwarder.ts";
import { readQuery } from "./message.ts";
import { type Resolver, Upstream } from "./upstream.ts";

type Question = Parameters<Resolver["ask"]>[0];

const RANDOM: Random = { bytes: (length) => new Uint8Array(length).fill(7), below: () => 0 };
const FOUND = "NOERROR A 203.0.113.5";

const settled = () => new Promise((resolve) => setTimeout(resolve, 0));

/** A forwarder whose host resolver leaves all questions to the test. */
function start(...servers: readonly string[]) {
  const clock = new HandClock();
  const asked: (Question & { reply(code?: number): void; fail(): void })[] = [];
  const resolver: Resolver = {
    servers: () => servers,
    ask: (question) => {
      const { promise, resolve, reject } = Promise.withResolvers<Bytes>();
      question.signal.addEventListener("abort", () => reject(question.signal.reason));
      const reply = (code = NOERROR) => resolve(replyTo(question.query, code));
      asked.push({ ...question, reply, fail: () => reject(new Error("unreachable")) });
      return promise;
    },
  };
  const upstream = new Upstream(resolver, clock, RANDOM);
  const forwarder = new Forwarder(clock);
  let count = 0;
  const forward = (client = "web", name = `www${count++}.example`) => {
    const query = readQuery(makeQuery(name));
    assert.ok(query !== null);
    return forwarder.forward(upstream, query, "udp", client).then(describeReply);
  };
  const pass = (ms: number) => settled().then(() => clock.pass(ms)).then(settled);
  return {
    clock,
    asked,
    forward,
    pass,
    servers: () => asked.map(({ server }) => server).join(" "),
  };
}

/** The reply to a query. `NOERROR` has an address. */
function replyTo(query: Bytes, code = NOERROR): Bytes {
  const record = code === NOERROR ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 203, 0, 113, 5] : [];
  const reply = Uint8Array.of(...query, ...record);
  reply.set([0x81, 0x80 | code, 0, 1, 0, record.length > 0 ? 1 : 0], 2);
  return reply;
}

const stateOf = (answer: Promise<string>) => Promise.race([answer, settled().then(() => "waits")]);

Deno.test("a query has a new id upstream, and its own again in the reply", async () => {
  const { clock, asked, forward } = start("a", "b");
  const answer = forward();
  assert.deepEqual([...asked[0]?.query.subarray(0, 2) ?? []], [7, 7]);
  asked[0]?.reply();
  assert.equal(await answer, FOUND);
  assert.deepEqual([asked.length, clock.timers], [1, 0]);
});

Deno.test("only a message with the same id and question is the reply", () => {
  const { asked, forward } = start("a");
  void forward();
  const [question] = asked;
  assert.ok(question !== undefined);
  const { query, isReply } = question;
  const changed = (at: number) => {
    const reply = replyTo(query);
    reply[at] = (reply[at] ?? 0) ^ 0x80;
    return isReply(reply);
  };
  assert.ok(isReply(replyTo(query)));
  // The id, the flag of replies, a letter of the name, the type; too short.
  assert.deepEqual([0, 2, 14, query.length - 3].map(changed), [false, false, false, false]);
  assert.equal(isReply(replyTo(query).subarray(0, 12)), false);
});

Deno.test("three servers are asked a second apart, and all are listened to for ten seconds", async () => {
  const { clock, asked, forward, pass, servers } = start("a", "b", "c", "d");
  const answer = forward();
  await pass(999);
  assert.equal(servers(), "a");
  await pass(1);
  assert.equal(servers(), "a b");
  await pass(8_999);
  assert.equal(servers(), "a b c");
  assert.ok(asked.every(({ signal }) => !signal.aborted));
  await pass(1);
  assert.equal(await answer, "SERVFAIL");
  assert.ok(asked.every(({ signal }) => signal.aborted));
  assert.equal(clock.timers, 0);
});

Deno.test("an answer that takes nine seconds arrives", async () => {
  const { asked, forward, pass } = start("a");
  const answer = forward();
  await pass(9_000);
  asked[0]?.reply();
  assert.equal(await answer, FOUND);
});

for (const code of [SERVFAIL, REFUSED, NOTIMP, null]) {
  Deno.test(`the next server is asked at once after the failure ${code}`, async () => {
    const { asked, forward } = start("a", "b");
    const answer = forward();
    if (code === null) asked[0]?.fail();
    else asked[0]?.reply(code);
    await settled();
    asked[1]?.reply();
    assert.equal(await stateOf(answer), FOUND);
  });
}

Deno.test("a denial of the first server is final, and so is a failure of the last", async () => {
  const { asked, forward, servers } = start("a", "b");
  const denied = forward();
  asked[0]?.reply(NXDOMAIN);
  assert.equal(await stateOf(denied), "NXDOMAIN");
  const refused = forward();
  asked[1]?.reply(REFUSED);
  await settled();
  asked[2]?.fail();
  assert.equal(await stateOf(refused), "REFUSED");
  assert.equal(servers(), "a a b");
});

Deno.test("a slow first server wins over a denial of the second", async () => {
  const { asked, forward, pass } = start("a", "b");
  const answer = forward();
  await pass(1_000);
  asked[1]?.reply(NXDOMAIN);
  await pass(2_000);
  asked[0]?.reply();
  assert.equal(await answer, FOUND);
});

Deno.test("a dead first server costs time once, and comes first again when it replies", async () => {
  const { asked, forward, pass, servers } = start("a", "b");
  const first = forward();
  await pass(1_000);
  asked[1]?.reply();
  assert.equal(await stateOf(first), FOUND);
  await pass(3_000);
  const second = forward();
  assert.equal(servers(), "a b a b");
  asked[3]?.reply(NXDOMAIN);
  assert.equal(await stateOf(second), "NXDOMAIN");
  asked[2]?.reply();
  await settled();
  void forward();
  assert.equal(servers(), "a b a b a");
});

Deno.test("a burst waits for its turn, and leaves room for other workloads", async () => {
  const { asked, forward } = start("a");
  const burst = Array.from({ length: 512 + 4096 }, () => forward("crawler"));
  assert.equal(await forward("crawler"), "SERVFAIL");
  assert.equal(asked.length, 512);
  const others = Array.from({ length: 600 }, (_, number) => forward(`web${number % 7}`));
  assert.equal(asked.length, 1024);
  for (let done = 0; done < asked.length; await settled()) {
    for (const { reply } of asked.slice(done, done = asked.length)) reply();
  }
  assert.deepEqual([...new Set(await Promise.all([...burst, ...others]))], [FOUND]);
});

Deno.test("a query whose client has given up is not sent", async () => {
  const { asked, forward, pass } = start("a");
  const answers = Array.from({ length: 600 }, () => forward());
  await pass(10_000);
  assert.deepEqual([...new Set(await Promise.all(answers))], ["SERVFAIL"]);
  assert.equal(asked.length, 512);
});

Deno.test("copies of a query are sent once, but a later repetition is sent again", async () => {
  const { asked, forward, pass } = start("a");
  const copies = [1, 2, 3].map(() => forward("web", "www.example"));
  await pass(2_500);
  void forward("web", "www.example");
  assert.equal(asked.length, 2);
  asked[0]?.reply();
  assert.deepEqual(await Promise.all(copies), [FOUND, FOUND, FOUND]);
});

Deno.test("a flood of copies is refused when the workload's queue is full", async () => {
  const { forward, pass } = start("a");
  let refused = 0;
  for (let copy = 0; copy < 8 * (512 + 4096) + 100; copy++) {
    void forward("web", "www.example").then(() => refused++);
  }
  await settled();
  assert.equal(refused, 100);
  await pass(10_000);
});

for (const pending of [1200, 2 * (512 + 4096)]) {
  Deno.test(`a quiet workload never waits for ${pending} unanswered queries of its neighbours`, async () => {
    const { asked, forward, pass } = start("a");
    for (let number = 0; number < pending; number++) void forward(`crawler${number % 2}`);
    const before = asked.length;
    const answers = Array.from({ length: 8 }, () => forward("shop"));
    assert.equal(asked.length, before + 8);
    for (const { reply } of asked.slice(before)) reply();
    assert.deepEqual(await Promise.all(answers), Array(8).fill(FOUND));
    await pass(10_000);
  });
}

Deno.test("beside a full host, a workload's burst proceeds eight at a time", async () => {
  const { asked, forward, pass } = start("a");
  const crawl = (count: number) => {
    for (let number = 0; number < count; number++) void forward(`crawler${number % 3}`);
  };
  crawl(1016);
  const burst = Array.from({ length: 8 }, () => forward("shop"));
  crawl(100);
  burst.push(
    ...Array.from({ length: 24 }, (_, number) => forward("shop", `shop${number}.example`)),
  );
  const later = () => asked.filter(({ query }) => new TextDecoder().decode(query).includes("shop"));
  for (const { reply } of asked.slice(1016)) reply();
  for (const count of [8, 16, 24]) {
    await settled();
    assert.equal(later().length, count);
    for (const { reply } of later()) reply();
  }
  assert.deepEqual(await Promise.all(burst), Array(32).fill(FOUND));
  assert.ok(asked.length <= 1024 + 32, "the neighbours stay within the host's limit");
  await pass(10_000);
});
