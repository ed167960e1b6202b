import assert from "node:assert/strict";
import { QUOTAS } from "./quotas.ts";
import { Disk, SHOP, START_MS, sum } from "./testing/disk.ts";

const HOUR_MS = 3_600_000;
const at = (hours) => new Date(START_MS + hours * HOUR_MS).toISOString();
const counts = ({ rows }) =>
  rows.map(({ from, connections }) => `${from.name} ${connections}`).sort();
const reasons = ({ gaps }) => gaps.map(({ reason }) => reason);
const sizeOf = (paths) => paths.reduce((total, path) => total + Deno.statSync(path).size, 0);
const random = (below) => Math.floor(Math.random() * below);

Deno.test("a line has the fields of ECS, and only root reads it", async () => {
  using disk = new Disk();
  const to = { kind: "workload", ip: "10.64.0.3", name: "null", aliases: ["007"] };
  await disk.pass(disk.open(), [sum("web", "", { to })]);
  const [path] = disk.files(".jsonl");
  assert.match(path, /\/shop\.s{26}\/000001-2024-01-04T00Z\.jsonl$/);
  assert.deepEqual(JSON.parse(Deno.readTextFileSync(path)), {
    "@timestamp": "2024-01-04T00:01:00.000Z",
    event: { start: "2024-01-04T00:00:00.000Z", action: "allowed" },
    network: { name: "shop", transport: "tcp", direction: "internal" },
    source: { ip: "10.64.0.2", domain: "web", kind: "workload", bytes: 1000, packets: 10 },
    destination: {
      ip: "10.64.0.3",
      domain: "null",
      aliases: ["007"],
      kind: "workload",
      port: 5432,
      bytes: 500,
      packets: 5,
    },
    connections: 1,
    host: { name: "host1" },
  });
  assert.deepEqual([path, disk.root].map((one) => Deno.statSync(one).mode & 0o777), [0o600, 0o700]);
});

Deno.test("an agent that is killed before or after it writes a minute has it once", async () => {
  for (const durationMs of [60_000, HOUR_MS]) {
    using disk = new Disk();
    let sink = disk.open();
    await disk.pass(sink, [sum("web", "db")]);
    sink.add([sum("web", "db")], [], { period: 7 });
    sink.setHolders(new Map([["10.64.0.2", { id: "e", kind: "workload", names: ["web"] }]]));
    assert.deepEqual(disk.restart().resumed, [SHOP]);
    sink = disk.open();
    assert.deepEqual([sink.cursor, [...sink.holders.keys()]], [{ period: 7 }, ["10.64.0.2"]]);
    assert.deepEqual(counts(await disk.search()), ["web 2"]);

    const spool = `${disk.directory}/run/${SHOP.id}.json`;
    const beforeWriting = Deno.readFileSync(spool);
    await disk.pass(sink, [], durationMs);
    Deno.writeFileSync(spool, beforeWriting);
    disk.restart();
    await disk.pass(disk.open(), []);
    const found = await disk.search();
    assert.deepEqual([counts(found), found.gaps], [["web 2"], []]);
  }
});

Deno.test("summaries give the same totals as lines, for whole hours and for parts", async () => {
  using disk = new Disk();
  const sink = disk.open();
  for (let step = 0; step < 30; step++) await disk.pass(sink, [sum("web", "db")], 10 * 60_000);
  assert.equal(disk.files(".summary.gz").length, 5);
  assert.equal(disk.files(".jsonl").length, 1);
  const [row] = (await disk.search()).rows;
  assert.deepEqual([row.connections, row.sentBytes, row.firstSeen, row.lastSeen], [
    30,
    30_000,
    at(0),
    at(5),
  ]);
  assert.deepEqual(counts(await disk.search({ since: at(1.55), until: at(3.95) })), ["web 15"]);
  // The lines of a whole hour are not read.
  Deno.writeTextFileSync(disk.files(".jsonl.gz")[2], "damaged");
  assert.deepEqual(counts(await disk.search()), ["web 30"]);
  assert.deepEqual(reasons(await disk.search({ since: at(2.5) })), ["unreadable"]);
});

Deno.test("a search finds what was counted while the agent was stopped for hours", async () => {
  using disk = new Disk();
  await disk.pass(disk.open(), [sum("web", "db")], 9 * HOUR_MS);
  assert.deepEqual(counts(await disk.search({ since: at(2), until: at(3) })), ["web 1"]);
});

Deno.test("a flood keeps its totals, hides no large transfer, and cannot fill the quota in a day", async () => {
  using disk = new Disk();
  const sink = disk.open();
  const group = () => (0x1000 + random(0xefff)).toString(16);
  const stranger = (ip, more) =>
    sum("", "db", { from: { kind: "outside", ip }, direction: "inbound", ...more });
  const flood = () =>
    Array.from(
      { length: 2500 },
      () =>
        stranger(`2001:${Array.from({ length: 7 }, group).join(":")}`, {
          port: 1 + random(65535),
          sentBytes: random(1e6),
          sentPackets: random(1e4),
          receivedBytes: random(1e6),
          receivedPackets: random(1e4),
        }),
    );
  const scan = Array.from({ length: 2500 }, (_, port) => sum("scanner", "db", { port: port + 1 }));
  const theft = stranger("203.0.113.50", { receivedBytes: 2e9 });
  const quiet = sum("web", "db", {
    from: { kind: "workload", ip: "10.64.0.9", name: "web" },
    sentBytes: 1,
  });
  const MINUTES = 4;
  for (let minute = 0; minute < MINUTES; minute++) {
    await disk.pass(sink, [...flood(), ...scan, theft, quiet]);
  }
  const lines = Deno.readTextFileSync(disk.files(".jsonl")[0]).trim().split("\n").map((one) =>
    JSON.parse(one)
  );
  assert.ok(lines.length <= MINUTES * 1001);
  assert.equal(
    lines.reduce((total, { connections = 0 }) => total + connections, 0),
    MINUTES * 5002,
  );
  const found = await disk.search({ from: "203.0.113.50", port: "5432" });
  assert.deepEqual([found.rows[0].receivedBytes, reasons(found)], [MINUTES * 2e9, ["summarized"]]);
  assert.deepEqual(counts(await disk.search({ from: "web", port: "5432" })), [`web ${MINUTES}`]);
  await disk.pass(sink, [quiet], HOUR_MS);
  const dayBytes = sizeOf(disk.files(".gz")) / MINUTES * 1440;
  assert.ok(dayBytes > 0 && dayBytes < 0.75 * QUOTAS.network, `a day has ${dayBytes} bytes`);
});

Deno.test("long names cannot make a minute longer than 1 MiB", async () => {
  using disk = new Disk();
  const aliases = Array.from({ length: 32 }, (_, at) => `${at}`.padEnd(200, "x"));
  const from = (at) => ({
    kind: "workload",
    ip: `10.64.${at >> 8}.${at & 255}`,
    name: `w${at}`,
    aliases,
  });
  await disk.pass(
    disk.open(),
    Array.from({ length: 900 }, (_, at) => sum("", "db", { from: from(at) })),
  );
  assert.ok(sizeOf(disk.files(".jsonl")) <= 1024 * 1024);
});

Deno.test("a limited operator's networks share a quota, and cost no other log a file", async () => {
  const SEGMENT = 32 * 1024;
  using disk = new Disk({
    network: 5 * SEGMENT,
    operator: 6 * SEGMENT,
    administrators: 99 * SEGMENT,
  });
  const shop = disk.open();
  for (let hour = 0; hour < 7; hour++) await disk.pass(shop, [sum("web", "db")], HOUR_MS);
  const networks = [..."bcdefghijk"].map((id) => ({
    id: id.repeat(26),
    name: `pr-${id}`,
    operatorId: "ci",
  }));
  for (const network of networks) {
    const sink = disk.open(network);
    sink.add([sum("job", "db")], [], {});
    sink.end();
    disk.nowMs += HOUR_MS;
    await disk.logs.flush();
  }
  assert.deepEqual(networks.map((one) => disk.files(".jsonl", one).length), [
    0,
    0,
    0,
    0,
    1,
    1,
    1,
    1,
    1,
    1,
  ]);
  assert.deepEqual(reasons(await disk.search({}, networks[0])), ["dropped"]);
  const found = await disk.search();
  assert.deepEqual([counts(found), found.gaps], [["web 5"], [{
    reason: "dropped",
    from: at(0),
    to: at(4),
  }]]);
  assert.deepEqual((await disk.search({ since: at(4.5) })).gaps, []);
});

Deno.test("a later network of the same name has none of the earlier one's lines", async () => {
  using disk = new Disk();
  await disk.pass(disk.open(), [sum("web", "db")]);
  const later = { id: "t".repeat(26), name: "shop" };
  await disk.pass(disk.open(later), [sum("new", "db")]);
  assert.deepEqual(counts(await disk.search({}, later)), ["new 1"]);
});

Deno.test("a disk that is nearly full gets no lines, and none is lost", async () => {
  using disk = new Disk();
  const sink = disk.open();
  disk.freeBytes = 50_000_000;
  for (let minute = 0; minute < 3; minute++) await disk.pass(sink, [sum("web", "db")]);
  assert.deepEqual(disk.files(".jsonl"), []);
  assert.deepEqual(disk.logs.faults().map(({ code }) => code), ["connection-log-unwritable"]);
  assert.deepEqual(counts(await disk.search()), ["web 3"]);
  disk.freeBytes = Infinity;
  await disk.pass(sink, []);
  assert.deepEqual([disk.logs.faults(), disk.files(".jsonl").length], [[], 1]);
  assert.deepEqual(counts(await disk.search()), ["web 3"]);
});

Deno.test("a reboot and a rejoin are gaps, also if the network does not come back", async () => {
  for (const [reason, isBack] of [["reboot", true], ["reboot", false], ["rejoin", false]]) {
    using disk = new Disk();
    await disk.pass(disk.open(), [sum("web", "db")], HOUR_MS);
    await disk.logs.close();
    disk.nowMs += HOUR_MS;
    if (reason === "rejoin") disk.nodeId = "b".repeat(26);
    disk.reboot();
    if (isBack) disk.open(SHOP, true);
    for (let round = 0; round < 2; round++) {
      const found = await disk.search();
      assert.deepEqual([counts(found), found.gaps], [["web 1"], [{
        reason,
        from: at(1),
        to: at(2),
      }]]);
      disk.nowMs += HOUR_MS;
      await disk.logs.flush();
    }
  }
});

Deno.test("a network that has left the host before a reboot has no gap", async () => {
  using disk = new Disk();
  const sink = disk.open();
  sink.add([sum("job", "db")], [], {});
  sink.end();
  await disk.logs.flush();
  assert.throws(() => Deno.statSync(`${disk.directory}/run`), Deno.errors.NotFound);
  disk.restart();
  const found = await disk.search();
  assert.deepEqual([counts(found), found.gaps], [["job 1"], []]);
});

Deno.test("half a line after a power cut is reported, and costs no other line", async () => {
  using disk = new Disk();
  await disk.pass(disk.open(), [sum("web", "db")]);
  Deno.writeTextFileSync(disk.files(".jsonl")[0], '{"@timestamp":"20', { append: true });
  Deno.writeTextFileSync(disk.files("state.json")[0], "");
  disk.reboot();
  await disk.pass(disk.open(SHOP, true), [sum("web", "db")]);
  const found = await disk.search();
  assert.deepEqual([counts(found), reasons(found).sort()], [["web 2"], [
    "not-running",
    "unreadable",
  ]]);
});

Deno.test("a clock that jumps either way deletes nothing and hides nothing", async () => {
  using disk = new Disk();
  const sink = disk.open();
  for (const hours of [5, 24 * 900, -24 * 900, -3, 1]) {
    await disk.pass(sink, [sum("web", "db")], hours * HOUR_MS);
  }
  const found = await disk.search();
  assert.deepEqual([counts(found), found.gaps], [["web 5"], []]);
});

Deno.test("a limited operator sees nothing across the border of a shared workload, even in a flood", async () => {
  using disk = new Disk();
  const shared = (at) =>
    sum("", "", {
      from: { kind: "workload", ip: `10.64.${at >> 8}.${at & 255}`, name: "proxy" },
      to: { kind: "outside", ip: "203.0.113.1" },
      direction: "outbound",
      otherNetworks: ["prod"],
    });
  await disk.pass(disk.open(), [
    sum("web", "proxy"),
    ...Array.from({ length: 2000 }, (_, at) => shared(at)),
  ]);
  assert.deepEqual(counts(await disk.search({}, SHOP, ["shop"])), ["web 1"]);
  assert.ok((await disk.search({ from: "proxy" }, SHOP, ["shop", "pro*"])).rows.length > 0);
});

Deno.test("adjacent ranges share no minute, even if the timer is early or late", async () => {
  using disk = new Disk();
  const sink = disk.open();
  for (const [name, durationMs] of [["a", 60_062], ["b", 59_930], ["c", 61_500]]) {
    await disk.pass(sink, [sum(name, "db")], durationMs);
  }
  sink.add([sum("d", "db")], [], {});
  const minute = (count) => new Date(START_MS + count * 60_000).toISOString();
  for (const [index, name] of [..."abcd"].entries()) {
    const found = await disk.search({ since: minute(index), until: minute(index + 1) });
    assert.deepEqual(counts(found), [`${name} 1`]);
  }
});

Deno.test("an agent that stops just after a minute keeps the time of its last line", async () => {
  using disk = new Disk();
  const sink = disk.open();
  await disk.pass(sink, []);
  sink.add([sum("batch", "db")], [], {});
  disk.nowMs += 2_000;
  await disk.logs.close();
  const since = new Date(START_MS + 61_000).toISOString();
  assert.deepEqual(counts(await disk.search({ since })), ["batch 1"]);
});

Deno.test("a row has the nodes of its workloads, and host:NAME selects them", async () => {
  using disk = new Disk();
  const on = (nodeId) => sum("", "db", { from: { ...sum("batch").from, nodeId } });
  await disk.pass(disk.open(), [on("two"), on("three"), on("three")]);
  assert.deepEqual((await disk.search()).rows.map(({ from }) => from.nodeIds), [["two", "three"]]);
  const found = await disk.logs.search({
    networkId: SHOP.id,
    networkName: SHOP.name,
    query: { since: at(0), from: "host:host3" },
    nodeIds: { from: ["three"], to: [] },
  });
  assert.deepEqual(counts(found), ["batch 2"]);
});

Deno.test("a log that begins just before a minute ends with it, unless the agent has just started", () => {
  for (const [ageMs, timerMs] of [[HOUR_MS, 3_000], [0, 63_000]]) {
    using disk = new Disk();
    disk.nowMs += 57_000;
    disk.restart(disk.nowMs - ageMs);
    disk.open();
    assert.equal(disk.timerMs, timerMs);
  }
});
