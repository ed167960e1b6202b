// needs: root
import assert from "node:assert/strict";
import { setImmediate as nextTurn } from "node:timers/promises";
import { crank, eventually, HandClock } from "../../base/testing/clock.ts";
import { testRandom } from "../../manager/cluster/testing/plane.ts";
import { ApiProblem, problemResponse } from "../../protocol/http/mod.ts";
import { paceOf, QUICK_PACE, spreadMsOf } from "../../protocol/mod.ts";
import { type Interceptor, JoinableManager } from "../testing/cluster.ts";
import type { Workloads } from "../ports.ts";
import { SimulatedOverlay } from "../testing/overlay.ts";
import { AttachmentRecords } from "../workloads/attachment_records.ts";
import { AttachmentStore } from "../workloads/attachment_store.ts";
import { Attachments } from "../workloads/attachments.ts";
import { NewestProjection } from "./newest_projection.ts";
import { ReturnPace } from "./return_pace.ts";

function createNetwork(): Request {
  const headers = { "content-type": "application/json" };
  return new Request("http://agent/v1/networks", {
    method: "POST",
    headers,
    body: '{"name":"shop"}',
  });
}

/** Refuses the first writes with this code, and counts all. */
function refusing(code: "busy" | "too-many-requests", times: number, tries: string[]): Interceptor {
  return (request, _principal, next) => {
    const isRefused = request.url.endsWith("/v1/networks") && tries.push(code) <= times;
    return isRefused ? Promise.resolve(problemResponse(new ApiProblem(code, "Later"))) : next();
  };
}

Deno.test("a write that a busy leader refuses is sent again, and one beyond a quota is not", async () => {
  await using manager = await JoinableManager.start();
  const { agent } = manager.own();
  const tries: string[] = [];
  manager.intercept = refusing("too-many-requests", 1, tries);
  assert.equal((await agent.forward(createNetwork())).status, 429);
  assert.equal(tries.splice(0).length, 1);
  manager.intercept = refusing("busy", 2, tries);
  assert.equal((await agent.forward(createNetwork())).status, 201);
  assert(tries.length > 2);
});

Deno.test("the larger a cluster, the longer its hosts take to come back, but never so long that they count as silent", () => {
  const worker = { role: "worker", labels: {}, facts: { featureLevel: 7 } } as const;
  const spreads = [3, 150, 1_000, 5_000, 10_000].map((members) => {
    const pace = paceOf(worker, { level: 7, members });
    assert(spreadMsOf(pace, members) + pace.reportMs < pace.silenceMs);
    return spreadMsOf(pace, members);
  });
  assert.deepEqual(spreads, [0, 0, 6_800, 38_800, 60_000]);
  assert.equal(spreadMsOf(QUICK_PACE, 5_000), 0, "a manager, or an older agent");
});

Deno.test("hosts that lose their streams together come back one by one, each with its stream first", async () => {
  const clock = new HandClock();
  const [streams, requests] = [new Set<ReturnPace>(), new Set<ReturnPace>()];
  const hosts = Array.from({ length: 400 }, () => new ReturnPace(clock, testRandom));
  for (const host of hosts) {
    host.spreadMs = 40_000;
    host.streamEnded();
    void host.turnOf("stream")?.then(() => streams.add(host));
    void host.turnOf("request")?.then(() => requests.add(host));
  }
  clock.pass(10_000);
  await eventually(() => streams.size > 0);
  assert(streams.size > 40 && streams.size < 160, `${streams.size} in the first quarter`);
  await crank(clock, () => streams.size === 400 || (clock.pass(5_000), false));
  assert.equal(requests.size, 0);
  for (const host of hosts) host.searched();
  await eventually(() => requests.size === 400);
});

Deno.test("a host does not wait in a small cluster, or when something on it needs the leader", async () => {
  const host = new ReturnPace(new HandClock(), { ...testRandom, below: (limit) => limit - 1 });
  host.streamEnded();
  assert.equal(host.turnOf("stream"), null);
  host.spreadMs = 40_000;
  host.streamEnded();
  const turns = [host.turnOf("stream"), host.turnOf("request")];
  assert(!turns.includes(null));
  host.hurry();
  await Promise.all(turns);
  // The request may have found the new leader, which ends the old stream.
  host.streamEnded();
  assert.equal(host.turnOf("stream"), null);
});

Deno.test("a workload waits a minute for its projection while the stream is up, and otherwise 10 s", async () => {
  for (const [isConnected, seconds] of [[true, 60], [false, 10]] as const) {
    const clock = new HandClock();
    const directory = Deno.makeTempDirSync();
    const target = { kind: "path", path: "/run/netns/a" } as const;
    const workloads = {
      locate: () => ({ target, namespace: "a" }),
      interfaceNames: () => [],
      release() {},
    };
    const attachments = new Attachments({
      records: new AttachmentRecords(new AttachmentStore(`${directory}/attachments.db`)),
      projection: new NewestProjection(clock),
      workloads: workloads as unknown as Workloads,
      overlay: new SimulatedOverlay({ pair: null }, () => true),
      clock,
      random: testRandom,
      requireResources: () => {},
      createEndpoints: () => Promise.resolve(["shop"]),
      desired: { merged: null, connection: { isConnected } },
      refresh: () => {},
      onChange: () => {},
      tellLeader: () => Promise.resolve(),
    });
    const beganMs = clock.monotonicMs();
    let failedAtMs: number | null = null;
    const origin = { requestId: "r", bodyHash: "", signal: new AbortController().signal };
    attachments.attach({ netns: target.path, networks: [{ network: "shop" }] }, origin)
      .catch(() => failedAtMs = clock.monotonicMs());
    for (await nextTurn(); failedAtMs === null; await nextTurn()) clock.pass(1_000);
    assert.equal(failedAtMs - beganMs, seconds * 1_000);
    attachments.close();
    Deno.removeSync(directory, { recursive: true });
  }
});
