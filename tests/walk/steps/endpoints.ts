/** Commands that put workloads and hosts on networks, and take them off. */
import { type Endpoint, LAN, LISTENERS, NAMES, VPN, without } from "../model.ts";
import { type Steps, type Walk, words } from "../walk.ts";
import { newRequest, remove, start, stop } from "../workloads.ts";

/** Maximum number of workloads. The number of probes grows with its square. */
const MOST_WORKLOADS = 9;

/** A container that runs on would keep its name and its ports in Docker. */
export const canEvict = ({ party }: Endpoint): boolean => party.request?.runtime !== "docker";

/** A manager deletes the endpoints. The workload runs on, and others take its names, addresses and ports. */
export async function evict(walk: Walk, endpoint: Endpoint): Promise<void> {
  const { model } = walk;
  const workload = model.workloads().find((one) => one === endpoint.party);
  const gone = workload === undefined ? [endpoint] : model.forget(workload).endpoints;
  model.endpoints = without(model.endpoints, endpoint);
  for (const { ip } of gone) await walk.unlessRefused(walk.manage(`endpoint rm --force ${ip}`));
}

export async function detach(walk: Walk, endpoint: Endpoint): Promise<void> {
  await walk.agent(endpoint.party.host, `host detach ${endpoint.network.name}`);
  walk.model.endpoints = without(walk.model.endpoints, endpoint);
}

export const endpointSteps = {
  start: {
    weight: 24,
    run(walk, host) {
      walk.require(walk.model.requests.length < MOST_WORKLOADS);
      return start(walk, newRequest(walk, host));
    },
  },
  remove: { weight: 8, run: (walk, host) => remove(walk, walk.pick(walk.model.workloads([host]))) },
  restart: {
    weight: 6,
    async run(walk, host) {
      const { request, endpoints } = await stop(walk, walk.pick(walk.model.workloads([host])));
      await start(walk, request, endpoints);
    },
  },
  move: {
    weight: 4,
    async run(walk, host) {
      const { model } = walk;
      const workload = walk.pick(model.workloads(without(model.online, host)));
      walk.require(without(workload.request.networks, ...model.networksFor(host)).length === 0);
      walk.require(model.spokes.get(host) === model.spokes.get(workload.host));
      const { request, endpoints } = await remove(walk, workload);
      const ports = request.ports.filter(({ isIngress }) => isIngress);
      await start(walk, { ...request, host, ports }, endpoints);
    },
  },
  evict: {
    weight: 4,
    run: (walk) => evict(walk, walk.pick(walk.model.endpoints.filter(canEvict))),
  },
  rename: {
    weight: 3,
    async run(walk, host) {
      const { model } = walk;
      const endpoint = walk.pick(
        model.endpoints.filter((one) => one.party.host === host && !one.open),
      );
      const name = walk.pick(without(NAMES, VPN.via));
      walk.require(
        model.isFree(endpoint.network, name, host) && endpoint.party.request?.runtime !== "docker",
      );
      await walk.manage(`endpoint update ${endpoint.ip} --name ${name}`);
      endpoint.name = name;
    },
  },
  attachHost: {
    weight: 8,
    async run(walk, { name }) {
      const { model } = walk;
      // The LAN's router is chosen more often, because a route needs it.
      const party = walk.pick(model.parties.filter(({ id }) => id === name || id === LAN.via));
      walk.require(model.online.includes(party.host));
      const [network, open] = [walk.pick(model.networksFor(party.host)), walk.some(LISTENERS, 0.5)];
      const flags = words("--json --force", open.map((port) => `--open ${port}`));
      const { ip } = JSON.parse(
        await walk.agent(party.host, `host attach ${network.name} ${flags}`),
      );
      const earlier = model.endpointOf(party, network);
      model.endpoints = model.endpoints.filter((one) => one !== earlier);
      // A repeated command keeps the endpoint, which a backup may have.
      model.endpoints.push(Object.assign(earlier ?? {}, {
        party,
        network,
        ip: earlier?.ip ?? ip,
        name: party.id,
        aliases: [],
        open,
      }));
    },
  },
  detachHost: {
    weight: 6,
    run: (walk, { name }) =>
      detach(walk, walk.pick(walk.model.endpoints.filter(({ party }) => party.id === name))),
  },
} satisfies Steps;
