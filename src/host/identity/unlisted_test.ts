// needs: root
/** Hosts that join or leave between a backup and its restore. */
import assert from "node:assert/strict";
import { eventually, realClock } from "../../base/testing/clock.ts";
import { commit, factsOf } from "../../manager/cluster/testing/plane.ts";
import { Level, OWN_LEVEL, REMOVAL_FILE } from "../../protocol/mod.ts";
import { StateFiles } from "../files/mod.ts";
import { JoinableManager } from "../testing/cluster.ts";
import { checkRejoin } from "./rejoin_check.ts";
import { findRejoinCause, readRemoval } from "./removal.ts";

async function sceneAt(featureLevel = OWN_LEVEL) {
  const manager = await JoinableManager.start({ facts: { featureLevel } });
  const { cluster, address } = manager;
  const optionsOf = (host) => ({
    address,
    files: new StateFiles(host.directory),
    clock: realClock,
  });
  return {
    manager,
    cluster,
    write: (kind, body) => commit(manager.plane, cluster.manager, { kind, body }),
    async join(name, terms = {}) {
      const { text: token } = await cluster.token(terms);
      const host = await manager.join(name, { facts: { featureLevel } }, { token });
      await host.agent.ready;
      return host;
    },
    /** Makes a backup. The result restores it. */
    backUp() {
      const restore = cluster.checkpoint();
      return async () => {
        const port = await manager.stopListening();
        await restore();
        await manager.listen(port);
      };
    },
    unlisted: () => manager.plane.leader().peek().unlisted(),
    rejoinCause: async (host) =>
      findRejoinCause({
        ...optionsOf(host),
        token: (await cluster.token()).text,
        waitMs: 0,
        onStep() {},
      }),
    check: (host, token, more = {}) =>
      checkRejoin({ ...optionsOf(host), token: token.text, facts: host.facts, ...more }),
    [Symbol.asyncDispose]: () => manager[Symbol.asyncDispose](),
  };
}

const isUnlisted = (host) => host.agent.status().hostFaults.some(({ code }) => code === "unlisted");

/** Resolves with what the host makes of the leader's answer. */
async function fateOf(host) {
  await eventually(() => host.removed > 0 || isUnlisted(host));
  return host.removed > 0 ? "removed" : "unlisted";
}

for (const level of [Level.applications, OWN_LEVEL]) {
  Deno.test(`a host that a backup of level ${level} has never listed keeps its networks, and may rejoin`, async () => {
    await using scene = await sceneAt(level);
    const restore = scene.backUp();
    const host = await scene.join("web");
    const projection = host.agent.projection();
    await restore();
    assert.equal(await fateOf(host), "unlisted");
    await eventually(() => scene.unlisted()[0]?.hostname === "web");
    assert.deepEqual([host.removed, host.agent.projection()], [0, projection]);
    assert.equal(await scene.rejoinCause(host), "unlisted");
    assert.equal(readRemoval(new StateFiles(host.directory)), null);
  });
}

Deno.test("an unlisted host goes when an operator removes it, and then stays out", async () => {
  await using scene = await sceneAt();
  const restore = scene.backUp();
  const host = await scene.join("web");
  await restore();
  await fateOf(host);
  await scene.write("node.exclude", { ids: [host.record.nodeId], name: "web" });
  assert.deepEqual(scene.unlisted(), []);
  await eventually(() => host.removed === 1);
  await assert.rejects(scene.rejoinCause(host), { code: "refused" });
});

Deno.test("a host stays out if the backup records its removal", async () => {
  await using scene = await sceneAt();
  const host = await scene.join("stolen");
  await host.stop();
  await scene.manager.remove(host.record.nodeId);
  await scene.backUp()();
  host.start();
  assert.equal(await fateOf(host), "removed");
  await assert.rejects(scene.rejoinCause(host), { code: "refused" });
});

Deno.test("a host stays out if it has learned of its removal, whether the backup lists it or not", async () => {
  await using scene = await sceneAt();
  const listed = await scene.join("listed");
  const restore = scene.backUp();
  const later = await scene.join("later");
  for (const host of [listed, later]) {
    await scene.manager.remove(host.record.nodeId);
    await eventually(() => host.removed === 1);
    await host.agent.recordRemoval();
    await host.stop();
  }
  await restore();
  for (const host of [listed, later]) {
    await assert.rejects(scene.rejoinCause(host), { code: "refused" });
    host.start();
    await eventually(() => host.removed === 2 || host.agent.connected);
    assert.equal(host.agent.projection(), null);
    assert.equal((await host.agent.recordRemoval()).cause, "deliberate");
  }
  // That is how 0.9.0 writes a removal.
  const written = JSON.stringify({ v: 1, cause: "deliberate", noticedAtMs: 1 });
  new StateFiles(later.directory).write(REMOVAL_FILE, new TextEncoder().encode(written));
  await assert.rejects(scene.rejoinCause(later), { code: "refused" });
});

Deno.test("a manager that the backup has never listed stays out", async () => {
  await using scene = await sceneAt();
  const restore = scene.backUp();
  const host = await scene.join("second", { role: "manager" });
  await restore();
  assert.equal(await fateOf(host), "removed");
  assert.equal((await host.agent.recordRemoval()).cause, "deliberate");
});

Deno.test("an eviction counts, unless it is that of a restored leader which the host has never found", async () => {
  await using scene = await sceneAt();
  const hosts = [];
  for (const name of ["before", "after"]) {
    hosts.push(await scene.join(name, { removeAfterMs: 600_000 }));
  }
  for (const host of hosts) await host.stop();
  const evict = ({ record }) => scene.write("node.remove", { id: record.nodeId, isEviction: true });
  await evict(hosts[0]);
  await scene.backUp()();
  await evict(hosts[1]);
  for (const host of hosts) host.start();
  assert.deepEqual(await Promise.all(hosts.map(fateOf)), ["removed", "unlisted"]);
});

Deno.test("only a token from after the restore passes the check before a rejoin", async () => {
  await using scene = await sceneAt();
  const { cluster } = scene;
  const approval = { isSpoke: true, needsApproval: true };
  const [plain, inImages] = [await cluster.token({ uses: 9 }), await cluster.token(approval)];
  const restore = scene.backUp();
  const host = await scene.join("web");
  await host.stop();
  await restore();
  await assert.rejects(scene.check(host, plain), {
    code: "refused",
    message: /No such join token/,
  });
  await assert.rejects(scene.check(host, inImages), {
    code: "refused",
    message: /before the restore/,
  });
  assert.equal((await scene.check(host, await cluster.token(approval))).needsApproval, true);
  const fresh = await cluster.token();
  for (const _ of [1, 2]) assert.equal((await scene.check(host, fresh)).needsApproval, false);
});

Deno.test("the check before a rejoin finds a predecessor, a wrong site and a wrong clock", async () => {
  await using scene = await sceneAt();
  const { cluster } = scene;
  for (const [name, terms] of [["db", {}], ["api", { removeAfterMs: 600_000 }]]) {
    await (await scene.join(name, terms)).stop();
  }
  const restore = scene.backUp();
  const host = await scene.join("web");
  await host.stop();
  await restore();
  const token = await cluster.token({ site: "office" });
  const refusals = [
    [{ facts: factsOf("db") }, "refused", /member db has.*agent node rm/],
    [{ facts: factsOf("api") }, "no-answer", /ephemeral node api has this host's name/],
    [{ site: "lab" }, "refused", /for the site office/],
    [{ clock: { ...realClock, nowMs: () => Date.now() + 600_000 } }, "refused", /clock/],
  ];
  for (const [more, code, message] of refusals) {
    await assert.rejects(scene.check(host, token, more), { code, message });
  }
});
