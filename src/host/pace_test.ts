// needs: root
import assert from "node:assert/strict";
import { encodeFrame, type JsonObject } from "../base/mod.ts";
import { eventually, HandClock } from "../base/testing/clock.ts";
import { commit } from "../manager/cluster/testing/plane.ts";
import { faultIf, OWN_LEVEL, StreamFrame } from "../protocol/mod.ts";
import { JoinableManager } from "./testing/cluster.ts";
import { listen, sanitized, setUp } from "./testing/stream.ts";

/** Turns the clock, slowly enough for requests, until `condition` holds. That must be before a report is due. */
async function turn(clock: HandClock, condition: () => boolean | Promise<boolean>): Promise<void> {
  const endMs = clock.monotonicMs() + 35_000;
  while (!await condition()) {
    assert(clock.monotonicMs() < endMs, `Waited in vain until ${condition}`);
    clock.pass(10);
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
}

/** A metered host whose clock the test turns. Its leader always names the whole period. */
async function meteredHost(manager: JoinableManager) {
  const { plane, cluster } = manager;
  const facts = { featureLevel: OWN_LEVEL };
  const [own] = plane.state.nodes.values();
  await commit(plane, cluster.manager, {
    kind: "node.describe",
    body: { id: own.id, facts: { ...own.facts, ...facts } },
  });
  if (plane.state.level < OWN_LEVEL) {
    await commit(plane, cluster.manager, { kind: "cluster.raise", body: { level: OWN_LEVEL } });
  }
  const paths: string[] = [];
  manager.intercept = async (request, _principal, next) => {
    const { pathname } = new URL(request.url);
    const response = await next();
    paths.push(pathname.replace(/.*\//, ""));
    if (!/report|unchanged/.test(pathname) || !response.ok) return response;
    return Response.json({ ...await response.json(), nextReportMs: 40_000 });
  };
  const clock = new HandClock();
  const host = await manager.join("edge", { clock, facts });
  const body = { id: host.record.nodeId, labels: { "agent.link": "metered" } };
  await commit(plane, cluster.manager, { kind: "node.update", body });
  await turn(clock, () => host.agent.level === OWN_LEVEL && host.agent.status().ready);
  return { host, clock, paths };
}

Deno.test(
  "a slow host reports a new fault and a step of its clock unasked",
  sanitized,
  async () => {
    await using manager = await JoinableManager.start();
    const { host, clock } = await meteredHost(manager);
    const { liveness } = await manager.plane.leader().read();
    const shown = () => liveness(host.record.nodeId);
    // Reports of the set-up must not carry the change.
    await turn(clock, () => clock.monotonicMs() > 1_000);
    host.agent.addFaults(() => faultIf("store-unusable", "A test"));
    await turn(clock, () => shown().hostFaults.length > 0);
    clock.jump(3_600_000);
    await turn(clock, () => (shown().clockAheadMs ?? 0) > 3_000_000);
  },
);

Deno.test(
  "a host asks for its networks once, and then takes their changes from the stream",
  sanitized,
  async () => {
    await using manager = await JoinableManager.start();
    const { host, clock, paths } = await meteredHost(manager);
    const { signal } = new AbortController();
    const names = async (age?: "present") =>
      (await host.agent.joinableNetworks(signal, age)).map(({ name }) => name);
    const asked = () => paths.filter((path) => path === "networks").length;
    assert.deepEqual([await names(), await names(), asked()], [[], [], 1]);
    await manager.cluster.network("shop");
    await turn(clock, async () => (await names()).length > 0);
    assert.deepEqual([await names(), asked()], [["shop"], 1]);
    assert.deepEqual([await names("present"), asked()], [["shop"], 2]);
  },
);

Deno.test(
  "a stream may be silent for three and a half of the heartbeats that it names",
  sanitized,
  async () => {
    const { manager, host, script } = await setUp();
    await using _ = manager;
    using listening = listen(host);
    const { clock, heard } = listening;
    const beat = (header: JsonObject) =>
      script.send(0, encodeFrame({ kind: StreamFrame.heartbeat, header, body: new Uint8Array() }));
    await eventually(() => heard.up === 1);
    beat({ nextMs: 40_000 });
    beat({ wantsReport: true });
    script.projection(0, 1);
    await eventually(() => heard.received === 1);
    clock.pass(139_999);
    script.projection(0, 2);
    await eventually(() => heard.received === 2);
    clock.pass(140_000);
    await eventually(() => heard.down === 1);
  },
);
