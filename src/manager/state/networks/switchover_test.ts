import assert from "node:assert/strict";
import { hashOf, StateConversation } from "../conversation_test.ts";
import { sayAll } from "../testing/sites.ts";

Deno.test("a host of an ingress port takes every step, also when the port ends meanwhile", () => {
  const talk = new StateConversation();
  sayAll(
    talk,
    "init host1 level=12",
    "token token",
    "join host2 level=12",
    "network a",
    "endpoint a/db@host1",
    "endpoint a/web@host1 ports=8080:80/ingress",
  );
  const id = talk.id("a");
  talk.apply({ kind: "network.update", body: { id, secret: hashOf("a") } });
  sayAll(talk, "drop web");
  for (const confirmed of ["receive", "connect", "test", "send", "close", "return"]) {
    assert(talk.state.switchoverHostsOf(id).near.has(talk.id("host2")), confirmed);
    talk.apply({ kind: "network.step", body: { id, confirmed, back: [] } });
  }
  assert.equal(talk.state.switchovers.size, 0);
  assert.equal(talk.state.switchoverHostsOf(id).near.size, 0);
});
