/** docs/network/devices.md: commands for the laptops of a walk. */
import { DEVICE_ENDPOINT, LISTENERS, without } from "../model.ts";
import { words } from "../walk.ts";
import { ruleFlags } from "./networks.ts";

/** Enables devices on a network, or moves its tunnel. */
export async function enableDevices(walk, network, host) {
  await walk.manage(`device enable ${network.name} --node ${host.name} --public ${host.address}`);
  const { items } = await walk.model.managers[0].socket.get("/v1/endpoints?limit=1000");
  walk.model.tunnel = { network, host, ip: items.find(({ name }) => name === DEVICE_ENDPOINT).ip };
}

/** Switches every tunnel off and on, including those of removed devices, at the current device host. */
export async function reconnect(walk) {
  const { devices, tunnel } = walk.model;
  walk.note("# the laptops switch their tunnels off and on");
  for (const { party: { host: laptop } } of devices) {
    await laptop.connect(laptop.file.replace(/(?<=Endpoint = )[\d.]+/, tunnel.host.address));
  }
}

const pickDevice = (walk, ...states) =>
  walk.pick(walk.model.devices.filter(({ state }) => states.includes(state)));
const named = ({ model }, { party }) => `${model.tunnel.network.name} ${party.id}`;

export const deviceSteps = {
  add: {
    weight: 8,
    async run(walk) {
      const [device, group] = [pickDevice(walk, "removed"), walk.pick(["support", "sales"])];
      const laptop = device.party.host;
      await laptop.connect(
        await walk.manage(`device add ${named(walk, device)} --group ${group} --output -`),
      );
      Object.assign(device, { group, ip: laptop.ip, state: "active" });
    },
  },
  remove: {
    weight: 3,
    async run(walk) {
      const device = pickDevice(walk, "active", "suspended");
      const { network } = walk.model.tunnel;
      await walk.manage(`device rm ${named(walk, device)}`);
      device.state = "removed";
      network.rules = network.rules.filter(({ from }) => from !== `device:${device.party.id}`);
    },
  },
  suspend: {
    weight: 4,
    async run(walk) {
      const device = pickDevice(walk, "active");
      if (walk.chance(0.5)) await walk.manage(`device renew ${named(walk, device)} --expires 1s`);
      else await walk.agent(walk.model.tunnel.host, `device block ${named(walk, device)}`);
      device.state = "suspended";
    },
  },
  renew: {
    weight: 4,
    async run(walk) {
      const [device, hasNewKey] = [pickDevice(walk, "active", "suspended"), walk.chance(0.4)];
      const said = await walk.manage(
        words(
          `device renew ${named(walk, device)} --expires 8h`,
          hasNewKey && "--new-key --output -",
        ),
      );
      await device.party.host.connect(hasNewKey ? said : undefined);
      device.state = "active";
    },
  },
  allow: {
    weight: 4,
    async run(walk) {
      const { network } = walk.model.tunnel;
      const { party, group } = pickDevice(walk, "active");
      const names = walk.model.endpointsOn(network).map(({ open, name }) =>
        open ? `host:${name}` : name || "any"
      );
      const rule = {
        from: `device:${walk.pick([party.id, group, "any"])}`,
        to: walk.pick(["any", ...names]),
        port: walk.pick(["", ...LISTENERS]),
        nodes: [],
      };
      await walk.manage(`rule add ${network.name} ${ruleFlags(rule)}`);
      network.rules.push(rule);
    },
  },
  move: {
    weight: 3,
    async run(walk) {
      const { hubs, tunnel } = walk.model;
      await enableDevices(walk, tunnel.network, walk.pick(without(hubs, tunnel.host)));
      await reconnect(walk);
    },
  },
};
