import assert from "node:assert/strict";
import { RecordIndex } from "../../../protocol/mod.ts";
import { TYPES } from "../testing/messages.ts";
import { answerQuestion } from "./answer.ts";

const RECORDS = [{ type: TYPES.A }, { type: TYPES.AAAA }];
const SHOP = {
  name: "shop",
  records: RecordIndex.of({ name: "shop" }),
  has: () => true,
  hasInSpoke: () => false,
  balancerOf: () => undefined,
  addressesOf: () => RECORDS,
};

function typesOf(name, type) {
  const question = { name, type: TYPES[type], recordClass: 1 };
  return answerQuestion(question, [SHOP], { below: () => 0 }).records.map(({ type }) => type);
}

Deno.test("ANY finds the addresses of both families", () => {
  assert.deepEqual(typesOf("web.shop", "ANY"), [TYPES.A, TYPES.AAAA]);
});

Deno.test("the workloads' domain has an SOA record, and no address", () => {
  assert.deepEqual([typesOf("agent.internal", "SOA"), typesOf("agent.internal", "A")], [
    [TYPES.SOA],
    [],
  ]);
});
