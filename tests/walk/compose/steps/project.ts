/** What a user does to the Compose project as a whole, and prunes. */
import assert from "node:assert/strict";
import { namesOf, observeDocker, saveProject } from "../docker.ts";
import { BACK, CACHE, SIDECAR } from "../model.ts";
import type { ComposeWalk, Step } from "../walk.ts";

function requireStartable(walk: ComposeWalk): void {
  walk.require(walk.model.services.every((one) => walk.model.canStart(one)));
}

async function compose(walk: ComposeWalk, args: string): Promise<void> {
  const oneByOne = walk.model.services.map(({ service }) => `docker compose up -d ${service}`);
  await walk.startTogether(`docker compose ${args}`, oneByOne.join(" && "));
  walk.model.markStarted(walk.model.services);
}

function edit(walk: ComposeWalk, change: string): void {
  walk.note(`# compose.yaml: ${change}`);
  saveProject(walk);
}

export const projectSteps: Record<string, Step> = {
  "the project restarts": {
    weight: 3,
    offline: true,
    async run(walk) {
      walk.require(walk.model.services.every(({ state }) => state === "running"));
      await compose(walk, "restart");
      return [SIDECAR];
    },
  },

  "the project is recreated": {
    weight: 3,
    offline: true,
    async run(walk) {
      requireStartable(walk);
      const goesDown = walk.chance(0.5);
      if (goesDown) await walk.sh("docker compose down");
      await compose(walk, goesDown ? "up -d" : "up -d --force-recreate");
    },
  },

  "the project's network gets a label": {
    weight: 2,
    async run(walk) {
      walk.model.backOptions = { labels: { edit: `${++walk.counts.edits}` } };
      edit(walk, `${BACK} gets a label`);
      await compose(walk, "up -d");
    },
  },

  "a service gets a new alias": {
    weight: 3,
    offline: true,
    async run(walk) {
      requireStartable(walk);
      const alias = `store${++walk.counts.edits}`;
      walk.model.container("app-db-1").networks.get(BACK).aliases = [alias];
      edit(walk, `db has the alias ${alias}`);
      await compose(walk, "up -d");
    },
  },

  "an edit is refused, and undone": {
    weight: 1,
    async run(walk) {
      const { model } = walk;
      // Compose ignores edits of a network, unless it is new enough to label that with a hash.
      const { networks } = await observeDocker(walk);
      walk.require(networks.some(({ Labels }) => Labels?.["com.docker.compose.config-hash"]));
      const before = model.backOptions;
      model.backOptions = { ...before, internal: true };
      edit(walk, `${BACK} is internal`);
      assert.match((await walk.attempt("docker compose up -d")).output, /is not internal/);
      model.backOptions = before;
      edit(walk, `${BACK} is no longer internal`);
      await compose(walk, "up -d");
      return model.services.map(({ name }) => name);
    },
  },

  "networks are pruned": {
    weight: 6,
    offline: true,
    async run(walk) {
      await walk.sh("docker network prune -f");
    },
  },

  "the system is pruned": {
    weight: 2,
    offline: true,
    async run(walk) {
      const { model } = walk;
      await walk.sh("docker system prune -f");
      model.markRemoved(model.containers.filter(({ state }) => state === "stopped"));
    },
  },

  "everything stops, is pruned, and starts": {
    weight: 2,
    offline: true,
    async run(walk) {
      const { model } = walk;
      const all = model.running.filter(({ name }) => name !== CACHE);
      const byHand = all.filter(({ service }) => service === undefined);
      const isWhole = model.services.every(({ state }) => state === "running");
      const command = isWhole && walk.pick(["start", "up -d"]);
      await walk.sh(`docker stop ${namesOf(all)}; docker network prune -f`);
      if (command) await compose(walk, command);
      await walk.sh(`docker start ${namesOf(command ? byHand : all)}`);
      model.markStarted(all);
    },
  },
};
