import assert from "node:assert/strict";
import { addMarkRule, deleteMarkRule, dumpMarkRules } from "../../../src/lib/netlink/mod.ts";
import { replayDump, testRequests } from "./golden.ts";

const unmarked = { family: 4, priority: 1, mark: 0, table: 254 } as const;
const marked = { family: 4, priority: 2, mark: 0xc0000202, table: 0xc0000202 } as const;

testRequests("mark_rules", [
  { command: "ip rule add priority 1 fwmark 0/0xffffffff lookup main", request: addMarkRule(unmarked) },
  { command: "ip rule add priority 2 fwmark 0xc0000202/0xffffffff lookup 3221225986", request: addMarkRule(marked) },
  { command: "ip rule delete priority 2 fwmark 0xc0000202/0xffffffff lookup 3221225986", request: deleteMarkRule(marked) },
]);

Deno.test("golden: ip rule show, without the kernel's own rules", () => {
  assert.deepEqual(replayDump("mark_rules", "ip -4 rule show", dumpMarkRules(4)), [unmarked, marked]);
});
