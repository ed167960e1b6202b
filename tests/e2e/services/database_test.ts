// needs: root vxlan nft by-name
/** Two replicas with roles, behind one service for each role. A role is a port that listens. */
import assert from "node:assert/strict";
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { powerCycle } from "../../lab/cluster/power.ts";
import { pause, waitFor } from "../../lab/cluster/wait.ts";
import { answerers, leadsTo, listen } from "../../lab/services/replicas.ts";
import { addNamespace, alone, onDisk } from "../offline/scene.ts";

const [PRIMARY, STANDBY] = [8001, 8002];

/** Sends nothing, and so waits for ever unless the connection is reset. */
const WAITER = `import socket, sys
c = socket.create_connection((sys.argv[1], 80)); print("open", flush=True)
try: c.recv(1); print("closed")
except ConnectionResetError: print("reset")`;

Deno.test("services before a database", (t) =>
  withHosts(4, async (lab, hosts) => {
    const [manager, one, two, app] = hosts;
    const must = (line) => manager.must(...line.split(" "));
    await Cluster.form(hosts);
    await manager.createNetwork("shop");
    const start = async (host, name) => {
      const aliases = ["db", "db-ro", "all"].flatMap((alias) => ["--network-alias", alias]);
      const replica = await addNamespace(host, name, "shop", "--name", name, ...aliases);
      await listen(replica);
      replica.spawn(`python3 -S -m http.server ${PRIMARY} 2>/dev/null >&2`);
      replica.spawn(`python3 -S -m http.server ${STANDBY} 2>/dev/null >&2`);
      return replica;
    };
    const giveRole = (replica, port) =>
      replica.sh(`nft 'flush ruleset; table ip role { chain in { type filter hook input priority 0;
        tcp dport ${PRIMARY + STANDBY - port} reject with tcp reset; }; }'`);
    const [a, b] = [await start(one, "a"), await start(two, "b")];
    let client = await addNamespace(app, "client", "shop", "--name", "client");
    await Promise.all([giveRole(a, PRIMARY), giveRole(b, STANDBY)]);
    const add = async (name, options) =>
      JSON.parse(await must(`service add shop ${name} --port 80 --json ${options}`.trim())).ip;
    const addChecked = (name, port) =>
      add(name, `--check tcp:${port} --check-interval 500ms --fail-closed`);
    const [db, readers, all] = [
      await addChecked("db", PRIMARY),
      await addChecked("db-ro", STANDBY),
      await add("all", ""),
    ];
    const wait = async (to) => {
      const file = app.lab.path("/run/waiter");
      Deno.writeTextFileSync(file, "");
      client.spawn(`python3 -S -c '${WAITER}' ${to} >/run/waiter 2>&1`);
      const said = () => Deno.readTextFileSync(file).trim().split("\n").at(-1);
      await waitFor("a connection", () => said() === "open");
      return said;
    };

    await t.step(
      "a check decides only for its own service, and a standby is no fault",
      async () => {
        await leadsTo("a", client, db);
        await leadsTo("b", client, readers);
        await leadsTo("a b", client, all);
        await leadsTo("a", b, db);
        assert.match(await must("service ls shop"), /db-ro\.shop +a .* no +fails the check/);
        await waitFor("the doctor", async () =>
          !/replica/.test((await manager.agent("doctor")).stdout));
      },
    );

    await t.step("a new leader keeps the verdicts of hosts that it does not hear", async () => {
      for (const host of [one, two, manager]) {
        await host.killAgent("TERM");
      }
      await manager.restartAgent();
      await app.ready();
      assert.deepEqual([await answerers(client, db), await answerers(client, readers)], ["a", "b"]);
      await waitFor(
        "the hosts to be silent",
        async () =>
          /does not report/.test(await must("service ls shop")),
      );
      assert.equal(await answerers(client, db), "a");
    });

    await t.step("a replica whose new check has no result gets no connection", async () => {
      await add("db", `--check http:${PRIMARY}/ --check-interval 500ms --fail-closed`);
      await leadsTo("!refused", client, db);
      await Promise.all([one.restartAgent(), two.restartAgent()]);
      await leadsTo("a", client, db);
    });

    await t.step("a client that only waits is reset when its replica fails", async () => {
      const said = await wait(db);
      await Promise.all([giveRole(a, STANDBY), giveRole(b, PRIMARY)]);
      await waitFor("the reset", () => said() === "reset");
      await leadsTo("b", client, db);
    });

    await t.step("a short loss resets nothing, and a dead host does", async () => {
      const said = await wait(db);
      const setLink = (state) => lab.underlay.exec("ip", "link", "set", two.lab.port, state);
      await setLink("down");
      // Not a wait for a condition: this is the loss.
      await pause(3_000);
      await setLink("up");
      await leadsTo("b", client, db);
      assert.equal(said(), "open");
      await setLink("down");
      await waitFor("the reset", () => said() === "reset");
      await setLink("up");
      await two.ready();
      await leadsTo("b", client, db);
    });

    await t.step("a worker drains its own replica, and no other", async () => {
      assert.match(
        (await one.agent("service", "drain", "b.shop")).stderr,
        /can drain only its own/,
      );
      const path = `/v1/endpoints/${b.attachment.interfaces[0].endpointId}/drain`;
      assert.equal((await one.socket.request("POST", path, { isDrained: true })).status, 403);
      await one.must("service", "drain", "a.shop");
      assert.equal(await answerers(client, all), "b");
    });

    await t.step("a client that boots without a leader keeps verdicts and drains", async () => {
      await onDisk([app], "drained");
      for (const host of [manager, one, two]) await host.killAgent("TERM");
      await powerCycle(lab, app);
      app.socket.close();
      app.startAgent();
      await alone(app);
      client = await addNamespace(app, "client", "shop", "--name", "client");
      await leadsTo("b", client, all);
      assert.deepEqual([await answerers(client, db), await answerers(client, readers)], [
        "b",
        "!refused",
      ]);
    });
  }));
