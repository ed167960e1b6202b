import assert from "node:assert/strict";
import type { Bytes, Random } from "../../../base/mod.ts";
import { HandClock } from "../../../base/testing/clock.ts";
import { describeReply, idOf, makeQuery } from "../testing/messages.ts";
import { Forwarder, type HostResolver } from "./forwarder.ts";
import { readQuery } from "./message.ts";

type Question = Parameters<HostResolver["ask"]>[0];

const RANDOM: Random = { bytes: (length) => new Uint8Array(length).fill(7), below: () => 0 };

/** A forwarder whose host resolver leaves all questions to the test. */
function start(servers: readonly string[] = ["192.0.2.53"]) {
  const clock = new HandClock();
  const asked: (Question & { readonly reply: (message: Bytes) => void })[] = [];
  const resolver: HostResolver = {
    servers: () => servers,
    ask: (question) => {
      const { promise, resolve, reject } = Promise.withResolvers<Bytes>();
      question.signal.addEventListener("abort", () => reject(question.signal.reason));
      asked.push({ ...question, reply: resolve });
      return promise;
    },
  };
  const forwarder = new Forwarder(resolver, clock, RANDOM);
  const forward = (client = 1) => {
    const query = readQuery(makeQuery("www.example"));
    assert.ok(query !== null);
    return forwarder.forward(query, "udp", idOf(client)).then(describeReply);
  };
  return { clock, asked, forward };
}

/** The reply to a query, without records. */
function replyTo(query: Bytes): Bytes {
  const reply = query.slice();
  reply.set([0x81, 0x80], 2);
  return reply;
}

Deno.test("a query has a new id upstream, and its own again in the reply", async () => {
  const { asked, forward } = start();
  const answer = forward();
  const [question] = asked;
  assert.ok(question !== undefined);
  assert.deepEqual([...question.query.subarray(0, 2)], [7, 7]);
  question.reply(replyTo(question.query));
  assert.equal(await answer, "NOERROR");
});

Deno.test("only a message with the same id and question is the reply", () => {
  const { asked, forward } = start();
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

Deno.test("at most three servers are asked, each for 1.5 seconds", async () => {
  const { clock, asked, forward } = start(["192.0.2.1", "192.0.2.2", "192.0.2.3", "192.0.2.4"]);
  const answer = forward();
  for (const server of ["192.0.2.1", "192.0.2.2", "192.0.2.3"]) {
    assert.equal(asked.at(-1)?.server, server);
    clock.pass(1_499);
    await new Promise((resolve) => setTimeout(resolve, 0));
    assert.equal(asked.at(-1)?.server, server);
    clock.pass(1);
    await new Promise((resolve) => setTimeout(resolve, 0));
  }
  assert.equal(await answer, "SERVFAIL");
  assert.equal(asked.length, 3);
});

Deno.test("a workload has at most 32 queries under way, all together 256", async () => {
  const { asked, forward } = start();
  const first = Array.from({ length: 32 }, () => forward(1));
  assert.equal(await forward(1), "SERVFAIL");
  const others = Array.from({ length: 224 }, (_, number) => forward(2 + number % 7));
  assert.equal(asked.length, 256);
  assert.equal(await forward(99), "SERVFAIL");
  for (const { reply, query } of asked) reply(replyTo(query));
  const answers = await Promise.all([...first, ...others]);
  assert.ok(answers.every((answer) => answer === "NOERROR"));
  void forward(1);
  assert.equal(asked.length, 257);
});
