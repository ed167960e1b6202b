import assert from "node:assert/strict";
import { encodeNews, PieceReader } from "../../../base/mod.ts";
import { parseRuleEnd } from "../../../protocol/mod.ts";
import { idOf, StateConversation } from "../testing/conversation.ts";
import { decodeSnapshot, encodeSnapshot, NOTHING_INSTALLED, project } from "../mod.ts";
import { projected } from "../testing/projection.ts";
import { assertDone, assertRefused } from "../testing/routes.ts";

function shop(level = 10): StateConversation {
  const talk = new StateConversation();
  for (const line of [`init host1 level=${level}`, "token token"]) talk.say(line);
  assertDone(talk, "join host2 level=9", "network shop default=deny", "endpoint shop/a@host1");
  return talk;
}

function change(talk: StateConversation, more: object, ...rules: readonly string[]): string {
  const add = rules.map((rule) => rule.split(" ").map(parseRuleEnd))
    .map(([from, to]) => ({ from, to, protocol: "any", ports: [] }));
  const body = { networkId: idOf("shop"), add, remove: [], ...more };
  const { outcome } = talk.apply({ kind: "rules.change", body });
  return outcome.ok ? "ok" : outcome.rejection.message;
}

Deno.test("hosts get rules with an outside end apart from the others, and only with a border", () => {
  const talk = shop();
  const sent = () => {
    const [{ rules, border }] = projected(talk, "host1").networks;
    return [rules, border].map((one) => one?.rules.map(({ to }) => to.kind));
  };
  assert.equal(change(talk, {}, "web db", "web outside:*.example.com"), "ok");
  assert.deepEqual(sent(), [["name"], undefined]);
  assert.equal(change(talk, { egress: "deny" }), "ok");
  assert.deepEqual(sent(), [["name"], ["outside"]]);
  const saved = decodeSnapshot(encodeSnapshot(talk.state));
  assert.deepEqual(saved.rules(idOf("shop")), talk.state.rules(idOf("shop")));
  assert.equal(saved.networks.get(idOf("shop"))?.egress, "deny");
});

Deno.test("a host that knows no borders gets no network with one, also before the leader knows its age", () => {
  for (const action of [{ egress: "deny" }, { ingress: "deny" }]) {
    const talk = shop();
    assertDone(talk, "endpoint shop/b@host2");
    assert.match(change(talk, action), /Upgrade host2/);
    assertDone(talk, "describe host2 level=10");
    assert.equal(change(talk, action), "ok");
    const piece = project(talk.state, idOf("host2"), NOTHING_INSTALLED) ?? assert.fail();
    const [sent] = new PieceReader().read(encodeNews(piece, null), piece.digest);
    const lists = Object.keys(sent).filter((key) => /networks$/i.test(key) && sent[key].length > 0);
    assert.deepEqual(lists, ["levelledNetworks"]);
    assertDone(talk, "describe host2 level=9");
    assert.deepEqual(projected(talk, "host2").networks, []);
    assertRefused(talk, "endpoint shop/c@host2", /Upgrade host2/);
  }
});

Deno.test("a border that no host could enforce is refused", () => {
  const talk = shop();
  assert.match(change(talk, {}, "outside:any outside:any"), /Only one end/);
  assert.match(change(talk, {}, "outside:example.com web"), /Use an address or prefix/);
  assertDone(talk, "network pods pods=10.244.0.0/16");
  assert.match(
    change(talk, { networkId: idOf("pods"), egress: "deny" }),
    /not supported on the pod network/,
  );
  assert.match(change(shop(9), {}, "web outside:any"), /border is not valid at the level/);
  assert.match(
    change(shop(10), {}, "web outside:nas."),
    /without a domain is not valid at the level/,
  );
  assert.equal(change(shop(11), {}, "web outside:nas."), "ok");
});
