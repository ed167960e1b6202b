import assert from "node:assert/strict";
import fc from "fast-check";
import { type Bytes, concatBytes, decodeHex, encodeHex } from "../../../base/mod.ts";
import { describeReply, makeQuery } from "../testing/messages.ts";
import { readQuery, refuseMessage, writeAnswer, writeFailure } from "./message.ts";

// dig +nocookie Web.shop @10.64.0.1, as tcpdump -x shows it: EDNS with 1232 bytes, and the flag AD
const DIG = "1234012000010000000000010357656204" + "73686f700000010001" + "00002904d0000000000000";

Deno.test("a query of dig, and the answer to it", () => {
  const query = readQuery(decodeHex(DIG));
  assert.ok(query !== null);
  const { name, type, recordClass, payloadBytes } = query;
  assert.deepEqual([name, type, recordClass, payloadBytes], ["web.shop", 1, 1, 1232]);
  const answer = writeAnswer(query, "udp", 0, [{ type: 1, data: Uint8Array.of(10, 64, 0, 2) }]);
  assert.equal(
    encodeHex(answer),
    // The question keeps its letters: resolvers compare them.
    "123485800001000100000001" + "035765620473686f700000010001" +
      "c00c0001000100000000" + "00040a400002" + "00002904d0000000000000",
  );
});

Deno.test("a failure has an OPT record if the query has one, with the upper bits of its code", () => {
  const query = readQuery(decodeHex(DIG.replace("04d00000", "04d00001")));
  assert.ok(query !== null);
  assert.equal(query.ednsVersion, 1);
  const question = "0001000000000001" + "035765620473686f700000010001";
  assert.equal(encodeHex(writeFailure(query, 5)), `12348185${question}00002904d0000000000000`);
  assert.equal(encodeHex(writeFailure(query, 16)), `12348180${question}00002904d0010000000000`);
});

Deno.test("a request with a different opcode is not implemented, and a reply gets nothing", () => {
  const refusal = refuseMessage(decodeHex(DIG.replace("12340120", "12342800")));
  assert.equal(refusal && encodeHex(refusal), "1234a8840000000000000000");
  assert.equal(refuseMessage(decodeHex(DIG.replace("12340120", "1234a800"))), null);
  assert.equal(refuseMessage(decodeHex(DIG.slice(0, 22))), null);
});

Deno.test("a query without a question is a format error", () => {
  const refusal = refuseMessage(decodeHex("123401200000000000000000"));
  assert.equal(encodeHex(refusal), "123481810000000000000000");
});

Deno.test("a reply has the bits CD and DO of its query", () => {
  // dig +nocookie +cd +dnssec
  const asked = DIG.replace("12340120", "12340130").replace("04d0000000000000", "04d0000080000000");
  const reply = encodeHex(writeAnswer(readQuery(decodeHex(asked)), "udp", 0, []));
  assert.match(reply, /^12348590.*00002904d0000080000000$/);
});

/** A query with this question and these numbers of records. */
function damaged(question: readonly number[], counts = [0, 1, 0, 0, 0, 0, 0, 0]): Bytes {
  return Uint8Array.of(0x12, 0x34, 1, 0, ...counts, ...question);
}

const A_IN = [0, 1, 0, 1];
const NOT_QUERIES: Readonly<Record<string, Bytes>> = {
  "nothing": new Uint8Array(),
  "less than a header": new Uint8Array(11),
  "a reply": decodeHex(DIG.replace("12340120", "12348120")),
  "a status request": decodeHex(DIG.replace("12340120", "12341120")),
  "no question": damaged([], [0, 0, 0, 0, 0, 0, 0, 0]),
  "two questions": damaged([1, 97, 0, ...A_IN, 1, 98, 0, ...A_IN], [0, 2, 0, 0, 0, 0, 0, 0]),
  "65,535 questions": concatBytes(
    damaged([], [255, 255, 0, 0, 0, 0, 0, 0]),
    new Uint8Array(65_000),
  ),
  "a question with an answer": damaged([1, 97, 0, ...A_IN], [0, 1, 0, 1, 0, 0, 0, 0]),
  "a name that refers to itself": damaged([0xc0, 12, ...A_IN]),
  "a name that refers to its beginning": damaged([1, 97, 0xc0, 12, ...A_IN]),
  "a label longer than 63 bytes": damaged([64, ...new Array(64).fill(97), 0, ...A_IN]),
  "a name longer than 255 bytes": damaged([
    ...new Array(128).fill([1, 97]).flat(),
    0,
    ...A_IN,
  ]),
  "a name without an end": damaged([1, 97]),
  "a label that is cut off": damaged([5, 97]),
  "a question without a class": damaged([1, 97, 0, 0, 1]),
};

for (const [name, message] of Object.entries(NOT_QUERIES)) {
  Deno.test(`no query: ${name}`, () => assert.equal(readQuery(message), null));
}

Deno.test("a label that contains a dot is not two labels", () => {
  const query = readQuery(damaged([8, ...new TextEncoder().encode("web.shop"), 0, ...A_IN]));
  assert.equal(query?.name, "web\\046shop");
});

Deno.test("the longest name is read", () => {
  const query = readQuery(damaged([...new Array(127).fill([1, 97]).flat(), 0, ...A_IN]));
  assert.equal(query?.name.split(".").length, 127);
});

Deno.test("random bytes, and queries with some bytes changed, are read or refused", () => {
  const random = fc.uint8Array({ maxLength: 600 });
  const changes = fc.array(fc.tuple(fc.nat(DIG.length / 2 - 1), fc.nat(255)), { maxLength: 4 });
  const changed = changes.map((places) => {
    const message = decodeHex(DIG);
    for (const [at, byte] of places) message[at] = byte;
    return message;
  });
  fc.assert(
    fc.property(fc.oneof(random, changed), (message) => {
      const query = readQuery(new Uint8Array(message));
      if (query === null) return;
      assert.ok(query.questionEnd <= message.length);
      const answer = writeAnswer(query, "udp", 0, []);
      assert.ok(readQuery(answer) === null, "an answer is no query");
    }),
    { numRuns: 5_000 },
  );
});

Deno.test("a datagram has as many records as the client accepts, and says that there are more", () => {
  const records = Array.from({ length: 100 }, (_, last) => ({
    type: 1,
    data: Uint8Array.of(10, 64, 0, last),
  }));
  const sizes = (payloadBytes: number | null, transport: "udp" | "tcp") => {
    const query = readQuery(makeQuery("web", "A", payloadBytes));
    assert.ok(query !== null);
    const answer = writeAnswer(query, transport, 0, records);
    const [, truncated, ...rest] = describeReply(answer).split(" ");
    return [answer.length, truncated === "truncated", rest.filter((word) => word === "A").length];
  };
  // 12 bytes header, 9 question, 16 for each record, 11 for EDNS
  assert.deepEqual(sizes(null, "udp"), [501, true, 30]);
  assert.deepEqual(sizes(100, "udp"), [512, true, 30]);
  assert.deepEqual(sizes(4096, "udp"), [1232, true, 75]);
  assert.deepEqual(sizes(null, "tcp").slice(0, 2), [1621, false]);
});
