import assert from "node:assert/strict";
import { crank, HandClock } from "../../../base/testing/clock.ts";
import { keepingLogger } from "../../../base/testing/logger.ts";
import { hashOf, StateConversation } from "../../state/testing/conversation.ts";
import { decodeSnapshot, encodeSnapshot } from "../../state/mod.ts";
import { projected } from "../../state/testing/projection.ts";
import { sayAll } from "../../state/testing/sites.ts";
import { MtuReductions } from "./mtu_reductions.ts";

/** The plain network `a` on two hosts, and a leader. */
function scene(level = 14) {
  const [talk, clock] = [new StateConversation(), new HandClock()];
  sayAll(
    talk,
    `init host1 level=${level}`,
    "token token",
    `join host2 level=${level}`,
    "network a",
    "endpoint a/db@host1",
    "endpoint a/web@host2",
  );
  const id = talk.id("a");
  const log = { state: talk.state, commit: (_, command) => Promise.resolve(talk.apply(command)) };
  const elect = () => new MtuReductions(log, { clock, logger: keepingLogger().logger });
  let leader = elect();
  const settle = async () => {
    const untilMs = clock.monotonicMs() + 2_000;
    await crank(clock, () => clock.monotonicMs() >= untilMs);
  };
  return {
    talk,
    id,
    settle,
    update: (body) => talk.apply({ kind: "network.update", body: { id, ...body } }),
    waitsFor: () => leader.waitsFor(id),
    changed: () => leader.changed(),
    newLeader() {
      leader.close();
      leader = elect();
    },
    async confirm(...hosts) {
      for (const host of hosts) {
        const digest = `${host} ${talk.state.revision}`;
        leader.projected(talk.id(host), digest);
        leader.heard(talk.id(host), { applied: digest });
      }
      await settle();
    },
    /** The size that host1 sends, and a larger one that it accepts. */
    sizes() {
      const [{ mtuBytes, acceptedMtuBytes }] = projected(talk, "host1").networks;
      return [mtuBytes, acceptedMtuBytes];
    },
  };
}

Deno.test("hosts accept the former MTU until all have confirmed the lower one, also to a new leader", async () => {
  const { talk, id, update, confirm, newLeader, sizes } = scene();
  update({ mtuBytes: 1400 });
  const network = talk.state.networks.get(id);
  await confirm("host1");
  assert.deepEqual(sizes(), [1400, 1450]);
  assert.deepEqual([...decodeSnapshot(encodeSnapshot(talk.state)).mtuReductions()][0][0], network);
  newLeader();
  await confirm("host2");
  assert.deepEqual(sizes(), [1400, 1450]);
  await confirm("host1");
  assert.deepEqual(sizes(), [1400, undefined]);
  assert.equal(talk.state.networks.get(id).revision, network.revision);
});

Deno.test("a further change needs new confirmations, and keeps the largest size that may be in use", async () => {
  const { update, confirm, sizes } = scene();
  update({ mtuBytes: 1400 });
  await confirm("host2");
  update({ mtuBytes: 1300 });
  await confirm("host1");
  assert.deepEqual(sizes(), [1300, 1450]);
  update({ secret: hashOf("a") });
  assert.deepEqual(sizes(), [1300, 1450]);
  update({ cancelEncryption: true });
  update({ mtuBytes: null });
  assert.equal(sizes()[1] ?? sizes()[0], 1450);
});

Deno.test("the removal of a lagging host ends the wait", async () => {
  const { talk, update, confirm, changed, settle, sizes, waitsFor } = scene();
  update({ mtuBytes: 1400 });
  await confirm("host1");
  assert.deepEqual(waitsFor(), [talk.id("host2")]);
  sayAll(talk, "remove host2");
  changed();
  await settle();
  assert.deepEqual(sizes(), [1400, undefined]);
});

Deno.test("an entry of level 13 lowers the MTU at once, as it did", () => {
  const { update, sizes } = scene(13);
  update({ mtuBytes: 1400 });
  assert.deepEqual(sizes(), [1400, undefined]);
});
