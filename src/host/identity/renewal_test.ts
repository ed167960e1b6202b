// needs: root
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { type Clock, decodeBase64url, encodeBase64url } from "../../base/mod.ts";
import { crank, eventually, HandClock, realClock, WallClock } from "../../base/testing/clock.ts";
import { createKeyAndCsr, MAX_KEY_LINKS } from "../../lib/ca/mod.ts";
import { commit } from "../../manager/cluster/testing/plane.ts";
import { type Interceptor, JoinableManager, type TestHost } from "../testing/cluster.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };
const DAY_MS = 86_400_000;
const PATH = "/v1/self/certificate";

const straight: Interceptor = (_request, _principal, next) => next();

/** Lets requests for a certificate through, but loses the answers. */
function losing(): { readonly intercept: Interceptor; readonly csrs: string[] } {
  const csrs: string[] = [];
  return {
    csrs,
    intercept: async (request, _principal, next) => {
      if (new URL(request.url).pathname !== PATH) return await next();
      csrs.push((await request.clone().json()).csr);
      const { status } = await next();
      return new Response(
        new ReadableStream<Uint8Array>({ pull: (control) => control.error(new Error()) }),
        { status },
      );
    },
  };
}

function serial(host: TestHost): string {
  return new X509Certificate(host.identity.readTls().certificate).serialNumber;
}

Deno.test("a certificate is renewed between 50 and 80 % of its life", sanitized, async () => {
  await using manager = await JoinableManager.start();
  const clock = new HandClock();
  const host = await manager.join("one", { clock });
  await host.agent.ready;
  const before = serial(host);
  clock.jump(44 * DAY_MS);
  clock.pass(120_000);
  assert.equal(serial(host), before);
  // A clock that was set, or a machine that was asleep, is noticed within 2 s.
  clock.jump(28 * DAY_MS);
  clock.pass(2_000);
  await eventually(() => serial(host) !== before);
  const node = manager.plane.state.nodes.get(host.record.nodeId);
  assert.equal(node?.certificates.length, 2);
  assert.equal(host.identity.readPending(), null);
});

Deno.test("a renewal that keeps failing is a fault until it succeeds", sanitized, async () => {
  await using manager = await JoinableManager.start();
  const clock = new HandClock();
  const host = await manager.join("one", { clock });
  await host.agent.ready;
  const isReported = () =>
    host.agent.status().hostFaults.some(({ code }) => code === "renewal-failed");
  const { intercept, csrs } = losing();
  manager.intercept = intercept;
  clock.jump(72 * DAY_MS);
  await crank(clock, isReported);
  assert(csrs.length >= 3, "a single failure is no fault");
  manager.intercept = straight;
  await crank(clock, () => !isReported());
  assert.equal(host.identity.readPending(), null);
});

/** A real clock, except that the test sets the date and fires the timers of 20 s and more. */
function longClock() {
  const timers = new Set<() => void>();
  let aheadMs = 0;
  const clock: Clock = {
    ...realClock,
    nowMs: () => Date.now() + aheadMs,
    schedule: (delayMs, callback) => {
      if (delayMs < 20_000) return realClock.schedule(delayMs, callback);
      timers.add(callback);
      return () => void timers.delete(callback);
    },
  };
  return {
    clock,
    jump: (ms: number) => void (aheadMs += ms),
    fire: () => {
      for (const timer of [...timers]) {
        timers.delete(timer);
        timer();
      }
    },
  };
}

Deno.test(
  "the new certificate is used, and the stream is replaced without a gap",
  sanitized,
  async () => {
    await using manager = await JoinableManager.start();
    const { clock, jump, fire } = longClock();
    const host = await manager.join("one", { clock });
    await host.agent.ready;
    // Wait for the boot key: once it is usable, the same projection is desired a second time.
    await eventually(() => host.overlay.status.bootKey !== null);
    const before = host.overlay.desired.length;
    let streams = 0;
    let wasDown = false;
    manager.intercept = (request, _principal, next) => {
      if (request.url.endsWith("/v1/self/projection")) streams++;
      wasDown ||= !host.agent.status().connected;
      return next();
    };
    jump(72 * DAY_MS);
    fire();
    await eventually(() => streams === 1);
    const { id } = await manager.cluster.network("shop");
    await manager.cluster.endpoint(id, host.record.nodeId);
    await eventually(() => host.agent.projection()?.networks.length === 1);
    assert(!wasDown && host.agent.status().connected);
    assert(!host.lines.some(({ message }) => message.includes("down")));
    // Each projection was desired once, although two streams sent it.
    const desired = host.overlay.desired.slice(before - 1);
    assert.equal(new Set(desired).size, desired.length);
  },
);

Deno.test(
  "after a lost answer, a certificate is requested for the same key, also by the next process",
  sanitized,
  async () => {
    await using manager = await JoinableManager.start();
    const clock = new HandClock();
    const host = await manager.join("one", { clock });
    await host.agent.ready;
    const before = serial(host);
    const { intercept, csrs } = losing();
    manager.intercept = intercept;
    clock.jump(72 * DAY_MS);
    await crank(clock, () => csrs.length >= 3);
    await host.stop();
    assert.equal(serial(host), before);
    host.start();
    const asked = csrs.length;
    await crank(clock, () => csrs.length > asked);
    assert.equal(new Set(csrs).size, 1);
    manager.intercept = straight;
    await crank(clock, () => serial(host) !== before);
    // Unused keys never pushed out the key in use.
    const node = manager.plane.state.nodes.get(host.record.nodeId);
    assert.equal(node?.certificates.length, 2);
  },
);

/** A host whose certificate has expired by every clock. */
async function expired(manager: JoinableManager, clock: WallClock): Promise<TestHost> {
  const { plane, cluster } = manager;
  await commit(plane, cluster.manager, {
    kind: "cluster.update",
    body: { settings: { certificateValidityMs: 30_000 } },
  });
  clock.jump(-240_000);
  const host = await manager.join("one", { joinClock: clock });
  clock.jump(240_000);
  return host;
}

Deno.test(
  "a node with an expired certificate gets a new one, and never counts as removed",
  sanitized,
  async () => {
    const clock = new WallClock();
    await using manager = await JoinableManager.start({ clock });
    const kinds = new Set<string>();
    let refused = 0;
    manager.intercept = async (request, principal, next) => {
      const { pathname } = new URL(request.url);
      kinds.add(`${principal.kind} ${pathname}`);
      // Refuse a certificate at first. Refused streams alone must not count as a removal.
      if (pathname === PATH && refused < 5) return new Response(null, { status: 500 });
      const answer = await next();
      if (pathname.endsWith("/projection") && answer.status === 403) refused++;
      return answer;
    };
    const host = await expired(manager, clock);
    const before = serial(host);
    await eventually(() => host.agent.status().connected);
    await host.agent.ready;
    assert.notEqual(serial(host), before);
    assert(kinds.has(`recovering ${PATH}`));
    assert(kinds.has("node /v1/self/projection"));
    assert.equal(host.removed, 0);
  },
);

Deno.test(
  "a node that lost an answer can renew even after that certificate has expired",
  sanitized,
  async () => {
    const managerClock = new WallClock();
    await using manager = await JoinableManager.start({ clock: managerClock });
    const clock = new HandClock();
    const host = await manager.join("one", { clock });
    await host.agent.ready;
    await commit(manager.plane, manager.cluster.manager, {
      kind: "cluster.update",
      body: { settings: { certificateValidityMs: 30_000 } },
    });
    const before = serial(host);
    const { intercept, csrs } = losing();
    manager.intercept = intercept;
    // A certificate that is issued now has expired by the next try.
    managerClock.jump(-240_000);
    clock.jump(72 * DAY_MS);
    await crank(clock, () => csrs.length >= 1);
    await host.stop();
    clock.jump(-72 * DAY_MS);
    managerClock.jump(240_000);
    manager.intercept = straight;
    clock.jump(72 * DAY_MS);
    host.start();
    await crank(clock, () => serial(host) !== before);
    const lost = serial(host);
    // The host takes the expired certificate, because its key is on record, then renews it with a new key.
    clock.jump(-72 * DAY_MS);
    await crank(clock, () => serial(host) !== lost);
    await eventually(() => host.agent.status().connected);
    assert.equal(host.removed, 0);
  },
);

Deno.test("a damaged file of a pending key is ignored", sanitized, async () => {
  await using manager = await JoinableManager.start();
  const clock = new HandClock();
  const host = await manager.join("one", { clock });
  await host.agent.ready;
  const before = serial(host);
  Deno.writeTextFileSync(`${host.directory}/tls/pending.json`, '{"privateKey":');
  clock.jump(72 * DAY_MS);
  await crank(clock, () => serial(host) !== before);
});

Deno.test(
  "the only manager renews its expired certificate by itself",
  sanitized,
  async () => {
    const clock = new WallClock();
    clock.jump(-240_000);
    await using manager = await JoinableManager.start({
      clock,
      settings: { certificateValidityMs: 30_000 },
    });
    clock.jump(240_000);
    // The manager's certificate has expired: no host can connect to it, not even its own.
    const own = manager.own();
    const before = serial(own);
    await eventually(() => own.agent.status().connected);
    await own.agent.ready;
    assert.notEqual(serial(own), before);
    const worker = await manager.join("one");
    await worker.agent.ready;
  },
);

Deno.test(
  "a manager that was started with its clock ahead works once the clock is right",
  sanitized,
  async () => {
    const clock = new WallClock();
    await using manager = await JoinableManager.start({ clock, listenerClock: clock });
    const worker = await manager.join("one");
    clock.jump(100 * DAY_MS);
    const own = manager.own({ clock });
    const before = serial(own);
    await eventually(() => serial(own) !== before);
    await manager.cluster.network("shop");
    await own.stop();
    clock.jump(-100 * DAY_MS);
    own.start();
    // The requests are sent before the stream is up. The leader judges them by the state's time, which is
    // still ahead.
    for (const host of [worker, own]) {
      const made = await host.agent.forward(
        new Request("http://agent/v1/networks/shop/endpoints", {
          method: "POST",
          headers: { "content-type": "application/json" },
          body: "{}",
        }),
      );
      assert.equal(made.status, 201, await made.text());
    }
    await eventually(() => own.agent.status().connected && worker.agent.status().connected);
    assert.equal(worker.removed, 0);
    const late = await manager.join("late");
    await late.agent.ready;
  },
);

Deno.test("a node makes a new key if a different member has used its CSR", sanitized, async () => {
  await using manager = await JoinableManager.start();
  const clock = new HandClock();
  const host = await manager.join("one", { clock });
  await host.agent.ready;
  const before = serial(host);
  const { id } = await manager.cluster.member("demoted");
  const key = createKeyAndCsr();
  const csr = encodeBase64url(key.csr);
  host.identity.writePending({ ...key, csr });
  await manager.plane.leader().certify({ kind: "node", id, role: "worker" }, { v: 1, csr });
  clock.jump(73 * DAY_MS);
  await crank(clock, () => serial(host) !== before);
});

Deno.test(
  "a host whose clock is ahead renews once, and then by the leader's clock",
  sanitized,
  async () => {
    const [clock, leaderClock] = [new WallClock(), new WallClock()];
    await using manager = await JoinableManager.start({ clock: leaderClock });
    const host = await manager.join("one", { clock });
    await host.agent.ready;
    await host.stop();
    const renewals = () => host.identity.readKeyLinks().length;
    clock.jump(80 * DAY_MS);
    host.start();
    await eventually(() => renewals() > 0 && host.agent.connected);
    const before = renewals();
    // The first retry would come after 1 s.
    await new Promise((resolve) => setTimeout(resolve, 1_500));
    assert.equal(renewals(), before);
    leaderClock.jump(80 * DAY_MS);
    // The next frame brings the leader's time.
    await manager.cluster.endpoint((await manager.cluster.network("shop")).id, host.record.nodeId);
    await eventually(() => renewals() > before);
  },
);

Deno.test(
  "a host heals after more renewals of its manager than there are links",
  sanitized,
  async () => {
    await using manager = await JoinableManager.start();
    const [own, sleeper] = [manager.own(), await manager.join("sleeper")];
    for (const host of [own, sleeper]) await host.agent.ready.then(() => host.stop());
    const principal = { kind: "node", id: own.record.nodeId, role: "manager" } as const;
    for (let count = 0; count <= MAX_KEY_LINKS; count++) {
      const { privateKey, csr } = createKeyAndCsr();
      const reply = await manager.plane.leader().certify(principal, {
        v: 1,
        csr: encodeBase64url(csr),
      });
      own.identity.writeTls(
        privateKey,
        decodeBase64url(reply.certificate),
        reply.roots.map(decodeBase64url),
      );
    }
    assert.equal(own.identity.readKeyLinks().length, MAX_KEY_LINKS);
    manager.setIdentity(own.identity.readTls().identity, manager.trust);
    await commit(manager.plane, principal, { kind: "ca.renew", body: {} });
    const before = serial(sleeper);
    manager.intercept = (request, _principal, next) =>
      request.url.endsWith("/v1/ca")
        ? next()
        : Promise.resolve(new Response(null, { status: 503 }));
    sleeper.start();
    assert(
      !await sleeper.agent.finds({ id: principal.id, address: manager.address }),
      "its id is not proved",
    );
    manager.intercept = straight;
    await eventually(() => sleeper.agent.connected && serial(sleeper) !== before);
  },
);
