// needs: root vxlan
import assert from "node:assert/strict";
import type { HostStatus } from "../../src/model/mod.ts";
import type { NetworkView } from "../../src/protocol/schema/mod.ts";
import {
  Cluster,
  type ClusterHost,
  STATE_DIR,
  withHosts,
  type Workload,
} from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";

Deno.test("a full disk and too many open files are named, end no agent, and heal", (t) =>
  withHosts(2, async (_lab, [manager, worker]) => {
    assert.ok(manager && worker);
    await Cluster.form([manager]);
    await t.step("a join on a full disk uses no token", async () => {
      const join = ["join", manager.address, "--token", (await manager.createToken()).token];
      await fill(worker, { leftBytes: 4096 });
      assert.match(
        (await worker.agent(...join)).stderr,
        /no space left in \/var\/lib\/agent\. Make room/,
      );
      await makeRoom(worker);
      await worker.must(...join);
    });
    await manager.createNetwork("shop");
    const [near, far] = [
      await manager.addWorkload("near", ["shop"]),
      await worker.addWorkload("far", ["shop"]),
    ];
    const steps = {
      "a worker's disk is full": () => fullWorker(worker, manager),
      "a worker starts with a full /run": () => fullRun(worker, manager),
      "the only manager's disk is full": () => fullManager(manager),
      "no file can be opened": () => noDescriptors(manager, far),
      "more workloads come at once than the limit allows": () => burst(worker),
    };
    for (const [name, step] of Object.entries(steps)) {
      await t.step(name, async () => {
        await step();
        for (const host of [manager, worker]) {
          await host.ready();
          await host.must("exec", "shop", "--", "true");
          assert.doesNotMatch(host.log(1000), /defect|[Ii]nternal error|Uncaught/);
        }
        await waitFor("packets", () => near.reaches(far.ip));
      });
    }
  }));

async function fill(host: ClusterHost, { leftBytes = 0 } = {}): Promise<void> {
  await host.sh(
    `cd ${STATE_DIR}; mount -o remount,size=8m .; cat /dev/zero >ballast; truncate -s -${leftBytes} ballast`,
  );
}

async function makeRoom(host: ClusterHost): Promise<void> {
  await host.sh(`cd ${STATE_DIR}; rm ballast; mount -o remount,size=1g .`);
}

async function fullWorker(worker: ClusterHost, manager: ClusterHost): Promise<void> {
  const ending = await worker.addWorkload("ending", ["shop"]);
  await fill(worker);
  const assertRefused = async () =>
    assert.match(
      (await worker.agent("exec", "shop", "--", "true")).stderr,
      /\/var\/lib\/agent\/attachments\.db: .*full\. Make room/,
    );
  await assertRefused();
  await worker.sh("ip netns delete ending");
  await waitFor(
    "the ended workload to lose its address",
    async () => !(await manager.must("endpoint", "ls", "shop")).includes(ending.ip),
  );
  await worker.killAgent();
  await worker.restartAgent();
  await waitFor(
    "the status to name the disk",
    async () => /free in \/var\/lib\/agent/.test((await worker.agent("status")).stdout),
  );
  await assertRefused();
  await makeRoom(worker);
}

async function fullRun(worker: ClusterHost, manager: ClusterHost): Promise<void> {
  await worker.killAgent();
  // The agent deletes a file of names that it cannot renew, and the boot key would fit into its place.
  await worker.sh(
    "cd /run; rm agent/boot.key agent/projection.json agent/names.json; mount -o remount,size=8m .; ! cat /dev/zero >ballast",
  );
  worker.startAgent();
  const advice = /cannot write its boot key.*Make room/;
  const says = async (host: ClusterHost, command: string) =>
    (await host.agent(command)).stdout.replace(/\s+/g, " ");
  await waitFor(
    "the manager to name the key",
    async () => advice.test(await says(manager, "doctor")),
  );
  await waitFor(
    "the plain network",
    async () => (await worker.socket.get<HostStatus>("/v1/self")).applied,
  );
  const status = await says(worker, "status");
  assert.match(status, /Ready no/);
  assert.match(status, advice);
  await worker.sh("rm /run/ballast");
}

async function fullManager(manager: ClusterHost): Promise<void> {
  await fill(manager);
  const advice = /\/var\/lib\/agent\/store: .*full.* Make room on that disk/;
  assert.match((await manager.agent("network", "create", "refused")).stderr, advice);
  assert.match((await manager.agent("status")).stdout.replace(/\s+/g, " "), advice);
  await manager.killAgent();
  manager.startAgent();
  await waitFor(
    "the next agent to say so, too",
    async () => advice.test((await manager.agent("status")).stdout.replace(/\s+/g, " ")),
  );
  await makeRoom(manager);
  await manager.ready();
  assert.deepEqual((await manager.list<NetworkView>("networks")).map(({ name }) => name), ["shop"]);
}

async function noDescriptors(manager: ClusterHost, workload: Workload): Promise<void> {
  const worker = workload.host;
  const askByTcp = () => workload.tries("dig +tcp +tries=1 +time=3 @10.64.0.1 near.shop");
  const limit = (host: ClusterHost, files: string) =>
    host.sh(`prlimit --pid ${host.agentPid()} --nofile=${files}:`);
  await limit(worker, `$(($(ls /proc/${worker.agentPid()}/fd | wc -l) + 20))`);
  assert.match(
    (await worker.agent("exec", "shop", "--", "true")).stderr,
    /too many open files.*LimitNOFILE/,
  );
  await Promise.all([manager, worker].map(async (host) => {
    // A limit below the number of watched descriptors would also make poll(2) fail.
    await limit(host, "16");
    // Each of these needs a descriptor: a repair, a client of the socket, a client of the control port.
    await host.sh("ip -n agent-shop link delete vxlan0");
    assert.notEqual((await host.agent("status")).status, 0);
    // Meanwhile, all periodic work has its turn.
    await host.sh(`! curl -sk -m 12 https://${manager.address}:7443/healthz`);
  }));
  assert.notEqual((await askByTcp()).status, 0);
  for (const host of [manager, worker]) await limit(host, "4096");
  await waitFor("names by TCP", async () => (await askByTcp()).status === 0);
  await worker.sh(`curl -sSfk -m 30 https://${manager.address}:7443/healthz`);
}

async function burst(worker: ClusterHost): Promise<void> {
  await worker.sh(
    `for i in $(seq 0 59); do ip netns add w$i; done; prlimit --pid ${worker.agentPid()} --nofile=232:`,
  );
  const results = await Promise.allSettled(
    Array.from({ length: 60 }, (_, at) => worker.attachWorkload(`w${at}`, ["shop"])),
  );
  const refusals = results.filter((one) => one.status === "rejected");
  assert.ok(refusals.length > 0 && refusals.length < 60, `${refusals.length} are refused`);
  for (const { reason } of refusals) assert.match(`${reason}`, /too many open files.*LimitNOFILE/);
  assert.deepEqual(await worker.plan(), [], "the agent can still read all workloads");
  await worker.sh(`prlimit --pid ${worker.agentPid()} --nofile=4096:`);
}
