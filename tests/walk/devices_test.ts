// needs: root vxlan nft rules wireguard
import { Laptop } from "../lab/sites/laptop.ts";
import { check } from "./checks.ts";
import { clusterLife } from "./cluster_life.ts";
import { addOutsider } from "./machines.ts";
import { ROUTER } from "./model.ts";
import { testWalks } from "./run.ts";
import { commands } from "./steps/commands.ts";
import { deviceSteps, enableDevices, reconnect } from "./steps/devices.ts";
import { events } from "./steps/events.ts";
import { createNetwork } from "./steps/networks.ts";

const { start, attachHost, setDefault, removeRule, addIpv6, setMtu } = commands;
const { restartAgent, reboot, flushFirewall } = events;

testWalks("devices have the access that the manual says", {
  file: "devices",
  story: {
    managers: () => 1,
    async begin(walk) {
      const { model, lab, seed } = walk;
      await createNetwork(walk, {
        name: "red",
        isInternal: walk.chance(0.3),
        isEncrypted: false,
        denies: seed % 2 === 1,
      });
      for (const host of model.hosts) await walk.take({ start }, [host]);
      await enableDevices(walk, model.networks[0], walk.pick(model.hosts));
      for (const [at, name] of ["alice", "bob"].entries()) {
        const laptop = await Laptop.start(lab, name, {
          address: `192.0.2.${60 + at}/24`,
          nameServer: ROUTER,
        });
        model.devices.push({ party: await addOutsider(walk, laptop), state: "removed" });
        await walk.take({ add: deviceSteps.add });
        await walk.take({ allow: deviceSteps.allow });
      }
      await check(walk);
    },
    async round(walk) {
      await walk.take(deviceSteps);
      await walk.take({ attachHost, setDefault, removeRule, addIpv6, setMtu });
      await walk.take(deviceSteps);
      await check(walk);
      const { host } = walk.model.tunnel;
      const machine = host.lab;
      await walk.take({ restartAgent, reboot, flushFirewall }, [host]);
      // A boot loses the sessions, which would silence a device that has wrongly regained its access.
      if (host.lab !== machine) await host.ready().then(() => reconnect(walk));
      await check(walk);
    },
    async end(walk) {
      await walk.manage("device disable red --force");
      Object.assign(walk.model, { tunnel: undefined, devices: [] });
      await clusterLife.end(walk);
    },
  },
  hosts: 2,
  runtimes: ["netns"],
  encrypts: false,
  seeds: "1",
  steps: 8,
});
