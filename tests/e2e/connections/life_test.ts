// needs: root vxlan nft by-name
/** The connection log under floods, faults and the changes of a host's life. */
import assert from "node:assert/strict";
import { reboot, withRuntimeHosts } from "../../containers/runtimes.ts";
import { STATE_DIR } from "../../lab/cluster/cluster.ts";
import { User } from "../../lab/cluster/operator.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { OUTSIDE, Scene } from "./scene.ts";

const reasons = ({ gaps }) => gaps.map(({ host, reason }) => `${host} ${reason}`);
const python = (code) => `python3 -S -c '${code}'`;

function withScene(options, test) {
  return withRuntimeHosts(3, async (lab, hosts) => {
    const scene = await Scene.make(lab, hosts, "--log-connections", ...options);
    const db = await scene.add(scene.two, "db", "-p 8081:5432", [5432]);
    await test(scene, db, await scene.add(scene.one, "web"));
  });
}

Deno.test("the log outlasts a stall, a flush, a reused address, a reboot and a rejoin", () =>
  withScene([], async (scene, db, web) => {
    const { lab, one, two } = scene;
    await two.sh(`kill -STOP ${two.agentPid()}`);
    await scene.push("web db 5432/tcp", web, db.ip, 5432, 5);
    await two.sh(`kill -CONT ${two.agentPid()}`);

    // The server's host hears of neither change when it happens.
    const backup = await scene.add(one, "backup", "--ip 10.64.0.77");
    await scene.push("backup db 5432/tcp", backup, db.ip, 5432);
    await scene.assertLogged();
    await two.killAgent();
    await waitFor(
      "the silence",
      async () => (await scene.search()).unanswered[0]?.host === "host2",
    );
    await one.must("netns", "rm", "backup");
    await scene.push(
      "backup|report db 5432/tcp",
      await scene.add(one, "report", "--ip 10.64.0.77"),
      db.ip,
      5432,
    );
    await two.restartAgent();
    await scene.change();
    assert.deepEqual(reasons(await scene.assertLogged()), []);

    await two.sh("ip netns exec agent-shop nft flush ruleset");
    await waitFor(
      "the repair",
      () => two.sh("ip netns exec agent-shop nft list tables | grep agent_connections"),
    );
    await scene.push("web db 5432/tcp", web, db.ip, 5432);
    assert.deepEqual(reasons(await scene.assertLogged()), ["host2 table-lost"]);

    await two.killAgent("TERM");
    await reboot(lab, two);
    await scene.route(two);
    await two.restartAgent();
    assert.deepEqual(reasons(await scene.assertLogged()), ["host2 table-lost", "host2 reboot"]);

    await scene.push("web db2 5432/tcp", web, (await scene.add(two, "db2", "", [5432])).ip, 5432);
    const left = await two.agent("leave", "--force");
    assert.match(left.stdout + left.stderr, /connection logs stay in/);
    await waitFor("the removal", async () => (await one.list("nodes")).length === 1);
    assert.match(
      (await scene.search("--since", "1h")).warnings.join(),
      /have left the cluster.*host2/,
    );
    await two.must(
      "join",
      one.address,
      "--token",
      (await one.createToken({ role: "worker" })).token,
    );
    await two.ready();
    assert.match(reasons(await scene.assertLogged()).at(-1), /host2 rejoin/);

    await one.must("network", "rm", "shop", "--force");
    await one.must("network", "create", "shop", "--log-connections");
    assert.deepEqual((await scene.search("--since", "1h")).items, []);
  }));

Deno.test("a scan hides no transfer, a border's refusals are logged, and a full disk stops only the log", () =>
  withScene([], async (scene, db, web) => {
    const { one, two, outside } = scene;
    const scan =
      `import socket\nfor p in range(10000, 16000): socket.socket().connect_ex(("${db.ip}", p))`;
    await one.sh(`${web.run} ${python(scan)}`);
    await one.sh(`head -c 5000000 /dev/zero | ${web.run} busybox nc ${db.ip} 5432`);
    let found = await scene.search("--since", "1h", "--from", "web");
    const total = (field) => found.items.reduce((sum, row) => sum + row[field], 0);
    assert.ok(total("sentBytes") > 5_000_000);
    assert.deepEqual(reasons(found), ["host2 summarized"]);
    assert.ok(found.truncated || total("connections") === 6001);

    await scene.change("network update shop --egress deny --ingress count");
    await one.sh(`! ${web.run} busybox nc -w 1 ${OUTSIDE} 9000 </dev/null`);
    await one.sh(`${web.run} dig +tries=1 @10.64.0.1 api.example.com`);
    await outside.sh(`echo | busybox nc ${two.address} 8081`);
    found = await scene.search("--since", "1h", "--to", "outside");
    assert.deepEqual(found.items.map(({ key, verdict }) => `${key} ${verdict}`).sort(), [
      `web ${OUTSIDE} 9000/tcp refused`,
      "web api.example.com -/null refused",
    ]);
    found = await scene.search("--since", "1h", "--from", "outside");
    assert.deepEqual(found.items.map(({ verdict, connections }) => [verdict, connections]), [[
      "would-refuse",
      1,
    ]]);

    await two.sh(`mount -t tmpfs -o size=64k none ${STATE_DIR}/connections`);
    await waitFor("doctor's warning", async () => {
      await one.sh(`echo | ${web.run} busybox nc ${db.ip} 5432`);
      return /host2 cannot write the connection log of shop/.test(
        (await one.agent("doctor")).stdout,
      );
    }, 100_000);
    await scene.add(two, "cache");
  }));

Deno.test("only operators read the log, and a limited one not beyond its networks", () =>
  withScene([], async (scene, db, web) => {
    const { one, two, outside } = scene;
    await one.must("network", "create", "prod");
    await two.addWorkload("proxy", ["prod", "shop"], { name: "proxy" });
    const proxy = { host: two, run: "ip netns exec proxy" };
    await scene.push("proxy db 5432/tcp", proxy, db.ip, 5432);
    await scene.push(`proxy ${OUTSIDE} 9000/tcp`, proxy, OUTSIDE, 9000);
    await scene.push(`web ${OUTSIDE} 9000/tcp`, web, OUTSIDE, 9000);
    await scene.assertLogged();

    await User.prepare(outside);
    const [viewer, tenant] = [new User(outside, "viewer"), new User(outside, "tenant")];
    await viewer.logIn(one, "viewer");
    await tenant.logIn(one, "operator", "--networks", "shop");
    for (const caller of [viewer, two]) {
      assert.match(
        (await caller.agent("connections", "shop", "--since", "1h")).stderr,
        /is not allowed/,
      );
    }
    const rows = (await tenant.must("connections", "shop", "--since", "1h")).trim().split("\n")
      .slice(1);
    assert.deepEqual(rows.map((row) => row.split(/ +/).slice(0, 2).join(" ")).sort(), [
      "proxy db",
      `web ${OUTSIDE}`,
    ]);
  }));
