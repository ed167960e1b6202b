import assert from "node:assert/strict";
import { idOf, StateConversation } from "../testing/conversation.ts";
import { decodeSnapshot, encodeSnapshot } from "../snapshot/snapshot.ts";
import { assertDone, assertRefused } from "../testing/routes.ts";

const SUCCESSOR = "join host2 id=next key=next level=14 displaces=host2";

function group(): StateConversation {
  const talk = new StateConversation();
  talk.say("init host1 level=14");
  assertDone(
    talk,
    "token token ephemeral=600",
    "join host2 level=14",
    "network shop subnet=10.64.0.0/29 encrypted=secret allow=host1,host2",
    "endpoint shop/db@host1",
    "endpoint shop/api@host2",
  );
  return talk;
}

Deno.test("an ephemeral token refuses options that need an operator", () => {
  const talk = group();
  assertRefused(talk, "token a ephemeral=600 role=manager", /Managers cannot be ephemeral/);
  assertRefused(talk, "token a ephemeral=600 spoke=s approval=yes", /cannot require approval/);
  assertRefused(talk, "token a ephemeral=600 uses=1 replaces=host2", /cannot replace a specific/);
  assertRefused(talk, "token a ephemeral=600 enrols=yes", /empty spoke/);
  assertRefused(talk, "token a ephemeral=59", /^invalid-value \/removeAfterMs/);
  assertDone(talk, "token a ephemeral=600 spoke=s");
});

Deno.test("a cluster with a manager of release 0.7.0 has no ephemeral hosts", () => {
  const talk = new StateConversation();
  talk.say("init host1 level=13");
  for (const line of ["token a ephemeral=600", "evict host1", SUCCESSOR]) {
    assertRefused(talk, line, /An ephemeral host/);
  }
});

Deno.test("a node stays ephemeral without its token, but not after a promotion", () => {
  const talk = group();
  assertDone(talk, "join host3 level=13", "revoke token", "label host3 labels=a:b");
  assertDone(talk, "role host2 to=manager", "role host2 to=worker");
  talk.state = decodeSnapshot(encodeSnapshot(talk.state));
  assertRefused(talk, "evict host2", /is not ephemeral/);
  assertDone(talk, "evict host3");
});

Deno.test("the state evicts no router, no node of another token, and nobody for a refused join", () => {
  const talk = group();
  assertDone(talk, "token other ephemeral=600");
  assertRefused(talk, `${SUCCESSOR} token=other`, /with the same token/);
  assertRefused(talk, `${SUCCESSOR} vtep=192.0.2.1`, /host1 has the underlay address/);
  assertDone(talk, "route shop 192.168.7.0/24 @host2");
  for (const line of ["evict host2", SUCCESSOR]) assertRefused(talk, line, /has routes or devices/);
});

Deno.test("a successor inherits no index, key or grant", () => {
  const talk = group();
  assertDone(talk, "change shop default=deny", "rule shop @host2 db");
  assert.match(talk.say(SUCCESSOR), /<host1> <next> -<host2>/);
  const { state } = talk;
  const { allowedNodes, keys } = state.networkByName("shop");
  assert.deepEqual([allowedNodes.ids, state.rules(idOf("shop"))], [[idOf("host1")], []]);
  assert.deepEqual([state.nodeByName("host2").index, keys.rotation], [3, "due"]);
  assert.deepEqual([...state.waitingNumbers].map(({ number }) => number), [2]);
});

Deno.test("the addresses of an evicted node are reused last, even by the same name", () => {
  for (const eviction of ["evict host2", SUCCESSOR]) {
    const talk = group();
    assertDone(talk, "endpoint shop/-job@host2", eviction, "drop db");
    talk.state = decodeSnapshot(encodeSnapshot(talk.state));
    const taken = ["api", "b", "c", "d", "e"].map((name) =>
      /10\.64\.0\.(\d)/.exec(talk.say(`endpoint shop/${name}@host1`))?.[1]
    );
    assert.deepEqual([...taken.slice(0, 3), ...taken.slice(3).sort()], ["5", "6", "2", "3", "4"]);
    assertRefused(talk, "endpoint shop/f@host1", /^subnet-exhausted/);
  }
});
