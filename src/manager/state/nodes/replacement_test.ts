import assert from "node:assert/strict";
import { idOf, StateConversation } from "../testing/conversation.ts";
import { projected } from "../testing/projection.ts";
import { assertDone, assertRefused } from "../testing/routes.ts";

const [LAN, OTHER_LAN] = ["192.168.7.0/24", "192.168.8.0/24"];
const SPARE = "join spare level=11 token=box";

/** A cluster in which the worker `first` has labels, routes, rules and keys. */
function shop(first = "box7"): StateConversation {
  const talk = new StateConversation();
  for (const line of ["init host1 level=11", "token token"]) talk.say(line);
  assertDone(
    talk,
    `join box7 id=${first} level=11 labels=role:shop`,
    "join host3 level=11",
    `network shop default=deny encrypted=secret allow=host1,host3,${first} unguarded=${first}`,
    "endpoint shop/api@host1",
    `route shop ${LAN} @${first}`,
    `route shop ${OTHER_LAN} @host3`,
    `route shop ${OTHER_LAN} @${first} standby=yes`,
    `rule shop @${first} api`,
    `rule shop till api trust=${first},host3`,
    "rule shop api api",
  );
  return talk;
}

function withToken(): StateConversation {
  const talk = shop();
  assertDone(talk, "endpoint shop/till@box7", "token box uses=1 replaces=box7");
  return talk;
}

Deno.test("a spare has all that was granted to the worker that it replaces", () => {
  const talk = withToken();
  assertDone(talk, SPARE);
  const grantsOf = ({ state }: StateConversation) => ({
    name: state.nodeByName("box7")?.id,
    labels: state.nodes.get(idOf("spare"))?.labels,
    routes: new Set(state.routes()),
    allowed: state.networkByName("shop")?.allowedNodes,
    rules: state.rules(idOf("shop")),
  });
  assert.deepEqual(grantsOf(talk), grantsOf(shop("spare")));
  assert.deepEqual(talk.state.networkByName("shop")?.unguardedNodes, []);
  assert.equal(talk.state.nodes.get(idOf("spare"))?.ownHostname, "spare");
});

Deno.test("a replaced worker loses its rights as by a removal", () => {
  const [replaced, removed] = [withToken(), withToken()];
  const { changed } = replaced.apply(replaced.command("join", SPARE.split(" ").slice(1)));
  assertDone(removed, "remove box7");
  assert.deepEqual([...changed.removedNodes], [idOf("box7")]);
  const leftOf = (talk: StateConversation) => [
    talk.state.nodes.get(idOf("box7")),
    talk.state.networkByName("shop")?.keys,
    projected(talk, "host1").networks[0].endpoints,
  ];
  assert.deepEqual(leftOf(replaced), leftOf(removed));
  assert.equal(replaced.state.networkByName("shop")?.keys?.rotation, "due");
});

Deno.test("a spare may have the worker's address, or stand in the LAN that it routes", () => {
  const { vtepAddress } = shop().state.nodeByName("box7").facts;
  for (const vtep of [vtepAddress, "192.168.7.9"]) {
    const talk = withToken();
    assertRefused(talk, `join other level=11 vtep=${vtep}`, /^(node-exists|address-taken)/);
    assertDone(talk, `${SPARE} vtep=${vtep}`);
  }
});

Deno.test("the claims of a worker stay claims on its spare", () => {
  const talk = withToken();
  talk.apply({ kind: "node.update", body: { id: idOf("box7"), claimedLabels: ["role"] } });
  assertDone(talk, `${SPARE} labels=role:shop`);
  assert.deepEqual(talk.state.nodeByName("box7")?.claimedLabels, ["role"]);
});

Deno.test("a token replaces one worker, once, in its site and with its labels", () => {
  const talk = withToken();
  assertRefused(talk, "token a uses=1 replaces=host1", /host1 is a manager/);
  assertRefused(talk, "token a uses=1 replaces=nobody", /^not-found/);
  assertRefused(talk, "token a uses=2 replaces=box7", /can be used by only one host/);
  assertRefused(talk, "token a uses=1 role=manager replaces=box7", /must have the worker role/);
  for (const more of [{ site: "shop" }, { labels: { role: "cloud" } }]) {
    const { kind, body } = talk.command("token", ["a", "uses=1", "replaces=box7"]);
    assert.match(
      talk.format(talk.apply({ kind, body: { ...body, ...more } })),
      /so it cannot set its own/,
    );
  }
  assertRefused(talk, `${SPARE} site=elsewhere`, /is in the site default/);
  assertRefused(talk, `${SPARE} labels=role:cloud`, /Join without the label "role"/);
  assertDone(talk, "token second uses=1 replaces=box7", "token third uses=1 replaces=host3");
  assertDone(talk, SPARE, SPARE, "role host3 to=manager");
  assertRefused(talk, "join other level=11 token=box", /^token-used-up/);
  assertRefused(talk, "join other level=11 token=second", /no longer a member/);
  assertRefused(talk, "join other level=11 token=third", /host3 is a manager/);
});

Deno.test("a cluster with a manager of release 0.4.0 has no such token", () => {
  const talk = new StateConversation();
  for (const line of ["init host1 level=10", "token token", "join box7 level=10"]) talk.say(line);
  assertRefused(talk, "token box uses=1 replaces=box7", /A token that replaces a node/);
});
