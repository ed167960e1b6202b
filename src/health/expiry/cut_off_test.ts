import assert from "node:assert/strict";
import { plainTime } from "../../base/mod.ts";
import { noticesOf } from "../mod.ts";
import { after, network, node, NOW_MS, WELL } from "../testing/observation.ts";

const HOUR_MS = 3_600_000;
const inHours = (hours) => plainTime(NOW_MS + hours * HOUR_MS);

/** An epoch that began this long ago. `report` says whether host3 has reported it as installed or missing. */
function epoch(hours, report) {
  const lists = { installed: [], missing: [], sending: [], ...(report && { [report]: ["id3"] }) };
  return { epoch: 100 - hours, since: after(-hours * HOUR_MS), ...lists };
}

/** What the doctor says of host3, which was last seen this long ago. */
function textOf(hours, epochs, changes = {}) {
  const lastSeenAt = hours === null ? null : after(-hours * HOUR_MS);
  const nodes = [node(1), node(2), node(3, { alive: false, lastSeenAt, ...changes })];
  const networks = [epochs ? network({ name: "vault" }, { epochs, away: ["id3"] }) : network({})];
  return noticesOf({ ...WELL, nodes, networks }).find(({ tone }) => tone === "bad").text;
}

Deno.test("an unreachable host's encrypted traffic has a deadline, also with a new leader", () => {
  for (const [has, lacks] of [["installed", "missing"], []]) {
    assert(textOf(1, [epoch(2, has)]).includes(`on vault ends by ${inHours(34)}`));
    assert(textOf(5, [epoch(4, lacks), epoch(16, has)]).includes(`ends by ${inHours(20)}`));
    assert.match(textOf(40, [epoch(4, lacks), epoch(16, lacks)]), /on vault has ended/);
  }
  assert.match(textOf(null, [epoch(2)]), /ends when the keys expire/);
});

Deno.test("traffic is called unaffected only if none of it is encrypted", () => {
  assert.match(textOf(40, null), /its traffic is unaffected/);
  assert(textOf(1, null, { site: "shop" }).endsWith(`ends by ${inHours(35)}.`));
  assert(textOf(40, null, { site: "shop" }).endsWith(`ended by ${inHours(-4)}.`));
  assert.doesNotMatch(textOf(1, [epoch(2)]), /unaffected/);
});
