import assert from "node:assert/strict";
import { IpAddress, tableOf } from "../../base/mod.ts";
import { HandClock } from "../../base/testing/clock.ts";
import { NO_COUNTS } from "./counters.ts";
import { NetworkLog } from "./network_log.ts";
import { UnclaimedTallies } from "./unclaimed.ts";

const [JOB, DB] = ["10.64.0.7", "10.64.0.3"];
const endpoint = (name, ip, more) => ({ id: `id-${name}`, name, aliases: [], ip, ...more });
const db = endpoint("db", DB);
const tally = (client, server, connections = 1) => ({
  ...NO_COUNTS,
  client,
  server,
  protocol: 6,
  port: 80,
  connections,
});
const local = (...addresses) => ({
  [DB]: { endpointIds: [db.id], otherNetworks: ["prod"], addresses, behind: [] },
});

class Scene {
  clock = new HandClock();
  sums = [];
  period = 100;
  sink = {
    holders: new Map(),
    add: (sums, _, cursor) => {
      this.sums.push(...sums);
      this.sink.cursor = JSON.parse(JSON.stringify(cursor));
    },
    setHolders: (changes) =>
      changes.forEach((one, ip) =>
        one ? this.sink.holders.set(ip, one) : this.sink.holders.delete(ip)
      ),
  };
  log = this.restart();

  restart() {
    const outsideNames = () => new Map([["203.0.113.1", "api.example.com"]]);
    return this.log = new NetworkLog({ id: "n", name: "shop" }, this.sink, this.period, {
      clock: this.clock,
      outsideNames,
    });
  }

  /** Gives the log a new state. If that ends a period, the period has these tallies. */
  update(endpoints, { tallies = [], action = "allow", workloads = local(), wasAway = false } = {}) {
    const prefixes = { subnet: "10.64.0.0/24", subnet6: "fd00::/64", routed: [] };
    const wanted = {
      action,
      prefixes,
      endpoints: tableOf([db, ...endpoints]),
      devices: tableOf([]),
      services: tableOf([]),
    };
    const update = this.log.update(wanted, workloads, wasAway);
    if (update.endsOwnPeriods) this.count("sandbox", ...tallies);
    update.commit();
    return update;
  }

  count(place, ...tallies) {
    this.log.addPeriod(place, { id: ++this.period, tallies, isFull: false });
  }

  get clients() {
    return this.sums.splice(0).map(({ from }) =>
      from.candidates?.join("|") ?? from.name ?? from.ip
    );
  }
}

Deno.test("an end has the node that ran it", () => {
  const scene = new Scene();
  scene.update([endpoint("batch", JOB, { nodeId: "node3" })]);
  scene.count("sandbox", tally(JOB, DB));
  assert.deepEqual(scene.sums.map(({ from }) => from.nodeId), ["node3"]);
});

Deno.test("a workload keeps its counts when it ends, and its address passes none on", () => {
  for (
    const next of [[], [endpoint("backup", JOB, { name: null, isKept: true })], [
      endpoint("report", JOB),
    ]]
  ) {
    const scene = new Scene();
    scene.update([endpoint("backup", JOB)]);
    scene.update(next, { tallies: [tally(JOB, DB), tally("fd00::7", "fd00::3")] });
    assert.deepEqual(scene.clients, ["backup", "backup"]);
    // The news of the next holder may be late.
    scene.count("sandbox", tally(JOB, DB));
    assert.deepEqual(scene.clients, [next[0]?.name ?? JOB]);
  }
});

Deno.test("a container that gets its name late ends no period", () => {
  const scene = new Scene();
  scene.update([endpoint("web", JOB, { name: null })]);
  const update = scene.update([endpoint("web", JOB, { aliases: ["www"] })], {
    workloads: local("host 172.18.0.2"),
  });
  assert.deepEqual([update.endsOwnPeriods, update.endsSharedPeriods], [false, false]);
});

Deno.test("an address that changed hands while the agent was stopped has both names", () => {
  const scene = new Scene();
  scene.update([endpoint("backup", JOB), endpoint("cron", "10.64.0.8")]);
  scene.restart();
  scene.update([endpoint("report", JOB)], {
    wasAway: true,
    tallies: [tally(JOB, DB), tally("10.64.0.8", DB)],
  });
  assert.deepEqual(scene.clients, ["backup|report", "cron"]);
});

Deno.test("a workload that ended while the agent was stopped is not blamed for a later one at its address", () => {
  const scene = new Scene();
  scene.update([endpoint("backup", JOB, { aliases: ["jobs"] })]);
  scene.restart();
  scene.update([], { wasAway: true, tallies: [tally(JOB, DB)] });
  assert.deepEqual(scene.sums.map(({ from }) => from), [
    { kind: "workload", ip: JOB, aliases: ["jobs"], candidates: ["backup"] },
  ]);
});

Deno.test("a period is logged once, and none from before the log", () => {
  const scene = new Scene();
  scene.update([endpoint("web", JOB)]);
  const period = (id) => ({ id, tallies: [tally(JOB, DB)], isFull: false });
  for (const id of [99, 101]) scene.log.addPeriod("sandbox", period(id));
  for (const id of [101, 102]) scene.restart().addPeriod("sandbox", period(id));
  assert.equal(scene.sums.length, 2);
});

Deno.test("a shared place gives a network only its own workloads, with their other networks", () => {
  const scene = new Scene();
  scene.update([], { workloads: local("host 172.18.0.2") });
  scene.count(
    "host",
    tally("172.18.0.2", "203.0.113.1"),
    tally("172.18.0.9", "203.0.113.1"),
    tally("192.0.2.9", "172.18.0.2"),
  );
  scene.count("balancer", tally("192.0.2.9", DB));
  assert.deepEqual(
    scene.sums.map(({ from, to, direction, otherNetworks }) =>
      `${from.ip} ${to.name} ${direction} ${otherNetworks}`
    ),
    [
      `${DB} api.example.com outbound prod`,
      "192.0.2.9 db inbound prod",
      "192.0.2.9 db inbound prod",
    ],
  );
});

Deno.test("a refusal is logged once, also when the rules drop its counter", () => {
  const scene = new Scene();
  const counted = (
    packets,
  ) => [{ key: [IpAddress.parse(JOB), IpAddress.parse(DB), 6, 80], packets }];
  scene.update([], { action: "deny" });
  scene.log.addRefusals(counted(50n));
  scene.log.addRefusals(counted(52n));
  scene.restart().addForgottenRefusals(counted(55n));
  scene.log.addRefusals(counted(60n));
  assert.deepEqual(scene.sums.map(({ verdict, connections }) => `${verdict} ${connections}`), [
    "refused 2",
    "refused 3",
    "refused 60",
  ]);
});

Deno.test("`would-refuse` stays with its connection, and ends with the first allowed one", () => {
  const scene = new Scene();
  scene.update([], { action: "count" });
  scene.log.addRefusals([]);
  scene.log.addRefusals([{ key: [IpAddress.parse(JOB), IpAddress.parse(DB), 6, 80], packets: 1n }]);
  for (const connections of [1, 0, 1]) scene.count("sandbox", tally(JOB, DB, connections));
  assert.deepEqual(scene.sums.map(({ verdict }) => verdict), [
    "would-refuse",
    "would-refuse",
    "allowed",
  ]);
});

Deno.test("an entry that conntrack has kept of a lost workload is not open", () => {
  const scene = new Scene();
  const isOpen = (idleMs) => scene.log.nameOpen("sandbox", tally(JOB, DB), idleMs) !== null;
  scene.update([endpoint("backup", JOB)]);
  assert.ok(isOpen(900_000));
  scene.update([]);
  assert.ok(!isOpen(900_000));
  scene.update([endpoint("report", JOB)]);
  scene.clock.pass(60_000);
  assert.deepEqual([isOpen(900_000), isOpen(30_000)], [false, true]);
});

Deno.test("the first packets of a container wait for its address, but never for the next container's", () => {
  const early = { tallies: [tally("172.18.0.2", "203.0.113.1")] };
  for (const [next, carried] of [["a", 1], ["b", 0]]) {
    const unclaimed = new UnclaimedTallies();
    unclaimed.follow({ onBridge: new Map([["a", []]]), awaitsDocker: true });
    unclaimed.addTo(early);
    unclaimed.follow({ onBridge: new Map([[next, ["172.18.0.2"]]]), awaitsDocker: false });
    unclaimed.commit();
    assert.equal(unclaimed.addTo({ tallies: [] }).tallies.length, carried);
  }
});
