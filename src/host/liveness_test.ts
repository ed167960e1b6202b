import assert from "node:assert/strict";
import { HandClock } from "../base/testing/clock.ts";
import { PeerWatch } from "./liveness/mod.ts";
import { withLiveness } from "./offline/merge/liveness.ts";

const PREFIX = "192.168.7.0/24";
const NAMES = ["first", "second", "client", "other"];
const macOf = (name: string) => `02:00:00:00:00:0${NAMES.indexOf(name)}`;

/** Four hosts with one endpoint each, which has its host's name as id. The first two are routers, or replicas. */
function cluster(kind: "routers" | "replicas") {
  const clock = new HandClock();
  const pair = NAMES.slice(0, 2);
  const routers = pair.map((nodeId) => ({ nodeId, endpointId: nodeId }));
  const network = {
    id: "shop",
    name: "shop",
    endpoints: NAMES.toSorted().map((id) => ({
      id,
      nodeId: id,
      mac: macOf(id),
      ports: [],
      name: id,
      aliases: kind === "replicas" && pair.includes(id) ? ["web"] : [],
    })),
    routes: kind === "routers" ? [{ prefix: PREFIX, endpointId: "first", routers }] : [],
  };
  const wire = { isCut: (..._ends: string[]) => false };
  const hosts = Object.fromEntries(NAMES.map((id) => {
    const projection = { node: { id }, networks: [network] };
    const merged = () => withLiveness(projection, host.watch.liveness);
    const send = (_side, frame) => {
      host.sent++;
      const to = NAMES.find((name) => macOf(name) === frame.to);
      if (wire.isCut(id, to)) return;
      hosts[to].onFrame?.(frame);
      if (frame.kind === "request" && hosts[to].echoes) {
        host.onFrame({ ...frame, kind: "reply" });
      }
    };
    const host = {
      ...{
        sent: 0,
        echoes: true,
        hasLan: true,
        idleMs: 0,
        worksAlone: false,
        file: null,
        onFrame: null,
        watch: null,
      },
      router: () => merged().networks[0].routes[0].endpointId,
      absent: () => (merged().absent ?? []).map(({ id, reason }) => `${id} ${reason}`),
      start: () => {
        host.watch?.close();
        host.watch = new PeerWatch({
          clock,
          logger: { info: () => {}, warn: (_, { reason }) => assert.fail(reason) },
          files: { read: () => host.file, replace: (_, bytes) => host.file = bytes },
          open: (_, onFrame) => {
            host.onFrame = onFrame;
            return {
              keep: () => {},
              send,
              idleMs: () => host.idleMs,
              close: () => host.onFrame = null,
            };
          },
          kernelFaults: () => host.hasLan ? [] : [{ code: "lan-unreachable", subject: PREFIX }],
          agent: () => ({
            projection: () => projection,
            worksAlone: host.worksAlone,
            workloads: { localEndpoints: () => [{ endpointId: id }] },
            line: { relays: () => [], leader: () => null },
            readinessChanged: () => {},
          }),
        });
        host.watch.update();
      },
    };
    host.start();
    return [id, host];
  }));
  return {
    ...hosts,
    network,
    pass: (seconds: number) => {
      for (let step = 0; step < 10 * seconds; step++) clock.pass(100);
    },
    /** Cuts each way that has all these ends. */
    cut: (...names: string[]) =>
      wire.isCut = (...ends) => names.every((name) => ends.includes(name)),
    mend: () => wire.isCut = () => false,
    routers: () => [...new Set(NAMES.map((name) => hosts[name].router()))],
  };
}

Deno.test("a dead host's replicas are out within 4 s, and those of a stopped agent stay", () => {
  const { client, second, pass, cut, mend } = cluster("replicas");
  pass(1);
  second.watch.close();
  cut("first");
  pass(4);
  assert.deepEqual(client.absent(), ["first unreachable"]);
  client.start();
  assert.deepEqual(client.absent(), ["first unreachable"]);
  pass(4);
  assert.deepEqual(client.absent(), ["first lost"]);
  mend();
  pass(1);
  assert.deepEqual(client.absent(), []);
});

Deno.test("an idle host sends nothing, but finds out that a dead peer is back", () => {
  const { client, pass, cut, mend } = cluster("replicas");
  pass(1);
  client.idleMs = Infinity;
  cut("first");
  pass(310);
  mend();
  pass(11);
  assert.deepEqual(client.absent(), []);
  client.sent = 0;
  pass(60);
  assert.equal(client.sent, 0);
});

Deno.test("a peer that has never answered is left to the leader, and is the last choice without one", () => {
  const { client, first, pass } = cluster("replicas");
  first.echoes = false;
  pass(10);
  assert.deepEqual(client.absent(), []);
  client.worksAlone = true;
  pass(1);
  assert.deepEqual(client.absent(), ["first silent"]);
});

Deno.test("a standby takes over within 4 s, for idle hosts too, and no return or boot switches back", () => {
  const { first, second, client, other, pass, cut, mend, routers } = cluster("routers");
  other.idleMs = Infinity;
  pass(1);
  cut("first");
  pass(4);
  assert.equal(client.router(), "second");
  pass(2);
  mend();
  pass(10);
  assert.deepEqual(routers(), ["second"]);
  for (const [booted, file] of [[[client], Uint8Array.of(0)], [[first, second], null]]) {
    for (const host of booted) host.file = file;
    for (const host of booted) host.start();
    pass(6);
    assert.deepEqual(routers(), ["second"]);
  }
  assert.deepEqual(second.watch.faults().map(({ subject }) => subject), [PREFIX]);
});

Deno.test("a host that is no router moves no route by its word", () => {
  const { first, second, client, pass, routers } = cluster("routers");
  const claim = (to, from: string) => {
    const notices = [{ prefix: PREFIX, takeover: { term: 9, nodeId: "second" } }];
    const body = new TextEncoder().encode(JSON.stringify(notices));
    to.onFrame({ kind: "notice", from: macOf(from), body });
    pass(6);
    return routers();
  };
  assert.deepEqual(claim(client, "other"), ["first"]);
  pass(600);
  first.start();
  for (const router of [first, second]) assert.deepEqual(claim(router, "other"), ["first"]);
  assert.deepEqual(claim(first, "second"), ["second"]);
});

Deno.test("a router that loses its LAN is left, also after all have lost it", () => {
  const { first, second, pass, routers } = cluster("routers");
  for (
    const [one, two, router] of [[false, true, "second"], [true, true, "second"], [
      false,
      false,
      "second",
    ], [true, false, "first"]]
  ) {
    [first.hasLan, second.hasLan] = [one, two];
    pass(5);
    assert.deepEqual(routers(), [router]);
  }
});

Deno.test("a standby or a client that was cut off moves no route", () => {
  for (const ends of [["second"], ["client"], ["client", "first"]]) {
    const { pass, cut, mend, routers } = cluster("routers");
    pass(1);
    cut(...ends);
    pass(30);
    mend();
    pass(10);
    assert.deepEqual(routers(), ["first"], `${ends}`);
  }
});

Deno.test("two routers that do not hear each other do not take turns", () => {
  const { client, pass, cut } = cluster("routers");
  cut("first", "second");
  pass(30);
  const settled = client.watch.liveness;
  pass(120);
  assert.equal(client.watch.liveness, settled);
});

Deno.test("a router whose workload has ended without a leader is left at once", () => {
  const { network, routers } = cluster("routers");
  network.routes[0].routers[0].endpointId = null;
  assert.deepEqual(routers(), ["second"]);
});

Deno.test("a standby whose line returns gives the active router time to answer", () => {
  const { pass, cut, mend, routers } = cluster("routers");
  pass(1);
  cut("second");
  pass(20);
  cut("first", "second");
  pass(3);
  mend();
  pass(5);
  assert.deepEqual(routers(), ["first"]);
});
