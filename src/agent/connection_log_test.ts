/** The connection log, from the command line through the API to the state. Stand-ins answer for the hosts. */
import assert from "node:assert/strict";
import { connectionLogNotices } from "../health/connection_log_notices.ts";
import { addLimited } from "../manager/api/testing/limited.ts";
import { decodeSnapshot, encodeSnapshot } from "../manager/state/mod.ts";
import { Level } from "../protocol/mod.ts";
import { Scene } from "./testing/cli_scene.ts";

const end = (name) => ({ kind: "workload", name, addresses: ["10.64.0.2"] });

/** Has host1 answer with one row and this report's other fields. Returns the orders. */
function answering(scene, more = {}) {
  const orders = [];
  const now = new Date().toISOString();
  const row = {
    from: end("web"),
    to: end("db"),
    protocol: "tcp",
    port: 5432,
    verdict: "allowed",
    connections: 1204,
  };
  scene.control.askForConnections = (_, order, onReport) => {
    orders.push(order);
    onReport(scene.control.state.nodeByName("host1").id, {
      nowMs: scene.control.stateTimeMs(),
      rows: [{ ...row, sentBytes: 3.1e6, receivedBytes: 88e6, firstSeen: now, lastSeen: now }],
      truncated: false,
      gaps: [],
      ...more,
    });
    return Promise.resolve();
  };
  return orders;
}

Deno.test("the switch says what it costs, and is in `inspect`, `export` and `apply`", async () => {
  await using scene = new Scene();
  await scene.must("network create shop");
  assert.match(
    (await scene.run("connections shop")).stderr,
    /log of shop is off.*--log-connections/s,
  );
  assert.match(
    (await scene.run("network update shop --log-connections")).stderr,
    /CPU time.*nf_conntrack_max/,
  );
  assert.match(await scene.must("network inspect shop"), /Connection log +on\n/);
  const file = await scene.must("export shop");
  assert.match(file, /logConnections: true/);
  await scene.must("network update shop --no-log-connections");
  assert.equal(scene.control.state.networkByName("shop").connectionLog, undefined);
  await scene.must("apply f", file);
  const { connectionLog } = decodeSnapshot(encodeSnapshot(scene.control.state)).networkByName(
    "shop",
  );
  assert.deepEqual(Object.keys(connectionLog), ["sinceMs"]);
  assert.equal(
    (await scene.run("network update shop --log-connections --no-log-connections")).code,
    2,
  );
});

Deno.test("the command prints the rows, and names silent hosts and gaps", async () => {
  await using scene = new Scene();
  await scene.must("network create shop --log-connections");
  const now = new Date().toISOString();
  answering(scene, { gaps: [{ reason: "reboot", from: now, to: now }], nowMs: 0 });
  const { stdout, stderr, code } = await scene.run("connections shop --since 2020-01-01 --to db");
  assert.equal(
    stdout,
    [
      "FROM  TO  PORT      CONNECTIONS  SENT    RECEIVED  LAST SEEN\n",
      "web   db  5432/tcp  1204         3.1 MB  88 MB     now\n",
    ].join(""),
  );
  assert.match(stderr, /Connections on .*host2.* may be missing: it did not answer/);
  assert.match(stderr, /log of host1 is incomplete at .*: the host was down/);
  assert.match(stderr, /clock of host1 is .* behind/);
  assert.equal(code, 0);
});

Deno.test("a query that cannot be read asks no host", async () => {
  await using scene = new Scene();
  await scene.must("network create shop --log-connections");
  const orders = answering(scene);
  for (
    const [options, message] of Object.entries({
      "--since 12": /not a time such as 12h/,
      "--until 1h": /requires --since/,
      "--since 2999-01-01": /in the future/,
      "--since 2020-01-02 --until 2020-01-01": /before its start/,
      "--to db:5432": /port is a separate filter/,
      "--port postgres": /not a port such as 5432/,
    })
  ) {
    const { code, stderr } = await scene.run(`connections shop ${options}`);
    assert.notEqual(code, 0);
    assert.match(stderr, message);
  }
  assert.deepEqual(orders, []);
});

Deno.test("a limited operator reads only its own logs, and hosts get its patterns", async () => {
  await using scene = new Scene();
  for (const name of ["prod", "pr-1"]) await scene.must(`network create ${name} --log-connections`);
  const orders = answering(scene);
  scene.caller = (await addLimited(scene, "ci", { networks: ["pr-*"] })).principal;
  assert.match((await scene.run("connections prod")).stderr, /no such network/);
  await scene.must("connections pr-1");
  assert.deepEqual(orders.map(({ networkName, patterns }) => [networkName, patterns]), [["pr-1", [
    "pr-*",
  ]]]);
});

Deno.test("a limited operator turns off its own log, but not an administrator's", async () => {
  await using scene = new Scene();
  const [administrator, ci] = [scene.caller, await addLimited(scene, "ci", { networks: ["pr-*"] })];
  const ownerOf = () => scene.control.state.networkByName("pr-1").connectionLog?.operatorId;
  scene.caller = ci.principal;
  await scene.must("network create pr-1 --log-connections");
  await scene.must("network update pr-1 --no-log-connections");
  await scene.must("apply f", '{"networks": [{"name": "pr-1", "logConnections": true}]}');
  assert.equal(ownerOf(), ci.principal.id);

  scene.caller = administrator;
  await scene.must("network update pr-1 --log-connections");
  scene.caller = ci.principal;
  await scene.must("network update pr-1 --log-connections");
  assert.equal(ownerOf(), undefined);
  for (
    const [line, file] of [
      ["network update pr-1 --no-log-connections"],
      ["apply f", '{"networks": [{"name": "pr-1", "logConnections": false}]}'],
    ]
  ) assert.match((await scene.run(line, file)).stderr, /not allowed to turn off a connection log/);
  await scene.must("apply f", '{"networks": [{"name": "pr-1"}]}');
  assert.equal(scene.control.state.networkByName("pr-1").logConnections, true);
});

Deno.test("the log needs managers of its level, and names older hosts", async () => {
  await using older = new Scene(Level.applications);
  assert.match(
    (await older.run("network create shop --log-connections")).stderr,
    /connection log/i,
  );
  assert.equal(older.names, "");
  const [notice] = connectionLogNotices({ networks: [{ name: "shop", logIgnoredBy: ["host2"] }] });
  assert.match(notice.title, /shop on host2 are not logged/);
});

Deno.test("a search of the time before the log began says when it began", async () => {
  await using scene = new Scene();
  await scene.must("network create shop --log-connections");
  answering(scene, { rows: [] });
  const range = "--since 2001-01-01 --until 2001-01-02";
  const { warnings } = JSON.parse(await scene.must(`connections shop ${range} --json`));
  assert.match(warnings.join(), /log of shop begins at .*, when the network was created/);
  await scene.must("network create blog");
  scene.control.nowMs += 60_000;
  await scene.must("network update blog --log-connections");
  assert.match(
    (await scene.run(`connections blog ${range}`)).stderr,
    /log of blog was turned on at/,
  );
});

Deno.test("a host that was removed and has joined again has a gap for the time between", async () => {
  await using scene = new Scene();
  await scene.must("network create shop --log-connections");
  answering(scene);
  const search = async (range) => JSON.parse(await scene.must(`connections shop --json ${range}`));
  scene.control.nowMs += 60_000;
  await scene.must("node rm host2");
  scene.control.nowMs += 60_000;
  assert.match((await search("--since 2001-01-01")).warnings.join(), /have left.*host2/);
  // Names are the same in either case. This spelling gets a new token and key.
  scene.control.addHost("Host2", 2);
  const { state } = scene.control;
  const removedMs =
    state.events().findLast(({ action, object }) => action === "removed" && object.kind === "node")
      .atMs;
  assert.deepEqual((await search("--since 2001-01-01")).gaps, [{
    host: "Host2",
    reason: "rejoin",
    from: new Date(removedMs).toISOString(),
    to: new Date(state.nodeByName("host2").joinedAtMs).toISOString(),
  }]);
  assert.deepEqual((await search("--since 2001-01-01 --until 2001-01-02")).gaps, []);
  assert.deepEqual((await search("--port tcp")).gaps, []);
});

Deno.test("rows name the hosts of their workloads, including hosts that have left", async () => {
  await using scene = new Scene();
  await scene.must("network create shop --log-connections");
  const [two, three] = ["host2", "host3"].map((name) => scene.control.state.nodeByName(name).id);
  await scene.must("node rm host3");
  const [from, to] = [{ ...end("batch"), nodeIds: [three] }, { ...end("db"), nodeIds: [two] }];
  const orders = answering(scene, {
    rows: [{ from, to, protocol: "tcp", port: 5432, verdict: "allowed", connections: 3 }],
  });
  for (const options of ["", " --since 2001-01-01"]) {
    assert.match(
      await scene.must(`connections shop --from host:HOST3${options}`),
      /FROM HOST +TO HOST\nbatch .* host3 +host2\n/,
    );
  }
  assert.deepEqual(orders[0].nodeIds, { from: [three], to: [] });
  const { items } = JSON.parse(await scene.must("connections shop --json"));
  assert.deepEqual([items[0].from.hosts, items[0].to.hosts], [["host3"], ["host2"]]);
});

Deno.test("a search that finds nothing says which name is unknown", async () => {
  await using scene = new Scene();
  await scene.must("network create shop --log-connections");
  await scene.must("service add shop postgres --port 5432");
  answering(scene, { rows: [] });
  const hintsFor = async (options) =>
    JSON.parse(await scene.must(`connections shop --json ${options}`)).warnings.join("\n");
  assert.match(await hintsFor("--to database"), /No workload on shop is named "database" now/);
  assert.match(await hintsFor("--to postgress.shop"), /Did you mean postgres\?/);
  const [{ ip }] = scene.control.state.services();
  assert.match(await hintsFor(`--to ${ip}`), /is a virtual IP.* use postgres/);
  assert.match(await hintsFor("--from outside --port 15432"), /the workload's own port/);
  assert.match(await hintsFor("--from host3"), /use host:host3/);
  assert.match(await hintsFor("--from host:host9"), /no host named "host9"/);
  for (
    const end of [
      "Postgres",
      "host:host3",
      "host:any",
      "outside",
      "*.example.com",
      "example.com",
      "10.0.0.0/8",
      "device:alice",
      "any",
    ]
  ) assert.equal(await hintsFor(`--to ${end}`), "", end);
  // The log can have a name that no workload has any longer.
  answering(scene);
  assert.equal(await hintsFor("--from web"), "");
});
