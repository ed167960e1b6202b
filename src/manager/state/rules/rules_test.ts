import assert from "node:assert/strict";
import { encodeEdits, encodeNews, PieceReader } from "../../../base/mod.ts";
import type { RuleTerms } from "../../../model/mod.ts";
import { MAX_RULES, readProjection } from "../../../protocol/mod.ts";
import { idOf, StateConversation } from "../testing/conversation.ts";
import { decodeSnapshot, encodeSnapshot, NOTHING_INSTALLED, project } from "../mod.ts";
import { projected } from "../testing/projection.ts";
import { assertDone, assertRefused } from "../testing/routes.ts";

const HOSTS = ["host1", "host2", "host3"];

/** Three hosts on the closed network shop, after these commands. */
function closed(...lines: readonly string[]): StateConversation {
  const talk = new StateConversation();
  for (const line of ["init host1 level=8", "token token"]) talk.say(line);
  assertDone(
    talk,
    ...["host2", "host3", "host4"].map((host) => `join ${host} level=8`),
    "network shop default=deny",
    ...HOSTS.map((host, at) => `endpoint shop/x${at}@${host}`),
    ...lines,
  );
  return talk;
}

/** For each rule that host1 gets, the hosts on which its names count. */
function trusts(talk: StateConversation): string[] {
  const names = [...HOSTS, "host4"];
  return (projected(talk, "host1").networks[0]?.rules?.rules ?? []).map(({ nodeIds }) =>
    nodeIds === undefined ? "all" : names.filter((name) => nodeIds.includes(idOf(name))).join()
  ).sort();
}

function many(count: number, more: (at: number) => Partial<RuleTerms> = () => ({})): RuleTerms[] {
  return Array.from({ length: count }, (_, at) => ({
    from: { kind: "name", name: `client${at}` },
    to: { kind: "name", name: "db" },
    protocol: "tcp",
    ports: [{ first: 5432, last: 5432 }],
    ...more(at),
  }));
}

function add(talk: StateConversation, rules: readonly RuleTerms[], more: object = {}): string {
  const body = { networkId: idOf("shop"), add: rules, remove: [], ...more };
  const { outcome } = talk.apply({ kind: "rules.change", body });
  return outcome.ok ? "ok" : `${outcome.rejection.code}: ${outcome.rejection.message}`;
}

Deno.test("members get the rules of a closed network, and none of an open one", () => {
  const talk = closed("rule shop web db port=5432", "rule shop web db port=5432");
  assert.deepEqual(trusts(talk), ["all"]);
  assertDone(talk, "change shop default=allow");
  assert.equal(projected(talk, "host1").networks[0]?.rules, undefined);
  assert.doesNotMatch(talk.say("rule shop job db"), /changed/);
  assertDone(talk, "change shop default=count", "unrule shop web db port=5432");
  assert.deepEqual(trusts(talk), ["all"]);
  assertRefused(talk, "unrule shop web db port=5432", /^not-found: The network shop has no rule/);
});

Deno.test("a rule that trusts labels follows the labels that managers give, and the hosts of the network", () => {
  const talk = closed("rule shop web db trustLabels=zone:a");
  assert.deepEqual(trusts(talk), [""]);
  assertDone(talk, "label host2 labels=zone:a", "label host4 labels=zone:a");
  assert.deepEqual(trusts(talk), ["host2"]);
  assertDone(talk, "endpoint shop/x4@host4", "label host2 labels=");
  assert.deepEqual(trusts(talk), ["host4"]);
  const { changed } = talk.apply({
    kind: "node.update",
    body: { id: idOf("host4"), claimedLabels: ["zone"] },
  });
  assert.ok(changed.nodes.has(idOf("host1")));
  assert.deepEqual(trusts(talk), [""]);
});

Deno.test("a rule never allows more when its trusted hosts are removed", () => {
  const talk = closed(
    "rule shop web db trust=host2,host3",
    "rule shop web db trust=host3",
    "rule shop job db trust=host2 trustLabels=zone:a",
    "rule shop @host4 db",
    "remove host2",
  );
  assert.deepEqual(trusts(talk), ["", "all", "host3"]);
  assertDone(talk, "remove host3", "remove host4");
  assert.deepEqual(trusts(talk), [""]);
  assert.equal(talk.state.ruleCountOfNode(idOf("host3")), 0);
  assertRefused(talk, "rule shop web db trust=host3", /^not-found \/add\/0: There is no node/);
});

Deno.test("rules end with their network, and a state without rules has no such list", () => {
  const talk = closed("rule shop @host2 db", "drop x0 x1 x2", "delete shop");
  assert.equal(talk.state.ruleCountOfNode(idOf("host2")), 0);
  assert.doesNotMatch(new TextDecoder().decode(encodeSnapshot(talk.state)), /^"rules"/m);
});

Deno.test("a replacement sets rules and default together, or neither", () => {
  const talk = closed("change shop default=allow", "rule shop job db", "describe host2 level=7");
  const replace = () => add(talk, many(2), { removesOthers: true, defaultAction: "deny" });
  assert.match(replace(), /^upgrade-needed: .* Upgrade host2/);
  assert.equal(talk.state.rules(idOf("shop")).length, 1);
  assertDone(talk, "describe host2 level=8");
  assert.equal(replace(), "ok");
  assert.deepEqual(trusts(talk), ["all", "all"]);
  const { revision } = talk.state;
  assert.equal(replace(), "ok");
  assert.equal(talk.state.revision, revision);
});

Deno.test("each limit of rules is refused with its number, and changes nothing", () => {
  const talk = closed("network pods pods=10.244.0.0/16");
  assertRefused(talk, "rule pods web db", /pods is a pod network/);
  const trust = (at: number) => ({ trusted: { ids: [], labels: { rack: `${at}` } } });
  const long = { kind: "name", name: Array(4).fill("a".repeat(60)).join(".") } as const;
  assert.match(add(talk, many(65, trust)), /at most 64 different sets/);
  assert.match(
    add(talk, many(1001, () => ({ ports: [{ first: 1, last: 2 }] }))),
    /1000 port ranges/,
  );
  assert.match(add(talk, many(2000, () => ({ to: long }))), /at most 480 KiB/);
  assert.equal(talk.state.rules(idOf("shop")).length, 0);
  assert.equal(add(talk, many(MAX_RULES.network)), "ok");
  assertRefused(
    talk,
    "rule shop web db",
    /^rules-exhausted: A network can have at most 2000 rules/,
  );
  assert.equal(decodeSnapshot(encodeSnapshot(talk.state)).rules(idOf("shop")).length, 2000);
});

Deno.test("among 1,000 rules, one more rule or endpoint costs a member few bytes", () => {
  const talk = closed();
  add(talk, many(1000));
  const now = () => project(talk.state, idOf("host1"), NOTHING_INSTALLED) ?? assert.fail();
  const reader = new PieceReader();
  let before = now();
  readProjection(reader, encodeNews(before, null), before.digest);
  for (const line of ["rule shop web db trust=host2", "endpoint shop/x9@host2"]) {
    talk.say(line);
    const after = now();
    const news = encodeEdits(after, before);
    assert.ok(news.length < 4000, `${line}: ${news.length} bytes`);
    assert.deepEqual(readProjection(reader, news, after.digest), projected(talk, "host1"));
    before = after;
  }
});
