import { waitFor } from "../../lab/cluster/wait.ts";
import { check } from "../checks.ts";
import { type Network, STANDBY, VPN, without } from "../model.ts";
import type { Step } from "../walk.ts";
import { newRequest, remove, start, stop } from "../workloads.ts";

/** docs/network/failover.md: a standby takes a route over from a workload that ends, and keeps it until a user switches back. */
export const standbyTakesOver: Step = {
  weight: 4,
  async run(walk) {
    const { model } = walk;
    const workloadOf = (name: string, network: Network) =>
      walk.pick(model.workloads().filter((one) => model.endpointOf(one, network)?.name === name));
    const found = model.routes.find(({ to }) => to === VPN);
    const network = found?.network ??
      walk.pick(model.endpoints.filter(({ name }) => name === VPN.via)).network;
    const first = workloadOf(VPN.via, network);
    const route = found ?? { to: VPN, network, host: first.host };
    walk.require(route.host === first.host && !model.spokes.has(first.host));
    const host = walk.pick(
      without(model.hubs, first.host).filter((one) => model.networksFor(one).includes(network)),
    );
    const named = `${network.name} ${VPN.prefix}`;
    const others = without(model.routes, route);

    await start(walk, { ...newRequest(walk, host, [network]), name: STANDBY });
    if (found === undefined) await walk.manage(`route add ${named} --force --via ${VPN.via}`);
    await walk.manage(`route add ${named} --via ${STANDBY} --standby`);
    model.routes = [...others, route];
    await check(walk);

    const { request, endpoints } = await stop(walk, first);
    model.routes = [...others, { ...route, host, via: STANDBY }];
    await waitFor(
      "the takeover",
      async () => (await model.managers[0].must("route", "ls")).includes("took over"),
    );
    await start(walk, request, endpoints);
    await check(walk);

    await walk.manage(`route rm ${named} --node ${host.name}`);
    model.routes = [...others, route];
    await remove(walk, workloadOf(STANDBY, network));
  },
};
