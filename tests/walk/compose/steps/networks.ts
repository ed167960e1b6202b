/** Networks that come and go, as those of a pipeline do. */
import { namesOf, observeDocker } from "../docker.ts";
import { applyProject, createNetwork } from "../machines.ts";
import { BACK, PREVIEWS } from "../model.ts";
import type { ComposeWalk, Step } from "../walk.ts";
import { chooseJob, runJob } from "./containers.ts";

/** So few that a new network often has the subnet of a deleted one, with or without its name. */
const PREFIXES = ["10.64.11", "10.64.12", "10.64.13"];

const previews = ({ model }: ComposeWalk) =>
  PREVIEWS.flatMap((name) => model.networks.get(name) ?? []);

async function deleteNetwork(walk: ComposeWalk, name: string): Promise<void> {
  const { manager, model } = walk;
  const { far } = model.networks.get(name);
  const prefersForce = walk.chance(0.7);
  // Releases before 0.10.0 lack the option.
  walk.hasForce ??= (await manager.must("network", "rm", "--help")).includes("--force");
  await far.leave();
  await manager.sh(`ip netns delete ${far.name}`);
  const isUsed = model.membersOf(name).some(({ state }) => state === "running");
  if (isUsed && !(prefersForce && walk.hasForce)) {
    const { items } = await manager.socket.get(`/v1/networks/${name}/endpoints`);
    await walk.manage(`endpoint rm ${items.map(({ id }) => id).join(" ")}`);
  }
  await walk.manage(
    `network rm ${isUsed && prefersForce && walk.hasForce ? "--force " : ""}${name}`,
  );
  model.deleteNetwork(name);
}

export const networkSteps: Record<string, Step> = {
  "a network is created": {
    weight: 24,
    async run(walk) {
      const { model } = walk;
      const name = walk.pick(PREVIEWS.filter((one) => !model.networks.has(one)));
      const used = previews(walk).map(({ prefix }) => prefix);
      await createNetwork(walk, {
        name,
        prefix: walk.pick(PREFIXES.filter((prefix) => !used.includes(prefix))),
        deniesEgress: walk.variant("denied egress", 0.4),
        needsLabel: walk.variant("a node label", 0.4),
      });
      if (model.jobs.length > 2) return;
      await walk.until(
        `Docker to have ${name}`,
        async () => (await observeDocker(walk)).networks.some(({ Name }) => Name === name),
      );
      await runJob(walk, chooseJob(walk, name));
    },
  },

  "a network is deleted": {
    weight: 12,
    async run(walk) {
      const { model } = walk;
      const { name } = walk.pick(previews(walk));
      const members = model.membersOf(name);
      const orphans = members.filter(({ networks }) => networks.size === 1);
      const running = orphans.filter(({ state }) => state === "running");
      const isOrderly = walk.chance(0.6);
      walk.require(members.length === orphans.length || !walk.isSkipped("a shared container"));
      const stop = async () => {
        if (running.length > 0) await walk.sh(`docker stop ${namesOf(running)}`);
        model.markStopped(running);
      };
      // Otherwise the agent might start them on the successor.
      if (orphans.length > 0) await walk.sh(`docker update --restart no ${namesOf(orphans)}`);
      for (const orphan of orphans) orphan.restart = "no";
      if (isOrderly) await stop();
      await deleteNetwork(walk, name);
      if (!isOrderly && running.length > 0) {
        await walk.judge.diagnose(running.map((one) => one.name));
        await stop();
      }
      // The successor may have a different subnet.
      const removed = orphans.filter(({ networks }) =>
        networks.get(name).ip !== undefined || walk.isSkipped("a leftover container")
      );
      if (removed.length > 0) await walk.sh(`docker rm ${namesOf(removed)}`);
      model.markRemoved(removed);
    },
  },

  "the project's network is replaced": {
    weight: 2,
    async run(walk) {
      const { model } = walk;
      const [web, db] = model.membersOf(BACK);
      walk.require(web.state === "running" && db.state !== "absent");
      const [{ prefix }, endpoint] = [model.networks.get(BACK), web.networks.get(BACK)];
      await walk.sh(`docker compose stop ${db.service}`);
      model.markStopped([db]);
      await deleteNetwork(walk, BACK);
      await walk.until(`${BACK} to leave ${web.name}`, async () => {
        const { NetworkSettings } = (await observeDocker(walk)).containers.get(web.name);
        return !(BACK in NetworkSettings.Networks) || walk.isSkipped("a shared container");
      });
      web.networks.set(BACK, endpoint);
      await applyProject(walk, prefix);
      // The network has left the container that has another one, so Compose must replace that.
      await walk.sh(`docker compose up -d --no-deps ${db.service}`);
      await walk.sh(`docker compose up -d --no-deps --force-recreate ${web.service}`);
      model.markStarted([web, db]);
    },
  },

  "a network's egress changes": {
    weight: 2,
    async run(walk) {
      const network = walk.pick(previews(walk));
      network.deniesEgress = !network.deniesEgress;
      const action = network.deniesEgress ? "deny" : "allow";
      await walk.manage(`network update ${network.name} --egress ${action}`);
    },
  },
};
