import assert from "node:assert/strict";
import { StateConversation } from "../testing/conversation.ts";

Deno.test("a token has a lifetime and a number of uses", () => {
  new StateConversation().check(`
    > init host1
    <host1> | rev 1 | changed settings authority managers <host1>
    > token a seconds=0
    invalid-value /lifetimeMs: The value must be a whole number in 1000 to 315360000000
    > token a seconds=0.5
    invalid-value /lifetimeMs: The value must be a whole number in 1000 to 315360000000
    > token a seconds=1
    token worker uses 10 | rev 2
    > token b seconds=315360000
    token worker uses 10 | rev 3
    > token c seconds=315360001
    invalid-value /lifetimeMs: The value must be a whole number in 1000 to 315360000000
    > token c uses=0
    invalid-value /uses: The value must be a whole number in 1 to 100000
    > token c uses=100001
    invalid-value /uses: The value must be a whole number in 1 to 100000
    > token c uses=100000
    token worker uses 100000 | rev 4
    > token c
    invalid-value /id: A token with this ID already exists
  `);
});

Deno.test("a token can be deleted", () => {
  new StateConversation().check(`
    > init host1
    <host1> | rev 1 | changed settings authority managers <host1>
    > token a
    token worker uses 10 | rev 2
    > revoke a if=1
    revision-mismatch: The object has changed: its revision is 2, not 1. Read it again and repeat the change | {"revision":2}
    > revoke a if=2
    <a> | rev 3
    > revoke a
    not-found /id: There is no token <a>
  `);
});

Deno.test("a token expires at its time", () => {
  new StateConversation().check(`
    > init host1
    <host1> | rev 1 | changed settings authority managers <host1>
    > token token seconds=60
    token worker uses 10 | rev 2
    > wait 59.999
    ok
    > join host2
    <host2> host2 | rev 3 | changed <host2>
    > wait 0.001
    ok
    > join host3
    token-expired: The token has expired. Create a new one on a manager: agent token create
  `);
});

Deno.test("for a week, an expired token is distinguished from an unknown one", () => {
  new StateConversation().check(`
    > init host1
    <host1> | rev 1 | changed settings authority managers <host1>
    > token token seconds=60
    token worker uses 10 | rev 2
    > wait 604800
    ok
    > token second
    token worker uses 10 | rev 3
    > join host2
    token-expired: The token has expired. Create a new one on a manager: agent token create
    > wait 61
    ok
    > token third
    token worker uses 10 | rev 4
    > join host2
    token-unknown: Unknown token: it was deleted, or belongs to a different cluster. Create one on a manager: agent token create
  `);
});

Deno.test("a wrong clock does not make a token last longer, and ends none for good", () => {
  const decadeMs = 3650 * 86_400_000;
  const c = new StateConversation();
  c.say("init host1");
  c.say("token before seconds=60");
  c.clockAheadMs = decadeMs;
  c.say("token during seconds=60");
  assert.match(c.say("join host2 token=before"), /^token-expired/);
  c.clockAheadMs = 0;
  assert.match(c.say("join host2 token=before"), /^<host2>/);
  assert.match(c.say("join host3 token=during"), /^<host3>/);
  c.say("wait 60");
  assert.match(c.say("join host4 token=during"), /^token-expired/);
  c.clockAheadMs = -decadeMs;
  assert.match(c.say("join host4 token=before"), /^token-expired/);
});
