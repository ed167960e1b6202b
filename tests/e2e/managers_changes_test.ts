// needs: root vxlan by-name
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import type { ManagerAddress } from "../../src/model/mod.ts";
import type { ManagersView } from "../../src/protocol/schema/mod.ts";
import { Cluster, type ClusterHost, STATE_DIR, withHosts } from "../lab/cluster/cluster.ts";
import { assertNothingLost, leaderOf, managerOf, voters, Writer } from "../lab/cluster/managers.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Pinger } from "../lab/traffic/pinger.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

Deno.test(
  "managers are promoted, demoted and removed during writes, and the quorum is kept",
  sanitized,
  () =>
    withHosts(3, async (_lab, hosts) => {
      const { manager: one } = await Cluster.form(hosts);
      const [, two, three] = hosts;
      assert(two !== undefined && three !== undefined);
      await one.createNetwork("red", { subnet: "10.64.0.0/14" });
      const writer = new Writer(two, "writer");
      const to = await one.addWorkload("to", ["red"], { name: "to" });
      const from = await two.addWorkload("from", ["red"], { name: "from" });
      const pinger = await Pinger.start(from, to.ip);

      await Promise.all([two, three].map(({ name }) => one.must("node", "promote", name)));
      await voters(hosts, 3);
      assert.match(
        await three.must("status"),
        /MANAGER .*\nhost1 .*\nTerm \d+\. 1 of the managers/s,
      );
      await writer.goesOn();

      // Demotes the leader itself: it transfers its leadership, and the next leader removes it from the voters.
      await two.must("node", "demote", (await leaderOf(hosts)).name);
      await voters(hosts, 2);
      const demoted = await waitFor("the demoted host's store to go", () => {
        return hosts.find((host) => !hasStore(host));
      });
      assert.equal((await demoted.ready()).role, "worker");
      await writer.goesOn();
      await waitFor("it to be no voter", async () => {
        const leader = await leaderOf(hosts);
        return (await leader.agent("node", "promote", demoted.name)).status === 0;
      });
      await voters(hosts, 3);

      await three.killAgent();
      await waitFor("the leader to notice that host3 is dead", async () => {
        const { mayLose } = await (await leaderOf([one, two])).socket.get<ManagersView>(
          "/v1/managers",
        );
        return mayLose === 0;
      });
      const refused = await one.agent("node", "rm", "host2");
      assert.match(
        refused.stderr,
        /Without host2 the managers would have no quorum, because host3 does/,
      );
      await one.must("node", "rm", "host3");
      await voters([one, two], 2);
      await writer.goesOn();

      await writer.stop();
      assert.deepEqual((await pinger.stop()).lost, []);
      await one.must("leave");
      await voters([two], 1);
      const last = new Writer(two, "last");
      await last.goesOn();
      await last.stop();
      await assertNothingLost([two], [writer, last]);
    }),
);

Deno.test(
  "a manager with an old copy of its disk takes no part, and can join as a new one",
  sanitized,
  () =>
    withHosts(3, async (_lab, hosts) => {
      const { manager: one } = await Cluster.form(hosts, { managers: 3 });
      const [, two, three] = hosts;
      assert(two !== undefined && three !== undefined);
      await voters(hosts, 3);
      await one.createNetwork("red", { subnet: "10.64.0.0/14" });
      const writers = [new Writer(one, "one"), new Writer(two, "two")];
      await three.killAgent();
      await three.sh(`cp -a ${STATE_DIR}/store /run/old`);
      await three.restartAgent();
      await voters(hosts, 3);
      await Promise.all(writers.map((writer) => writer.goesOn()));
      await three.killAgent();
      await three.sh(`rm -r ${STATE_DIR}/store && mv /run/old ${STATE_DIR}/store`);
      three.startAgent();
      await waitFor("it to notice", () => /has lost data|no longer votes/.test(three.log(100)));
      assert.equal((await three.ready()).manager, null);
      assert.match(
        await three.agent("status").then(({ stdout }) => stdout),
        /cannot use its store/,
      );
      await Promise.all(writers.map((writer) => writer.goesOn()));

      await one.must("node", "rm", "host3");
      await voters([one, two], 2);
      assert.equal((await three.agent("leave", "--force")).status, 0);
      const { token } = await one.createToken({ role: "manager" });
      await three.must("join", one.address, "--token", token);
      await voters(hosts, 3);
      await Promise.all(writers.map((writer) => writer.stop()));
      await assertNothingLost(hosts, writers);
    }),
);

Deno.test(
  "a manager comes back after both others were replaced, and a removed manager is not believed",
  sanitized,
  () =>
    withHosts(6, async (_lab, hosts) => {
      const cluster = await Cluster.form(hosts, { managers: 3 });
      const [one, two, three, four, five] = [1, 2, 3, 4, 5].map((number) => cluster.host(number));
      assert(one && two && three && four && five);
      const worker = cluster.host(6);
      await voters(hosts, 3);
      await one.createNetwork("red", { subnet: "10.64.0.0/14" });
      const workload = await worker.addWorkload("workload", ["red"], { name: "workload" });
      const identity = Deno.readTextFileSync(two.lab.path(`${STATE_DIR}/tls/identity.pem`));
      await Promise.all([three, worker].map((host) => host.killAgent()));
      await Promise.all([four, five].map(({ name }) => one.must("node", "promote", name)));
      await waitFor("the new managers to vote", async () => {
        const { items } = await four.socket.get<ManagersView>("/v1/managers");
        return items.filter(({ heard }) => heard).length === 4;
      });
      await four.must("node", "rm", "host1");
      await four.must("node", "rm", "host2");
      await waitFor("the removed managers to end", () => {
        return [one, two].every((host) => /was removed/.test(host.log(100)));
      });
      const writer = new Writer(four, "writer");
      await three.restartAgent();
      await voters([three, four, five], 3);

      Deno.writeTextFileSync(two.lab.path("/run/removed.pem"), identity);
      await beFalseLeader(two, worker);
      await worker.restartAgent();
      assert.match(await workload.sh("ip -4 -o address"), new RegExp(`${workload.ip}/`));
      assert.notEqual((await worker.ready()).leaderAddress, `${two.address}:7443`);

      // Without a leader, a manager is most likely to accept messages of others.
      await Promise.all([four, five].map((host) => host.killAgent()));
      await waitFor("it to know that there is no leader", async () => {
        return (await managerOf(three))?.leaderId === null;
      });
      const status = await two.sh(
        "curl --silent --insecure --http1.1 --cert /run/removed.pem --max-time 5 --output /dev/null " +
          "--header 'Connection: Upgrade' --header 'Upgrade: agent-raft/1' --header 'agent-lane: log' " +
          `--write-out '%{http_code}' https://${three.address}:7443/v1/raft || true`,
      );
      assert.equal(status, "403");
      await Promise.all([four, five].map((host) => host.restartAgent()));
      await writer.goesOn();
      await writer.stop();
    }),
);

/** Starts a false leader at the address of a removed manager. The worker, which was off, nearly always asks it first. */
async function beFalseLeader(removed: ClusterHost, worker: ClusterHost): Promise<void> {
  const path = worker.lab.path(`${STATE_DIR}/node.json`);
  const record = Deno.readTextFileSync(path);
  const { managers, ...rest } = JSON.parse(record);
  const address = `${removed.address}:7443`;
  const removedOnes = Array.from(
    { length: 20 },
    () => managers.find((one: ManagerAddress) => one.address === address),
  );
  Deno.writeTextFileSync(
    path,
    JSON.stringify({ ...rest, managers: [...managers, ...removedOnes] }),
  );
  const script = fileURLToPath(new URL("../lab/impostors/false_leader.ts", import.meta.url));
  const config = fileURLToPath(new URL("../../deno.json", import.meta.url));
  const args = [
    "--allow-all",
    "--no-check",
    "--config",
    config,
    script,
    "/run/removed.pem",
    address,
  ];
  removed.start([Deno.execPath(), "run", ...args, record], { output: "null" });
  await waitFor("the false leader to listen", async () => {
    return (await removed.sh("ss -Hltn sport = :7443")) !== "";
  });
}

function hasStore({ lab }: ClusterHost): boolean {
  try {
    return Deno.statSync(lab.path(`${STATE_DIR}/store/log.db`)).isFile;
  } catch {
    return false;
  }
}
