import { waitFor } from "../lab/cluster/wait.ts";
import { check, checkPlans } from "./checks.ts";
import { hasDocker, leave } from "./machines.ts";
import { without } from "./model.ts";
import type { Story } from "./run.ts";
import { commands } from "./steps/commands.ts";
import { events } from "./steps/events.ts";
import { removeNetwork } from "./steps/networks.ts";
import type { Walk } from "./walk.ts";

/** Minimum number of workloads at the start of a round. An empty cluster passes any check. */
const FEWEST_WORKLOADS = 3;

async function populate(walk: Walk): Promise<void> {
  const { createNetwork, start, attachHost, addRule, addRoute, addService } = commands;
  while (walk.model.networks.length < 2) await walk.take({ createNetwork });
  for (const host of walk.model.hosts) {
    for (const step of [start, walk.pick([start, attachHost]), addRule, addRoute]) {
      if (await walk.attempt(step, host)) await checkPlans(walk);
    }
  }
  await walk.take({ addService });
  await check(walk);
}

/** Users' commands and events in turn. At the end, the cluster is taken apart. */
export const clusterLife: Story = {
  managers: (seed) => seed % 3 === 0 ? 1 : 3,
  begin: populate,
  async round(walk) {
    if (walk.model.workloads().length < FEWEST_WORKLOADS) await populate(walk);
    for (let left = walk.pick([1, 3, 5]); left > 0; left--) {
      await walk.take(commands);
      await checkPlans(walk);
    }
    if (walk.chance(0.2)) await check(walk);
    await walk.take(events);
    await check(walk);
  },
  async end(walk) {
    const { networks, hosts, managers: [last] } = walk.model;
    for (const network of networks) await removeNetwork(walk, network);
    await check(walk);
    for (const host of hosts) {
      await waitFor(
        `${host.name} to have no network`,
        () => host.sh("! ls /run/netns/agent-* && ! ip -br link | grep ^ag-"),
      );
    }
    if (hasDocker(walk)) return;
    for (const host of without(hosts, last)) await leave(walk, host);
    await leave(walk, last, "--force");
  },
};
