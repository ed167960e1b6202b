// needs: root vxlan
import assert from "node:assert/strict";
import type { NodeRecord } from "../../src/host/mod.ts";
import type { HostStatus } from "../../src/model/mod.ts";
import type { ClusterView, ManagersView } from "../../src/protocol/schema/mod.ts";
import {
  agentCommand,
  Cluster,
  type ClusterHost,
  STATE_DIR,
  withHosts,
} from "../lab/cluster/cluster.ts";
import { assertNothingLost, leaderOf, managerOf, voters, Writer } from "../lab/cluster/managers.ts";
import { pause, waitFor } from "../lab/cluster/wait.ts";
import { Pinger } from "../lab/traffic/pinger.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };
/** How long a node could follow the leader of an earlier incarnation: it would find it in this time. */
const TEMPTED_MS = 5_000;

/** Number of killed recoveries, each at a random moment until its agent runs. */
const KILLS = 6;
const LATEST_KILL_S = 2.5;

const RECORD = `${STATE_DIR}/node.json`;

function recordOf(host: ClusterHost): NodeRecord {
  return JSON.parse(Deno.readTextFileSync(host.lab.path(RECORD)));
}

function clusterOf(host: ClusterHost): Promise<ClusterView> {
  return host.socket.get<ClusterView>("/v1/cluster");
}

/** The status of a host, which has the leader that it follows. */
function statusOf(host: ClusterHost): Promise<HostStatus> {
  return host.socket.get<HostStatus>("/v1/self");
}

/** Restarts a worker's agent so that it knows only these managers. */
async function sendTo(worker: ClusterHost, managers: readonly ClusterHost[]): Promise<void> {
  await worker.killAgent();
  const record: NodeRecord = {
    ...recordOf(worker),
    managers: managers.map(recordOf).flatMap((own) =>
      own.managers.filter(({ id }) => id === own.nodeId)
    ),
  };
  Deno.writeTextFileSync(worker.lab.path(RECORD), JSON.stringify(record));
  worker.startAgent();
}

Deno.test(
  "one of three managers recovers the cluster alone, and the others are refused when they come back",
  sanitized,
  () =>
    withHosts(4, async (_lab, hosts) => {
      const [one, two, three, worker] = hosts;
      assert(one !== undefined && two !== undefined && three !== undefined && worker !== undefined);
      await Cluster.form(hosts, { managers: 3 });
      await voters(hosts, 3);
      await one.createNetwork("red", { subnet: "10.64.0.0/14" });
      await one.addWorkload("gone", ["red"], { name: "gone" });
      const to = await three.addWorkload("to", ["red"], { name: "to" });
      const from = await worker.addWorkload("from", ["red"], { name: "from" });
      const pinger = await Pinger.start(from, to.ip);
      const writer = new Writer(worker, "writer");
      await writer.goesOn();
      const before = await clusterOf(one);
      // One of them leads, and the others ask it.
      for (const host of [one, two, three]) {
        assert.match(await host.must("backup", "/run/cluster.backup"), /^AGTBAK-1-\S+\n$/);
      }

      await Promise.all([one, two].map((host) => host.killAgent()));
      const refused = await three.socket.request("POST", "/v1/networks", { name: "minority" });
      assert.equal(refused.status, 503, JSON.stringify(refused.body));
      const running = await three.agent("init", "--recover");
      assert.match(running.stderr, /The agent is still running \(process \d+\)\. Stop it first/);
      await three.killAgent("TERM");
      const looked = await three.must("init", "--recover", "--dry-run");
      assert.match(looked, /nothing has been changed.*Would discard: 2 managers \(host1, host2\)/s);
      const said = await three.must("init", "--recover");
      assert.match(
        said,
        /generation 1\.\nKept: 2 nodes, 1 network, \d+ endpoints, as of revision \d+/,
      );
      assert.match(said, /Discarded: 2 managers \(host1, host2\) with 1 endpoint; \d+ join tokens/);
      await writer.goesOn();
      await Promise.all([three, worker].map((host) => host.ready()));
      const after = await clusterOf(three);
      assert.equal(after.id, before.id);
      assert.notEqual(after.incarnation, before.incarnation);
      const incarnation = { generation: 1, id: after.incarnation };
      assert.deepEqual(recordOf(worker).incarnation, incarnation);
      const status = JSON.parse((await worker.agent("status", "--json")).stdout);
      assert.deepEqual(status.incarnation, incarnation);
      assert.deepEqual(recordOf(worker).managers.map(({ id }) => id), [recordOf(three).nodeId]);
      assert.equal((await three.agent("node", "inspect", "host1")).status, 1);

      // Both are a majority of the earlier incarnation, and one of them leads it. If they could reach the third one
      // before the election, they would learn that they are not members.
      for (const host of [one, two]) {
        await host.sh(`ip route add unreachable ${three.address}/32`);
        host.startAgent();
      }
      const stale = await leaderOf([one, two]);
      assert.equal((await clusterOf(stale)).incarnation, before.incarnation);
      for (let second = 0; second < TEMPTED_MS / 1000; second++) {
        await pause(1000);
        await writer.goesOn();
      }
      assert.equal((await statusOf(worker)).leaderAddress, recordOf(three).controlAddress);
      const managers = await three.socket.get<ManagersView>("/v1/managers");
      assert.deepEqual(managers.items.map(({ hostname }) => hostname), ["host3"]);

      await writer.stop();
      await sendTo(worker, [one, two]);
      await waitFor("the stale leader to learn that the cluster was recovered", () => {
        return /recovered or restored without it/.test(stale.log(1000));
      });
      await pause(TEMPTED_MS);
      assert.equal((await statusOf(worker)).connected, false);
      assert.deepEqual(recordOf(worker).incarnation, { generation: 1, id: after.incarnation });
      await sendTo(worker, [one, two, three]);
      await worker.ready();
      assert.equal((await statusOf(worker)).leaderAddress, recordOf(three).controlAddress);

      for (const host of [one, two]) await host.sh(`ip route del unreachable ${three.address}/32`);
      // One of them alone cannot lead. It finds the new leader, and learns that it is not a member.
      await two.killAgent();
      const pid = one.agentPid();
      await waitFor("the old manager to learn that it was removed", () => !one.processRuns(pid));
      assert.match(one.log(100), /This node was removed from the cluster/);
      await one.must("leave", "--force");
      const { token } = await three.createToken({ role: "manager" });
      await one.must("join", three.address, "--token", token);
      await voters([one, three], 2);
      assert.notEqual(await managerOf(one), null);

      assert.deepEqual((await pinger.stop()).lost, []);
      await assertNothingLost([three, one], [writer]);
    }),
);

Deno.test(
  "all managers are lost: a new host restores a backup, and the workers follow it",
  sanitized,
  () =>
    withHosts(4, async (_lab, hosts) => {
      const [one, worker, other, fresh] = hosts;
      assert(
        one !== undefined && worker !== undefined && other !== undefined && fresh !== undefined,
      );
      const members = [one, worker, other];
      await Cluster.form(members);
      await one.createNetwork("red");
      const to = await worker.addWorkload("to", ["red"], { name: "to" });
      const from = await other.addWorkload("from", ["red"], { name: "from" });
      await one.addWorkload("gone", ["red"], { name: "gone" });
      assert.match((await worker.agent("backup", "/run/b")).stderr, /not-permitted/);
      const key = (await one.must("backup", "/run/cluster.backup")).trim();
      assert.match((await one.agent("backup", "/run/cluster.backup")).stderr, /File exists/);
      await one.createNetwork("late");
      const late = await other.addWorkload("late", ["late"], { name: "late" });
      assert(await from.reaches(to.ip));
      const before = await clusterOf(one);
      const logs = members.map((host) => host.log(10_000)).join("\n");
      assert.doesNotMatch(logs, /AGTBAK/);
      const pinger = await Pinger.start(from, to.ip);

      const backup = Deno.readFileSync(one.lab.path("/run/cluster.backup"));
      await one.killAgent();
      await one.sh(`cd ${STATE_DIR} && rm -r store tls node.json`);
      const put = (bytes: Uint8Array) => Deno.writeFileSync(fresh.lab.path("/run/b"), bytes);
      const restore = (recoveryKey: string) =>
        fresh.lab.output(
          [
            "env",
            `AGENT_RECOVERY_KEY=${recoveryKey}`,
            ...agentCommand("init", "--restore", "/run/b"),
          ],
        );
      const files = () => fresh.sh(`ls -A ${STATE_DIR} /run/agent 2>/dev/null || true`);
      put(backup.subarray(0, backup.length - 1));
      assert.match((await restore(key)).stderr, /backup is damaged or truncated/);
      put(backup);
      const wrong = await restore(key.replace(/.{7}$/, "aaaaaaa"));
      assert.match(wrong.stderr, /Invalid recovery key \(its checksum does not match/);
      assert.equal(wrong.status, 1);
      assert.doesNotMatch(await files(), /node\.json|store|tls|sock/);
      const restored = await restore(key);
      assert.equal(restored.status, 0, restored.stderr);
      assert.match(restored.stdout, /Kept: 3 nodes, 1 network, 2 endpoints, as of revision \d+/);
      assert.match(restored.stdout, /Discarded: 1 manager \(host1\) with 1 endpoint/);
      const environment = Deno.readTextFileSync(
        fresh.lab.path(`/proc/${fresh.agentPid()}/environ`),
      );
      assert.doesNotMatch(environment, /AGTBAK/, "the running agent does not have the key");

      assert.equal((await statusOf(worker)).connected, false);
      const noHost = await worker.agent("follow", "192.0.2.99");
      assert.equal(noHost.status, 4, noHost.stderr);
      for (const host of [worker, other]) {
        assert.match(await host.must("follow", fresh.address), /this host now uses it/);
      }
      await Promise.all([worker, other].map((host) => host.ready()));
      const after = await clusterOf(fresh);
      assert.equal(after.id, before.id);
      assert.notEqual(after.incarnation, before.incarnation);
      assert.deepEqual(recordOf(worker).incarnation, { generation: 1, id: after.incarnation });
      assert.deepEqual((await pinger.stop()).lost, []);

      // Changes after the backup are gone. Everything in the backup works, and new endpoints can be made.
      assert.equal((await other.agent("endpoint", "ls", "late")).status, 1);
      await waitFor("the late workload to be detached", async () => {
        return !/eth0/.test(await late.sh("ip -o link"));
      });
      const newcomer = await fresh.addWorkload("new", ["red"], { name: "new" });
      assert(await newcomer.reaches(to.ip));
      assert(await from.reaches(newcomer.ip));
      await worker.killAgent();
      await worker.restartAgent();
      assert.equal((await statusOf(worker)).leaderAddress, recordOf(fresh).controlAddress);
    }),
);

Deno.test(
  "after a recovery that is killed at any moment, either the old or the new cluster works",
  sanitized,
  () =>
    withHosts(1, async (_lab, [host]) => {
      assert(host !== undefined);
      await host.must("init");
      await host.createNetwork("red");
      let generation = 0;
      for (let kill = 0; kill < KILLS; kill++) {
        await host.killAgent();
        // Not a wait for a condition: the kill must come at a random moment, from the start until the agent runs.
        const seconds = (Math.random() * LATEST_KILL_S).toFixed(2);
        await host.sh(
          `${
            agentCommand("init", "--recover", "--foreground").join(" ")
          } >/dev/null 2>&1 </dev/null & recovery=$!
          sleep ${seconds}; kill -KILL $recovery; wait $recovery || true`,
        );
        await host.restartAgent();
        const { incarnation } = await clusterOf(host);
        const record: NodeRecord["incarnation"] = recordOf(host).incarnation;
        assert.equal(record?.id, incarnation, `killed after ${seconds} s`);
        assert(record.generation === generation || record.generation === generation + 1);
        generation = record.generation;
        assert.equal((await host.list("networks")).length, 1);
        assert.deepEqual((await host.sh(`ls ${STATE_DIR}`)).match(/store\S*/g), ["store"]);
      }
    }),
);
