/** Hosts that join or are removed between a backup and its restore, as docs/operate/recovery.md describes. */
import assert from "node:assert/strict";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { killAgent, leave, runAgent, statusOf } from "../machines.ts";
import type { Walk } from "../walk.ts";
import { remove } from "../workloads.ts";

/** What the operator does about the hosts once the backup is restored. */
export type Aftermath = () => Promise<void>;

/** Joins with a new token. */
export async function join(walk: Walk, host: ClusterHost): Promise<void> {
  const { token } = JSON.parse(await walk.manage("token create --uses 9 --json"));
  const line = `join ${walk.model.managers[0].address} --site default --token ${token}`;
  await walk.agent(host, line);
  walk.backup?.laterHosts.set(host, line);
}

/** Removes a host that learns of it. It must then stay out, even if the backup lists it. */
export async function removeRunning(walk: Walk, host: ClusterHost): Promise<Aftermath> {
  const { model, backup } = walk;
  const pid = host.agentPid();
  await walk.manage(`node rm ${host.name}`);
  await waitFor(`the agent on ${host.name} to exit`, () => !host.processRuns(pid));
  const isListed = !backup.laterHosts.delete(host);
  for (const workload of model.workloads([host])) {
    await host.sh(`kill -KILL ${workload.pid} || true`);
    model.forget(workload);
  }
  return async () => {
    await assert.rejects(join(walk, host), /was removed from its cluster/);
    if (isListed) await walk.manage(`node rm ${host.name}`);
    await leave(walk, host, "--force");
    model.forgetMember(host);
    await join(walk, host);
    backup.laterHosts.delete(host);
  };
}

/** Removes a host whose agent is off, and that the backup lists. The restore makes it a member again. */
export async function removeUnnoticed(walk: Walk, host: ClusterHost): Promise<Aftermath> {
  await killAgent(walk, host, "KILL");
  await walk.manage(`node rm ${host.name}`);
  return () => runAgent(walk, host);
}

/** Waits until both sides report these hosts as unlisted. Their old tokens must then change nothing. */
export async function expectUnlisted(walk: Walk, hosts: readonly ClusterHost[]): Promise<void> {
  const [manager] = walk.model.managers;
  for (const host of hosts) {
    await waitFor(`${host.name} to be reported as unlisted`, async () => {
      const { items } = await manager.socket.get("/v1/unlisted-hosts");
      return items.some(({ hostname }) => hostname === host.name) &&
        (await statusOf(host)).hostFaults.some(({ code }) => code === "unlisted");
    });
    await assert.rejects(walk.agent(host, walk.backup.laterHosts.get(host)), /keeps its networks/);
  }
}

/** Lets an unlisted host rejoin, and clears away the workloads that have lost their networks. */
export async function rejoin(walk: Walk, host: ClusterHost): Promise<void> {
  await join(walk, host);
  for (const workload of walk.model.workloads([host])) await remove(walk, workload);
  walk.model.forgetMember(host);
}
