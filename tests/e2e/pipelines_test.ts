// needs: root vxlan nft by-name
// uses: d7d01ab6
/** A pipeline beside production, on real hosts. */
import assert from "node:assert/strict";
import { AGENT, withCluster, withHosts } from "../lab/cluster/cluster.ts";
import { User } from "../lab/cluster/operator.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { releasedProgram } from "../upgrade/rolling.ts";

const SERVER = `import socket
server = socket.create_server(("", 80), backlog=128)
while True: server.accept()`;

/** Prints how many of 20 connections to port 80 of an address succeed. */
const BURST = `import socket, sys
print(sum(socket.socket().connect_ex((sys.argv[1], 80)) == 0 for _ in range(20)))`;

/** Reads `shop` twice on one connection, before and after the file /run/shrunk appears. Prints both statuses. */
const READ_TWICE = `import http.client, os, socket, ssl, sys, time
login, server, address = sys.argv[1:]
context = ssl.create_default_context(cafile=f"{login}/roots.pem")
context.load_cert_chain(f"{login}/certificate.pem", f"{login}/key.pem")
client = http.client.HTTPConnection(server)
client.auto_open = False
client.sock = context.wrap_socket(socket.create_connection((address, 7443)), server_hostname=server)
def read():
    client.request("GET", "/v1/networks/shop")
    answer = client.getresponse()
    answer.read()
    return answer.status
first = read()
open("/run/connected", "w")
while not os.path.exists("/run/shrunk"): time.sleep(0.01)
print(first, read())`;

Deno.test("a pipeline beside production", (t) =>
  withCluster(2, async ({ hosts: [manager, runner] }) => {
    await User.prepare(runner);
    const ci = new User(runner, "ci");
    const login = await ci.logIn(manager, "operator", "--networks", "pr-*,shop");
    for (const name of ["shop", "pr-1", "pr-2"]) await ci.must("network", "create", name);
    const proxy = await runner.addWorkload("proxy", ["pr-1", "shop"]);
    const job = await runner.addWorkload("job", ["pr-1", "pr-2"]);
    manager.start(["python3", "-c", SERVER], { output: "null" });
    const burst = async ({ name }) =>
      Number(
        await runner.lab.exec("ip", "netns", "exec", name, "python3", "-c", BURST, manager.address),
      );
    const isSlowed = (workload) =>
      waitFor(`a limit on ${workload.name}`, async () => await burst(workload) < 10);
    const isFree = (workload) =>
      waitFor(`no limit on ${workload.name}`, async () => await burst(workload) === 20);

    await t.step(
      "an operator whose patterns shrink loses access on an open connection",
      async () => {
        await isFree(proxy);
        await ci.must("network", "update", "pr-1", "--max-connection-rate", "2");
        await isSlowed(proxy);
        const { directory, serverName } = login;
        const statuses = runner.lab.exec(
          "python3",
          "-c",
          READ_TWICE,
          directory,
          serverName,
          manager.address,
        );
        await waitFor("the first answer", () => runner.sh("test -e /run/connected"));
        await manager.must("operator", "update", "ci", "--networks", "pr-*");
        await runner.sh("touch /run/shrunk");
        assert.equal(await statuses, "200 404\n");
      },
    );

    await t.step("its limit spares a workload that is also on another network", async () => {
      await isFree(proxy);
      assert(await burst(job) < 10);
      assert.equal(await burst(proxy), 20);
    });

    await t.step("that also holds after a restart without a leader", async () => {
      await manager.killAgent("TERM");
      await runner.killAgent();
      await runner.sh("ip netns exec agent_gateway nft delete table inet agent_limits");
      runner.startAgent();
      await isSlowed(job);
      await isFree(proxy);
      await manager.restartAgent();
      await runner.ready();
    });

    await t.step("the administrator's limit binds every workload", async () => {
      await manager.must("network", "update", "pr-1", "--max-connection-rate", "3");
      await ci.must("network", "update", "pr-1", "--max-connection-rate", "1");
      await isSlowed(proxy);
    });

    await t.step("a forced removal leaves the workloads their other networks", async () => {
      await ci.must("network", "rm", "--force", "pr-1");
      await waitFor(
        "the interface to go",
        async () => !(await proxy.sh("ip -br address")).includes(proxy.ip),
      );
      const peer = await manager.addWorkload("peer", ["shop"]);
      await waitFor("production's network", () => proxy.reaches(peer.ip));
      await isFree(proxy);
    });

    await t.step("a dead runner blocks no cleanup, and does not join the successor", async () => {
      const { subnet } = await manager.socket.get("/v1/networks/pr-2");
      const { ip } = job.attachment.interfaces[1];
      const old = await manager.addWorkload("old", ["pr-2"]);
      await waitFor("the job", () => old.reaches(ip));
      await runner.killAgent();
      await ci.must("network", "rm", "--force", "pr-2");
      await manager.createNetwork("pr-2", { subnet });
      const next = await manager.addWorkload("next", ["pr-2"], { ip: old.ip });
      assert(!await job.reaches(next.ip));
      await runner.restartAgent();
      await waitFor(
        "the interface to go",
        async () => !(await job.sh("ip -br address")).includes(ip),
      );
    });

    await t.step(
      "a viewer's dry run of a change, a creation and a prune writes nothing",
      async () => {
        const vera = new User(runner, "vera");
        await vera.logIn(manager, "viewer");
        await manager.sh(`echo '{set: s, networks: [{name: a}, {name: b}]}' | ${AGENT} apply -`);
        const state = async () => [await manager.must("export"), await manager.must("events")];
        const before = await state();
        const file =
          "{set: s, networks: [{name: a, defaultAction: deny}, {name: c, encrypted: true}]}";
        const said = await vera.sh(`echo '${file}' | agent apply - --dry-run --prune`);
        assert.match(said, /allow → deny[^]*\+ .*c\b[^]*- .*b\b/);
        assert.deepEqual(await state(), before);
      },
    );

    await t.step("root on a worker is told how to use its login", async () => {
      const added = JSON.parse(await manager.must("operator", "add", "job", "--json"));
      const asRoot = (line) =>
        runner.sh(`export HOME=/run/job XDG_CONFIG_HOME=; ${line} 2>&1; true`);
      const said = await asRoot(added.loginCommand.replace("agent", AGENT));
      assert.match(said, /set AGENT_CLUSTER=default/);
      assert.match(await asRoot(`${AGENT} network rm shop`), /on host1\. .* set AGENT_CLUSTER/);
      assert.match(await asRoot(`AGENT_CLUSTER=default ${AGENT} network ls`), /shop/);
    });
  }));

Deno.test("`network rm --force` works against a leader of 0.9.0", () =>
  withHosts(1, async (_lab, [host]) => {
    await host.lab.exec(await releasedProgram("d7d01ab6"), "init");
    await host.createNetwork("pr-1");
    for (const name of ["web", "db"]) await host.addWorkload(name, ["pr-1"]);
    assert.equal(await host.must("network", "rm", "--force", "pr-1"), "pr-1\n");
    assert.deepEqual(await host.list("networks"), []);
  }));
