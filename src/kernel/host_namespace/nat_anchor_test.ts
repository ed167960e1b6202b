import assert from "node:assert/strict";
import { planAnchor } from "./nat_anchor.ts";
import { planTable } from "./plan_table.ts";
import { from, IS_NEW } from "./statements.ts";

const MASQUERADE = [from("agent0"), "masquerade"];
const anchorOf = (shares) => planAnchor(planTable(4, shares, []), shares);

Deno.test("a host that translates gets an owned NAT chain with the rules that must survive a flush", () => {
  const gateway = { rules: { postrouting: [MASQUERADE] }, anchored: [MASQUERADE] };
  const { owned, chains } = anchorOf({ gateway });
  assert.equal(owned, true);
  assert.deepEqual(chains, [{
    name: "anchor",
    type: "nat",
    hook: "postrouting",
    priority: 102,
    rules: [MASQUERADE, [IS_NEW, "accept"]],
  }]);
});

Deno.test("a host that only filters gets no anchor, so it needs no NAT in its kernel", () => {
  assert.equal(anchorOf({ interfaces: { rules: { forward: [[from("a"), "drop"]] } } }), null);
  assert.equal(anchorOf({}), null);
});
