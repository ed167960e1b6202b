import assert from "node:assert/strict";
import { IpAddress } from "../../../base/mod.ts";
import { addNftElements, hasNftElements } from "./element.ts";

const [ONE, TWO] = ["192.0.2.1", "192.0.2.2"].map((text) => IpAddress.parse(text));
const SET = { name: "pairs", key: ["ipv4_addr", "integer24"] };
const MAP = { name: "pairs", key: ["ipv4_addr"], data: ["integer24"] };

/** The kernel answers in the form of requests. */
function has(set, installed, elements): Promise<boolean> {
  const messages = addNftElements({ family: "ip", name: "table" }, set, installed);
  return hasNftElements(messages, { ...set, elements }, () => Promise.resolve());
}

Deno.test("the same elements match in any order, and no others do", async () => {
  for (const set of [SET, MAP]) {
    const wanted = [[ONE, 1], [TWO, 2]];
    assert(await has(set, [], []));
    assert(await has(set, wanted.toReversed(), wanted));
    for (const other of [[], [[ONE, 1]], [...wanted, [ONE, 3]], [[ONE, 2], [TWO, 1]]]) {
      assert(!await has(set, other, wanted), `${other}`);
    }
  }
});
