import assert from "node:assert/strict";
import { SWITCHOVER_STEPS } from "../../../protocol/mod.ts";
import { hashOf, StateConversation } from "../testing/conversation.ts";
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

const CANCEL = { cancelEncryption: true };

Deno.test("a switchover can be cancelled until hosts send encrypted traffic, and never after", () => {
  for (const [at, step] of SWITCHOVER_STEPS.entries()) {
    const { talk, network, update, confirm, seen } = scene(
      "endpoint a/shop@host1 ports=8080:80/ingress",
    );
    const hostView = () => [seen(), projected(talk, "host2").ingress];
    const plain = hostView();
    update({ secret: hashOf("a") });
    confirm(...SWITCHOVER_STEPS.slice(0, at));
    const switching = hostView();
    const said = update(CANCEL);
    if (!["receive", "connect", "test"].includes(step)) {
      assert.match(said, /invalid-value/, step);
      assert.deepEqual(hostView(), switching);
      continue;
    }
    // The leader's confirmation was already on its way.
    confirm(step);
    assert.deepEqual(hostView(), plain, step);
    assert.deepEqual([network().keys, talk.state.switchovers.size, [...talk.state.keyedIds]], [
      null,
      0,
      [],
    ]);
  }
});

Deno.test("a switchover that starts again reuses no epoch and no slot", () => {
  const { talk, update, seen } = scene();
  update({ secret: hashOf("first") });
  talk.apply({
    kind: "network.rotate",
    body: { id: talk.id("a"), epoch: 2, secret: hashOf("second") },
  });
  const { slot } = seen().encryption;
  update(CANCEL);
  assert.deepEqual(
    [...talk.state.waitingNumbers].map(({ number, nodes }) => [number, nodes.length]),
    [[slot, 2]],
  );
  update({ secret: hashOf("third") });
  assert.deepEqual(seen().encryption.epochs, [{ epoch: 3, secret: hashOf("third") }]);
  assert.notEqual(seen().encryption.slot, slot);
});

Deno.test("traffic between sites leaves the detour before a cancellation removes it", () => {
  const { talk, network, update, confirm, seen } = scene(
    "token far",
    "join host3 token=far level=13 site=home",
    "endpoint a/far@host3",
  );
  update({ secret: hashOf("a") });
  confirm("receive", "connect");
  update(CANCEL);
  assert.equal(network().switchover.revision, talk.state.revision);
  update(CANCEL);
  confirm("test");
  assert.equal(seen().switchover.step, "connect");
  assert.match(update({ secret: hashOf("b") }), /being cancelled/);
  const put = { name: "a", newId: talk.id("a"), encrypted: true, secret: hashOf("b") };
  assert.match(talk.format(talk.apply({ kind: "network.put", body: put })), /being cancelled/);
  confirm("connect");
  assert.deepEqual([seen().encryption, seen().switchover], [null, undefined]);
  assert.equal([...talk.state.waitingNumbers].length, 1);
});
