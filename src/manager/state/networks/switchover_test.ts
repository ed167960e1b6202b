import assert from "node:assert/strict";
import { hashOf, StateConversation } from "../conversation_test.ts";
import { projected } from "../testing/projection.ts";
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

/** The plain network `a` on two hosts. */
function scene(...more) {
  const talk = new StateConversation();
  sayAll(
    talk,
    "init host1 level=13",
    "token token",
    "join host2 level=13",
    "network a",
    "endpoint a/db@host1",
    "endpoint a/web@host2",
    ...more,
  );
  const id = talk.id("a");
  const network = () => talk.state.networks.get(id);
  const update = (body) =>
    talk.format(talk.apply({ kind: "network.update", body: { id, ...body } }));
  const confirm = (...steps) => {
    for (const confirmed of steps) {
      talk.apply({ kind: "network.step", body: { id, confirmed, back: [] } });
    }
  };
  return { talk, network, update, confirm, seen: () => projected(talk, "host2").networks[0] };
}

Deno.test("hosts accept the old packet size until all of them send the new one", () => {
  for (
    const [before, change, sizes] of [[null, {}, [1416, 1450]], [1400, { mtuBytes: 1360 }, [
      1360,
      1400,
    ]]]
  ) {
    const { update, confirm, seen } = scene();
    update({ mtuBytes: before });
    update({ secret: hashOf("a"), ...change });
    for (const step of ["receive", "connect", "test"]) {
      assert.deepEqual([seen().mtuBytes, seen().acceptedMtuBytes], sizes, step);
      confirm(step);
    }
    assert.deepEqual([seen().mtuBytes, seen().acceptedMtuBytes], [sizes[0], undefined]);
  }
});
