import assert from "node:assert/strict";
import { askAcrossBorder } from "./egress.ts";
import { encodeName, readQuery, responseCodeOf } from "./message.ts";

const QUESTION = [...encodeName(["api", "example"]), 0, 1, 0, 1];
const EDGE = [...encodeName(["edge", "example"])];
const record = (
  owner: number[],
  type: number,
  data: number[],
) => [...owner, 0, type, 0, 1, 0, 9, 0, 0, 0, data.length, ...data];
const replyWith = (...records: number[][]) =>
  Uint8Array.of(
    0,
    1,
    0x81,
    0x80,
    0,
    1,
    0,
    records.length,
    0,
    0,
    0,
    0,
    ...QUESTION,
    ...records.flat(),
  );

function ask(gate: object | undefined, reply: () => Uint8Array) {
  const query = readQuery(Uint8Array.of(0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, ...QUESTION));
  const client = { id: "web", networks: [{ internal: false, egress: "deny" }] };
  return askAcrossBorder(gate, { query, transport: "udp", client }, () => Promise.resolve(reply()));
}

async function opened(reply: Uint8Array): Promise<string> {
  let text = "not asked";
  const open = (_id, { addresses }) =>
    text = addresses.map((one) => `${one.address} ${one.ttlSeconds}`).join();
  await ask({ admits: () => true, open }, () => reply);
  return text;
}

Deno.test("only the addresses at the end of the question's CNAMEs are opened, for at most an hour", async () => {
  const reply = replyWith(
    record([...encodeName(["other"])], 1, [192, 0, 2, 9]),
    record(EDGE, 1, [192, 0, 2, 1]),
    record([0xc0, 12], 5, EDGE),
  );
  assert.equal(await opened(reply), "192.0.2.1 3600");
  for (let length = 12; length < reply.length; length++) {
    assert.equal(await opened(reply.slice(0, length)), "");
  }
  assert.equal(
    await opened(replyWith(record([0xc0, 12 + QUESTION.length], 1, [192, 0, 2, 1]))),
    "",
  );
});

Deno.test("a query is not passed on while the rules are unknown, and no answer comes before its address is open", async () => {
  for (const gate of [undefined, { admits: () => null }]) {
    assert.equal(responseCodeOf(await ask(gate, assert.fail)), 2);
  }
  const failing = { admits: () => true, open: () => Promise.reject(new Error("refused")) };
  assert.equal(responseCodeOf(await ask(failing, replyWith)), 2);
});

Deno.test("an answer leads to the targets of its own records of CNAME, MX and SRV", async () => {
  const [own, other] = [[0xc0, 12], [...encodeName(["other", "example"])]];
  const reply = replyWith(
    record(own, 5, EDGE),
    record(EDGE, 15, [0, 1, ...encodeName(["MX", "example"])]),
    record(EDGE, 33, [0, 1, 0, 1, 0, 80, ...encodeName(["srv", "example"])]),
    record(EDGE, 15, [0, 1, ...encodeName(["dot.in", "example"])]),
    record(other, 5, [...encodeName(["stray", "example"])]),
  );
  let targets;
  await ask({ admits: () => true, open: (_, answer) => targets = answer.targets }, () => reply);
  assert.deepEqual(targets.map(({ name }) => name), ["edge.example", "mx.example", "srv.example"]);
});
