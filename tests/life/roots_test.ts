// needs: root vxlan
import assert from "node:assert/strict";
import { agentCommand, Cluster, type ClusterHost, withHosts } from "../e2e/cluster.ts";
import { voters } from "../e2e/managers.ts";
import { Pinger } from "../e2e/pinger.ts";
import { waitFor } from "../e2e/wait.ts";
import { movedFrom, onlyPending, readFile, ROOTS } from "../pki/authority.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

Deno.test(
  "a manager, a worker and an operator heal after two rotations, although the quorum needs that manager",
  sanitized,
  () =>
    withHosts(6, async (_lab, hosts) => {
      const [one, two, three, worker, removed, laptop] = hosts;
      assert(one && two && three && worker && removed && laptop);
      await Cluster.form(hosts.slice(0, 5), { managers: 3 });
      await voters(hosts, 3);
      const operator = (...args: string[]) => laptop.lab.exec("env", "HOME=/run", ...agentCommand(...args));
      const [, login = ""] = /agent (login .*)/.exec(await one.must("operator", "add", "alice")) ?? [];
      await operator(...login.split(" "));
      const first = readFile(one, ROOTS);
      await Promise.all([three, worker, removed].map((host) => host.killAgent()));
      await one.must("node", "rm", removed.name);
      for (let round = 0; round < 2; round++) {
        const before = readFile(one, ROOTS);
        await one.must("ca", "rotate");
        await onlyPending(one, three, worker);
        await waitFor("the advice", async () => /agent ca give-up host3 host4/.test((await one.agent("doctor")).stdout));
        await one.must("ca", "give-up", three.name, worker.name);
        await movedFrom(before, [one, two]);
      }
      await one.killAgent();
      for (const host of [three, worker, removed]) host.startAgent();
      await movedFrom(first, [two, three, worker]);
      await onlyPending(two);
      await operator("network", "create", "red");
      await waitFor("the removed host to learn it", () => /This node was removed/.test(removed.log(100)));
    }),
);

/** Makes a backup, runs `change`, and restores the backup on a fresh host. `follow` gets the new `agent ca status`. */
function withOldBackup(
  change: readonly string[],
  follow: (worker: ClusterHost, address: string, said: string) => Promise<unknown>,
): Promise<void> {
  return withHosts(4, async (_lab, [one, worker, other, fresh]) => {
    assert(one && worker && other && fresh);
    await Cluster.form([one, worker, other]);
    await one.createNetwork("red");
    const to = await worker.addWorkload("to", ["red"]);
    const from = await other.addWorkload("from", ["red"]);
    const key = (await one.must("backup", "/run/backup")).trim();
    const pinger = await Pinger.start(from, to.ip);
    await one.must(...change);
    await movedFrom("", [one, worker, other]);
    await one.killAgent();
    Deno.writeFileSync(fresh.lab.path("/run/backup"), Deno.readFileSync(one.lab.path("/run/backup")));
    const restore = agentCommand("init", "--restore", "/run/backup");
    await fresh.lab.exec("env", `AGENT_RECOVERY_KEY=${key}`, ...restore);
    const said = await fresh.must("ca", "status");
    for (const host of [worker, other]) await follow(host, fresh.address, said);
    const restored = await movedFrom("", [fresh, worker, other]);
    await fresh.must("ca", "rotate", "--wait");
    await movedFrom(restored, [fresh, worker, other]);
    assert.deepEqual((await pinger.stop()).lost, []);
  });
}

Deno.test("hosts follow a backup from before their renewal", sanitized, () =>
  withOldBackup(["ca", "renew"], (worker, address) => worker.must("follow", address)));

Deno.test("hosts follow a backup from before a rotation only if a person names its root", sanitized, () =>
  withOldBackup(["ca", "rotate", "--wait"], async (worker, address, said) => {
    const roots = readFile(worker, ROOTS);
    assert.match((await worker.agent("follow", address)).stderr, /--root PIN/);
    assert.notEqual((await worker.agent("follow", address, "--root", "a".repeat(52))).status, 0);
    assert.equal(readFile(worker, ROOTS), roots);
    await worker.must("follow", address, "--root", /Root 0 +(\w+)/.exec(said)?.[1] ?? "");
  }));
