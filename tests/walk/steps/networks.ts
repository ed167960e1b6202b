/** Commands that make, change and remove networks, their rules and their routes. */
import { waitFor } from "../../lab/cluster/wait.ts";
import { ALIASES, LAN, LISTENERS, NAMES, type Network, type Rule, VPN, without } from "../model.ts";
import { type Steps, type Walk, words } from "../walk.ts";
import { remove } from "../workloads.ts";
import { canEvict, detach, evict } from "./endpoints.ts";

const stem6Of = (json: string): string | undefined => JSON.parse(json).subnet6?.replace("/64", "");

function update(walk: Walk, { name }: Network, flags: string): Promise<string> {
  return walk.manage(`network update ${name} ${flags}`);
}

export function ruleFlags({ from, to, port, nodes }: Rule): string {
  return words(
    `--from ${from} --to ${to}`,
    port && `--port ${port}`,
    nodes.map(({ name }) => `--node ${name}`),
  );
}

export async function createNetwork(
  walk: Walk,
  wanted: Pick<Network, "name" | "isInternal" | "isEncrypted" | "denies">,
  flags = "",
): Promise<void> {
  const { hosts, spokes } = walk.model;
  const allowedHosts = spokes.size > 0 ? hosts : undefined;
  const json = await walk.manage(words(
    `network create ${wanted.name} --json --if-not-exists`,
    wanted.isInternal && "--internal",
    wanted.isEncrypted && "--encrypted",
    wanted.denies && "--default deny",
    walk.chance(0.3) && "--ipv6",
    (allowedHosts ?? []).map(({ name }) => `--allow-node ${name}`),
    flags,
  ));
  const stem = JSON.parse(json).subnet.replace("0/24", "");
  walk.model.networks.push({
    ...wanted,
    stem,
    stem6: stem6Of(json),
    rules: [],
    services: [],
    allowedHosts,
  });
}

/** Removes a network and all that is on it. */
export async function removeNetwork(walk: Walk, network: Network): Promise<void> {
  const { model } = walk;
  const stranded = model.endpointsOn(network).filter(({ party }) =>
    !model.online.includes(party.host)
  );
  walk.require(stranded.every(canEvict));
  walk.require(model.stopped.every(({ request }) => !request.networks.includes(network)));
  for (const endpoint of stranded) await evict(walk, endpoint);
  for (const workload of model.workloads()) {
    if (workload.request.networks.includes(network)) await remove(walk, workload);
  }
  for (const endpoint of model.endpointsOn(network)) await detach(walk, endpoint);
  // A killed workload cannot wait until the leader has heard of its end.
  const manager = model.managers.find((host) => model.online.includes(host));
  await waitFor(`${network.name} to have no workloads`, async () => {
    const { items } = await manager.socket.get(`/v1/networks/${network.name}/endpoints`);
    return items.every(({ isSpare }) => isSpare);
  });
  await walk.manage(`network rm ${network.name}`);
  model.networks = without(model.networks, network);
  model.routes = model.routes.filter((route) => route.network !== network);
}

export const networkSteps = {
  createNetwork: {
    weight: 8,
    run(walk) {
      const { networks } = walk.model;
      return createNetwork(walk, {
        name: walk.pick(without(["red", "green", "blue"], ...networks.map(({ name }) => name))),
        isInternal: walk.chance(0.2),
        isEncrypted: walk.equipment.encrypts && (networks.length === 0 || walk.chance(0.7)),
        denies: networks.length > 0 && walk.chance(0.5),
      }, walk.chance(0.7) ? "--spare 2" : "");
    },
  },
  removeNetwork: { weight: 2, run: (walk) => removeNetwork(walk, walk.pick(walk.model.networks)) },
  setDefault: {
    weight: 6,
    async run(walk) {
      const network = walk.pick(walk.model.networks);
      const verdict = walk.pick(["allow", "count", "deny", "deny"]);
      await update(walk, network, `--default ${verdict}`);
      network.denies = verdict === "deny";
    },
  },
  addIpv6: {
    weight: 2,
    async run(walk) {
      const network = walk.pick(walk.model.networks.filter(({ stem6 }) => stem6 === undefined));
      network.stem6 = stem6Of(await update(walk, network, "--ipv6 --json"));
    },
  },
  grow: {
    weight: 4,
    async run(walk) {
      const network = walk.pick(walk.model.networks.filter(({ addedStems }) => !addedStems));
      // The range leaves the first subnet one address, so new workloads get theirs from the added one.
      const { addedSubnets } = JSON.parse(
        await update(walk, network, `--grow --ip-range ${network.stem}2/32 --json`),
      );
      network.addedStems = addedSubnets.map((subnet) => subnet.replace(/0\/\d+$/, ""));
    },
  },
  setMtu: {
    weight: 2,
    async run(walk) {
      const [network, mtu] = [
        walk.pick(walk.model.networks),
        walk.pick(["1300", "1400", "default"]),
      ];
      await update(walk, network, `--mtu ${mtu}`);
      network.mtuBytes = Number(mtu) || undefined;
    },
  },
  setOption: {
    weight: 4,
    run(walk) {
      const flags = ["--spare 0", "--spare 1", "--spare 3", "--multicast", "--no-multicast"];
      return update(walk, walk.pick(walk.model.networks), walk.pick(flags));
    },
  },
  allowNodes: {
    weight: 2,
    async run(walk, host) {
      const { model } = walk;
      const network = walk.pick(model.networks);
      const users = [
        ...model.endpointsOn(network).map(({ party }) => party),
        ...model.requests.filter(({ networks }) => networks.includes(network)),
        ...model.routes.filter((route) => route.network === network),
      ];
      const hosts = [...new Set([host, ...users.map((user) => user.host)])];
      await update(walk, network, words(hosts.map(({ name }) => `--allow-node ${name}`)));
      network.allowedHosts = hosts;
    },
  },
  allowAny: {
    weight: 3,
    async run(walk) {
      // That would shut the spokes out.
      walk.require(walk.model.spokes.size === 0);
      const network = walk.pick(walk.model.networks.filter(({ allowedHosts }) => allowedHosts));
      await update(walk, network, "--allow-any");
      delete network.allowedHosts;
    },
  },
  rotateKeys: {
    weight: 8,
    run(walk) {
      // The command waits for all members.
      walk.require(walk.model.isWhole);
      const { name } = walk.pick(walk.model.networks.filter(({ isEncrypted }) => isEncrypted));
      return walk.manage(`network rotate ${name}`);
    },
  },
  addRule: {
    weight: 14,
    async run(walk) {
      const network = walk.pick(walk.model.networks);
      const present = walk.model.endpointsOn(network).flatMap(({ open, name, aliases, party }) => {
        if (open) return `host:${name}`;
        const spoke = walk.model.spokes.get(party.host);
        if (spoke === undefined) return [name || "any", ...aliases];
        return [name, ...aliases].filter(Boolean).flatMap((
          one,
        ) => [one, `spoke:${one}`, `spoke:${one}@${spoke}`]);
      });
      const term = () =>
        walk.pick([...present, "any", "any", walk.pick(NAMES), walk.pick([LAN, VPN]).prefix]);
      const rule: Rule = {
        from: term(),
        to: term(),
        port: walk.pick(["", ...LISTENERS]),
        nodes: [],
      };
      if (
        [...NAMES, ...ALIASES].includes(rule.to) && !rule.from.startsWith("spoke:") &&
        walk.chance(0.3)
      ) {
        rule.nodes = walk.some(walk.model.hubs, 0.6);
      }
      await walk.manage(`rule add ${network.name} ${ruleFlags(rule)}`);
      network.rules.push(rule);
    },
  },
  removeRule: {
    weight: 4,
    async run(walk) {
      const network = walk.pick(walk.model.networks);
      const flags = ruleFlags(walk.pick(network.rules));
      await walk.manage(`rule rm ${network.name} ${flags}`);
      network.rules = network.rules.filter((rule) => ruleFlags(rule) !== flags);
    },
  },
  addRoute: {
    weight: 12,
    async run(walk) {
      const { model } = walk;
      const to = walk.pick(without([LAN, VPN], ...model.routes.map((route) => route.to)));
      const { network, party } = walk.pick(
        model.endpoints.filter(({ name, party }) =>
          name === to.via && !model.spokes.has(party.host)
        ),
      );
      await walk.manage(words(
        `route add ${network.name} ${to.prefix} --force --via ${to.via}`,
        to === LAN && walk.chance(0.4) && "--keep-source",
      ));
      model.routes.push({ to, network, host: party.host });
    },
  },
  removeRoute: {
    weight: 2,
    async run(walk) {
      const route = walk.pick(walk.model.routes);
      await walk.manage(`route rm ${route.network.name} ${route.to.prefix}`);
      walk.model.routes = without(walk.model.routes, route);
    },
  },
} satisfies Steps;
