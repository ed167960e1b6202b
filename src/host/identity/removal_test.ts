// needs: root
import assert from "node:assert/strict";
import { eventually, realClock } from "../../base/testing/clock.ts";
import { commit } from "../../manager/cluster/testing/plane.ts";
import { Level, REMOVAL_FILE } from "../../protocol/mod.ts";
import { StateFiles } from "../files/mod.ts";
import { JoinableManager } from "../testing/cluster.ts";
import { findRejoinCause, readRemoval, recordRemoval } from "./removal.ts";

/** A manager, and an ephemeral host whose agent is stopped. */
async function stoppedHost(featureLevel = Level.applications) {
  const manager = await JoinableManager.start({ facts: { featureLevel } });
  const { text: token } = await manager.cluster.token({ removeAfterMs: 600_000 });
  const host = await manager.join("web", {}, { token });
  await host.agent.ready;
  await host.stop();
  const [id, files, { address }] = [host.record.nodeId, new StateFiles(host.directory), manager];
  return {
    manager,
    host,
    files,
    evict: () =>
      commit(manager.plane, "leader", { kind: "node.remove", body: { id, isEviction: true } }),
    rejoinCause: (changes = {}) =>
      findRejoinCause({
        address,
        token,
        files,
        clock: realClock,
        waitMs: 0,
        onStep: () => {},
        ...changes,
      }),
    async notice() {
      host.start();
      await eventually(() => host.removed === 1);
      return (await host.agent.recordRemoval()).cause;
    },
    [Symbol.asyncDispose]: () => manager[Symbol.asyncDispose](),
  };
}

Deno.test("an evicted host rejoins, also before its agent has noticed and after a new election", async () => {
  await using scene = await stoppedHost();
  assert.equal(await scene.rejoinCause(), null);
  await scene.evict();
  await scene.manager.cluster.restart();
  assert.equal(await scene.rejoinCause(), "automatic");
  assert.equal(readRemoval(scene.files).cause, "automatic");
  assert.equal(await scene.notice(), "automatic");
});

Deno.test("a host learns why it was removed, even if another request has failed since", async () => {
  await using scene = await stoppedHost();
  const { manager, host } = scene;
  await scene.evict();
  host.start();
  await eventually(() => host.removed === 1);
  // The agent takes its networks down first. A request from before the removal can fail during that time.
  const port = await manager.stopListening();
  const caller = new AbortController();
  const request = new Request("http://agent/v1/networks", { signal: caller.signal });
  const failed = assert.rejects(host.agent.forward(request), { name: "HostError" });
  await eventually(() => host.agent.status().leaderAddress === null);
  caller.abort();
  await failed;
  await manager.listen(port);
  assert.equal((await host.agent.recordRemoval()).cause, "automatic");
});

Deno.test("a removed host asks the next manager if one does not answer", async () => {
  await using scene = await stoppedHost();
  await using stopped = await JoinableManager.start();
  const managers = [stopped.address, scene.manager.address];
  await stopped.stopListening();
  await scene.evict();
  const ports = { files: scene.files, clock: realClock };
  assert.equal((await recordRemoval(managers.slice(0, 1), ports)).cause, "unknown");
  assert.equal((await recordRemoval(managers, ports)).cause, "automatic");
});

Deno.test("a host that an operator has removed stays out, whatever its own file says", async () => {
  await using scene = await stoppedHost();
  const refusal = { code: "refused", message: /no record of an automatic removal/ };
  await scene.manager.remove(scene.host.record.nodeId);
  await assert.rejects(scene.rejoinCause(), refusal);
  assert.equal(await scene.notice(), "deliberate");
  await assert.rejects(scene.rejoinCause(), refusal);
  const claim = JSON.stringify({ cause: "automatic", noticedAtMs: 1 });
  scene.files.write(REMOVAL_FILE, new TextEncoder().encode(claim));
  await assert.rejects(scene.rejoinCause(), refusal);
});

Deno.test("without a leader, a member starts its agent, and a removed host waits", async () => {
  await using scene = await stoppedHost();
  await scene.evict();
  const port = await scene.manager.stopListening();
  assert.equal(await scene.rejoinCause({ waitMs: 600_000 }), null);
  scene.files.write(REMOVAL_FILE, new TextEncoder().encode("damaged"));
  await assert.rejects(scene.rejoinCause(), { code: "no-answer" });
  await assert.rejects(scene.rejoinCause({ address: "https://m" }), /not the address or name/);
  const steps = [];
  const waiting = scene.rejoinCause({ waitMs: 600_000, onStep: (step) => steps.push(step) });
  await eventually(() => steps.length > 0);
  await scene.manager.listen(port);
  assert.equal(await waiting, "automatic");
});

Deno.test("a cluster with managers of 0.8.0 confirms no eviction", async () => {
  await using scene = await stoppedHost(Level.tenants);
  await scene.evict();
  await assert.rejects(scene.rejoinCause(), { code: "refused" });
  scene.manager.intercept = (request, _principal, next) =>
    request.url.includes("/v1/removals/")
      ? Promise.resolve(Response.json({ code: "not-found" }, { status: 404 }))
      : next();
  assert.equal(await scene.notice(), "unknown");
  await assert.rejects(scene.rejoinCause(), { code: "refused", message: /has not confirmed/ });
});

Deno.test("a manager of another cluster, or one seen with a wrong clock, confirms nothing", async () => {
  await using scene = await stoppedHost();
  await using other = await JoinableManager.start();
  other.intercept = (request, _principal, next) =>
    request.url.includes("/v1/removals/")
      ? Promise.resolve(Response.json({ v: 1, isMember: false, isEvicted: true }))
      : next();
  await scene.evict();
  await scene.notice();
  await assert.rejects(scene.rejoinCause({ address: other.address }), { code: "not-verified" });
  const clock = Object.assign(Object.create(realClock), { nowMs: () => Date.now() - 86_400_000 });
  await assert.rejects(scene.rejoinCause({ clock }), { code: "not-verified" });
});

Deno.test("if a restore has undone the removal, the host keeps its node and forgets the removal", async () => {
  await using scene = await stoppedHost();
  const removal = (cause) => new TextEncoder().encode(JSON.stringify({ cause, noticedAtMs: 1 }));
  scene.files.write(REMOVAL_FILE, removal("stale-key"));
  await assert.rejects(scene.rejoinCause(), { code: "refused", message: /refuses its key/ });
  scene.files.write(REMOVAL_FILE, removal("automatic"));
  assert.equal(await scene.rejoinCause(), null);
  scene.host.start();
  await eventually(() => readRemoval(scene.files) === null);
});
