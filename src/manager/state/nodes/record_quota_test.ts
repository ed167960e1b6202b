import assert from "node:assert/strict";
import { StateConversation } from "../testing/conversation.ts";
import { decodeSnapshot, encodeSnapshot } from "../mod.ts";
import { AnsweredRequests, KEYED_TTL_MS } from "../requests.ts";

const principal = "worker:one";

/** How many rejections with this message a worker can collect before it is refused. */
function capacity(level, message, requests = new AnsweredRequests(), timeMs = 0) {
  const outcome = { ok: false, rejection: { code: "not-found", message } };
  for (let count = 0;; count++) {
    const requestId = `${count}`.padStart(128);
    const request = { principal, requestId, bodyHash: "hash", from: null, at: timeMs };
    if (requests.judge(request, timeMs, level).kind !== "new") return count;
    requests.keep(request, timeMs, outcome);
  }
}

function cluster(level) {
  const talk = new StateConversation();
  for (const line of ["init host1 level=12", "token token", "join host2 level=12"]) talk.say(line);
  talk.say(`describe host1 level=${level}`);
  assert.equal(talk.state.level, 12);
  return talk;
}

Deno.test("from level 13, a worker's quota does not depend on the wording of rejections", () => {
  for (const message of ["", "No such network", '"é"\n'.repeat(200)]) {
    assert.equal(capacity(13, message), 7505);
  }
});

Deno.test("below level 13, a worker is refused at the same request as in 0.6.0", () => {
  assert.deepEqual([200, 1000].map((length) => capacity(12, "x".repeat(length))), [8351, 3128]);
});

Deno.test("expired records free exactly what they were charged", () => {
  for (const level of [12, 13]) {
    const [requests, message, laterMs] = [
      new AnsweredRequests(),
      "x".repeat(1000),
      KEYED_TTL_MS + 1,
    ];
    capacity(level, message, requests);
    assert.equal(
      capacity(level, message, drained(requests, laterMs), laterMs),
      capacity(level, message, undefined, laterMs),
    );
  }
});

function drained(requests, timeMs) {
  while (requests.keyed.size > 0) requests.drop(timeMs);
  return requests;
}

Deno.test("the raise applies to earlier records, both live and after a snapshot", () => {
  const talk = cluster(13);
  const command = talk.command("remove", ["nobody"]);
  const send = () =>
    talk.apply(command, { principal, bodyHash: "h".repeat(128) }).outcome.rejection.code;
  // These messages are shorter than the nominal length, so they fill the quota only after the raise.
  for (let count = 0; count < 8000; count++) assert.equal(send(), "not-found");
  for (const state of [talk.state, decodeSnapshot(encodeSnapshot(talk.state))]) {
    talk.state = state;
    assert.equal(send(), "not-found");
    talk.say("raise 13");
    assert.equal(send(), "too-many-requests");
  }
  talk.state = decodeSnapshot(encodeSnapshot(talk.state));
  assert.equal(send(), "too-many-requests");
});

Deno.test("below level 13, a worker's common rejections have the same size as in 0.6.0", () => {
  const talk = cluster(12);
  talk.say("network shop subnet=10.9.0.0/29");
  talk.say("network bank allow=host1");
  talk.say("endpoint shop/web@host2 name=web ip=10.9.0.2");
  const sizes = {
    "remove nobody": 90,
    "describe host2 hostname=host1": 272,
    "describe host2 vtep=192.0.2.1": 239,
    "describe host2 vtep=2001:db8::2": 208,
    "publish host2 incarnation=other": 148,
    "endpoint nowhere/db@host2": 112,
    "endpoint bank/db@host2": 281,
    "endpoint shop/db@host2 name=web": 159,
    "endpoint shop/db@host2 ip=10.9.0.1": 172,
    "endpoint shop/db@host2 ip=10.9.0.2": 140,
    "pods web on": 93,
  };
  const found = Object.keys(sizes).map((line) => {
    const [verb, ...words] = line.split(" ");
    const { outcome } = talk.apply(talk.command(verb, words), { principal });
    return [line, JSON.stringify(outcome.rejection)?.length];
  });
  assert.deepEqual(Object.fromEntries(found), sizes);
});
