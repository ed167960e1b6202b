import assert from "node:assert/strict";
import { planPortsTable } from "./docker_tables.ts";

const chainsOf = (beside) =>
  planPortsTable({ guarded: ["veth1"], senders: [], seen: null, beside }).chains;
const toHost = (chains) => chains.find(({ name }) => name === "to_host");
/** Each rule as the sets that it looks up, and its verdict. */
const outline = ({ rules }) =>
  rules.map((rule) => [...rule.flatMap((one) => one.in ?? []), rule.at(-1)]);

Deno.test("a port on another bridge reaches the host only from its container's own address", () => {
  const chain = toHost(chainsOf(["veth2"]));
  assert.equal(chain.hook, "input");
  assert.deepEqual(outline(chain), [["senders", "accept"], ["senders", "accept"], [
    "beside",
    "drop",
  ]]);
  assert.equal(toHost(chainsOf([])), undefined);
});
