// needs: root vxlan nft rules esp
import { check } from "./checks.ts";
import { clusterLife } from "./cluster_life.ts";
import { testWalks } from "./run.ts";
import { commands } from "./steps/commands.ts";
import { events } from "./steps/events.ts";
import { createNetwork } from "./steps/networks.ts";

testWalks("a network that grows and becomes encrypted follows the manual", {
  file: "later",
  story: {
    ...clusterLife,
    async begin(walk) {
      const { start, attachHost, addRule, addService, grow } = commands;
      await createNetwork(walk, {
        name: "red",
        isInternal: false,
        isEncrypted: false,
        denies: false,
      });
      const growsAfter = walk.pick(walk.model.hosts.slice(0, 2));
      for (const host of walk.model.hosts) {
        for (const step of [start, walk.pick([start, attachHost, addRule, addService])]) {
          await walk.attempt(step, host);
        }
        if (host === growsAfter) await walk.take({ grow });
      }
      await walk.take({ encrypt: events.encrypt });
      await check(walk);
    },
    async round(walk) {
      for (const steps of [commands, events]) await walk.take(steps);
      await check(walk);
    },
    end() {},
  },
  hosts: 3,
  runtimes: ["netns", "exec"],
  encrypts: true,
  seeds: "1",
  steps: 2,
});
