/** Commands that give aliases virtual IPs. */
import { check } from "../checks.ts";
import { ALIASES, LISTENERS, SERVICE_PORT, without } from "../model.ts";
import { type Step, type Steps, words } from "../walk.ts";

export const serviceSteps = {
  addService: {
    weight: 8,
    async run(walk) {
      const { networks } = walk.model;
      const [network, name] = [walk.pick(networks), walk.pick(ALIASES)];
      const ports = [LISTENERS[0], ...walk.some(LISTENERS.slice(1), 0.7)];
      const isPublished = walk.chance(0.5) && !network.isInternal &&
        !networks.some(({ services }) => services.some((one) => one.isPublished));
      const prefersHost = walk.chance(0.3);
      const json = await walk.manage(words(
        `service add ${network.name} ${name} --json`,
        ports.map((port) => `--port ${port}`),
        isPublished && `--publish ${SERVICE_PORT}:80`,
        prefersHost && "--prefer host",
        walk.chance(0.4) && "--check tcp",
      ));
      // A repeated command keeps the address.
      const { ip } = network.services.find((one) => one.name === name) ?? JSON.parse(json);
      network.services = network.services.filter((one) => one.name !== name);
      network.services.push({ name, network, ip, ports, isPublished, prefersHost });
    },
  },
  removeService: {
    weight: 2,
    async run(walk) {
      const network = walk.pick(walk.model.networks);
      const service = walk.pick(network.services);
      await walk.manage(`service rm ${network.name} ${service.name}`);
      network.services = without(network.services, service);
    },
  },
} satisfies Steps;

/** It waits for all hosts, so it needs a whole cluster. */
export const drainAndUndo: Step = {
  weight: 6,
  async run(walk) {
    const { model } = walk;
    const { network, name } = walk.pick(model.networks.flatMap(({ services }) => services));
    const replica = walk.pick(model.named(network, name));
    walk.require(replica.aliases.every((alias) => model.named(network, alias).length > 1));
    walk.require(!replica.party.request?.ports.some(({ isIngress }) => isIngress));
    await walk.manage(`service drain ${replica.ip}`);
    replica.isDrained = true;
    await check(walk);
    await walk.manage(`service drain ${replica.ip} --undo`);
    replica.isDrained = false;
  },
};
