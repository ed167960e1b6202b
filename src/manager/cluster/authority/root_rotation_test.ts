import assert from "node:assert/strict";
import { encodeBase64url, encodeUtf8, type Id, sha256 } from "../../../base/mod.ts";
import { eventually } from "../../../base/testing/clock.ts";
import { externalRootCommand } from "../../../lib/ca/mod.ts";
import { makeRoot, printable } from "../../../lib/ca/testing/external_root.ts";
import type { Command } from "../../../model/mod.ts";
import { Level, OWN_LEVEL } from "../../../protocol/mod.ts";
import { decodeSnapshot, encodeSnapshot, isTokenDead } from "../../state/mod.ts";
import { factsOf } from "../testing/plane.ts";
import { TestPlanes } from "../testing/managers.ts";
import { commit, TestPlane } from "../testing/plane.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

const DEPARTURES = {
  removed: (id: Id, keepRoot = false): Command => ({ kind: "node.remove", body: { id, keepRoot } }),
  demoted: (id: Id, keepRoot = false): Command => ({
    kind: "node.update",
    body: { id, role: "worker", keepRoot },
  }),
};

for (const [how, departure] of Object.entries(DEPARTURES)) {
  Deno.test(
    `a manager that is ${how} is never sent the new key, also during a rotation`,
    sanitized,
    async () => {
      await using planes = await TestPlanes.found();
      await planes.join("host2");
      await planes.join("host3");
      await planes.voters(3);
      const { plane, store, id } = await planes.leader();
      // The change of the voters is slow, as it is behind an earlier one.
      const remove = store.remove.bind(store);
      store.remove = (member) =>
        new Promise((go) => setTimeout(go, 300)).then(() => remove(member));
      const sent = new Map<Id, string>();
      planes.onFrame = (to, { body }) =>
        sent.set(to, sent.get(to) + new TextDecoder().decode(body));
      const others = planes.all.filter((one) => one.id !== id);
      for (const [index, departing] of others.entries()) {
        const principal = { kind: "node", id, role: "manager" } as const;
        const departed = commit(plane, principal, departure(departing.id));
        // The second time, a person asks for a rotation at the same moment.
        const origin = { principal, requestId: plane.newId(), from: null, bodyHash: "rotate" };
        await Promise.all([departed, index > 0 && plane.leader().rotateRoot(origin, null)]);
        const { tokens, rootHistory } = plane.state;
        assert(
          tokens.size > 0 && tokens.values().every((token) => isTokenDead(token, rootHistory)),
        );
        await eventually(() => plane.state.rootHistory.rootNumber === index + 1);
        const receivers = others.filter((one) =>
          sent.get(one.id)?.includes(plane.state.authority.rootKey)
        );
        assert.deepEqual(
          receivers.map((one) => one.id),
          others.slice(index + 1).map((one) => one.id),
        );
      }
      assert.equal(plane.state.authority.roots.length, 3);
      assert.deepEqual(
        decodeSnapshot(encodeSnapshot(plane.state)).rootHistory,
        plane.state.rootHistory,
      );
    },
  );

  Deno.test(
    `a manager that is ${how} without a rotation is named until the next one`,
    sanitized,
    async () => {
      await using cluster = await TestPlane.found();
      const { plane, manager } = cluster;
      await commit(plane, manager, departure((await cluster.member("worker")).id));
      await commit(plane, manager, departure((await cluster.member("former", "manager")).id, true));
      const { isDue, rootNumber, knownTo } = plane.state.rootHistory;
      assert.deepEqual([isDue, rootNumber, knownTo], [false, 0, ["former"]]);
      await plane.leader().rotateRoot(cluster.origin(), null);
      assert.deepEqual(plane.state.rootHistory.knownTo, []);
    },
  );
}

Deno.test("a recovery names the discarded managers, and keeps the root", sanitized, async () => {
  await using cluster = await TestPlane.found();
  await cluster.member("lost", "manager");
  await cluster.recover();
  const { isDue, knownTo } = cluster.plane.state.rootHistory;
  assert.deepEqual([isDue, knownTo], [false, ["lost"]]);
});

Deno.test(
  "the next leader begins a rotation that is due, and a token waits for it",
  sanitized,
  async () => {
    await using cluster = await TestPlane.found();
    const { id } = await cluster.member("former", "manager");
    await commit(cluster.plane, cluster.manager, DEPARTURES.removed(id));
    await cluster.restart();
    assert(cluster.plane.state.rootHistory.isDue);
    await cluster.member("new");
    assert.equal(cluster.plane.state.nodeByName("new")?.certificates[0]?.rootNumber, 1);
  },
);

Deno.test(
  "a dead token admits no host, even if its secret reaches the leader",
  sanitized,
  async () => {
    await using cluster = await TestPlane.found();
    const token = await cluster.token();
    const origin = cluster.origin();
    const first = await cluster.plane.leader().rotateRoot(origin, null);
    assert.deepEqual(
      await cluster.plane.leader().rotateRoot(origin, null),
      first,
      "a repeat rotates once",
    );
    cluster.token = () => Promise.resolve(token);
    await assert.rejects(cluster.member("late"), { code: "token-dead" });
  },
);

Deno.test(
  "a removed manager gets no token and no root by requests that waited for the rotation",
  sanitized,
  async () => {
    await using cluster = await TestPlane.found();
    const { plane } = cluster;
    const { id } = await cluster.member("former", "manager");
    const origin = () => ({
      ...cluster.origin(),
      principal: { kind: "node", id, role: "manager" } as const,
    });
    await commit(plane, cluster.manager, DEPARTURES.removed(id));
    const token = { id: plane.newId(), role: "manager", lifetimeMs: 60_000, uses: 1 } as const;
    await assert.rejects(plane.leader().createToken({ ...origin(), token }), /has just changed/);
    await assert.rejects(plane.leader().rotateRoot(origin(), null), /has just changed/);
  },
);

Deno.test("a login token that a former manager has seen admits no machine", sanitized, async () => {
  await using cluster = await TestPlane.found();
  const { plane, manager } = cluster;
  const { operators } = plane.leader();
  const [used, unused] = [plane.newId(), plane.newId()];
  for (const [name, id] of Object.entries({ used, unused })) {
    await operators.create(cluster.origin(), { id, name, role: "operator", lifetimeMs: 3_600_000 });
  }
  const logIn = (id: Id) =>
    commit(plane, { kind: "anonymous" }, {
      kind: "operator.login",
      body: { id, spkiHash: encodeBase64url(sha256(encodeUtf8(id))) },
    });
  await logIn(used);
  await commit(plane, manager, DEPARTURES.removed((await cluster.member("former", "manager")).id));
  await assert.rejects(logIn(unused), { code: "token-dead" });
  await eventually(() => plane.state.rootHistory.rootNumber === 1);
  assert.deepEqual([...plane.state.operators.keys()], [used]);
});

Deno.test("a root named in a PrintableString waits until workers can read it, too", async () => {
  await using cluster = await TestPlane.found({
    facts: factsOf("first", { featureLevel: OWN_LEVEL }),
  });
  const { plane, manager: principal } = cluster;
  const old = await cluster.member("old", "worker", { featureLevel: Level.gateway });
  const external = await makeRoot(printable(externalRootCommand(plane.state.clusterId)));
  const rotate = () =>
    plane.leader().rotateRoot(
      { principal, requestId: plane.newId(), from: null, bodyHash: "rotate" },
      external,
    );
  await assert.rejects(rotate, /the agent on old cannot read/);
  assert.equal(plane.state.rootHistory.rootNumber, 0);
  await commit(plane, principal, DEPARTURES.removed(old.id));
  await rotate();
  assert.equal(plane.state.rootHistory.rootNumber, 1);
});
