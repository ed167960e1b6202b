/** The last step of the merge: a kept place counts only while its host says that it runs. All pure. */
import type { IngressHost, IngressPort, ProjectedNetwork, Projection } from "../../../model/mod.ts";
import { isForIpv6, isSamePort, reachIn } from "../../../protocol/mod.ts";

/** Leaves the stopped places out, and gives the resumed ones their ingress ports. Without any, it is the same object. */
export function withRunningPlaces<Merged extends Projection>(projection: Merged): Merged {
  const networks = projection.networks.map(runningOn);
  if (networks.every((one, at) => one === projection.networks[at])) return projection;
  return { ...projection, networks, ...resumedIngress({ ...projection, networks }) };
}

/** Leaves out the plain networks on which this host has only stopped places. An encrypted one stays, and follows its keys. */
export function withoutIdleNetworks<Merged extends Projection>(projection: Merged): Merged {
  const networks = projection.networks.filter(({ encryption, endpoints }) =>
    encryption !== null || endpoints.some(({ nodeId }) => nodeId === projection.node.id)
  );
  return networks.length === projection.networks.length ? projection : { ...projection, networks };
}

function runningOn(network: ProjectedNetwork): ProjectedNetwork {
  if (!network.endpoints.some((one) => one.isKept || one.keptPorts)) return network;
  return { ...network, endpoints: network.endpoints.filter(({ isKept }) => isKept !== true) };
}

/**
 * A workload's own host serves its ingress ports in any case. The near hosts of a plain network lead them there, too. All other
 * ways need transit keys or node indexes, which only the leader has.
 */
function resumedIngress(projection: Projection): Pick<Projection, "ingress" | "ingressHosts"> {
  const reachOf = reachIn(projection);
  const hosts = new Map(projection.ingressHosts.map((host) => [host.nodeId, host]));
  const added: IngressPort[] = [];
  for (const { encryption, endpoints, mtuBytes } of projection.networks) {
    if (encryption !== null || !endpoints.some(({ keptPorts }) => keptPorts)) continue;
    const near = endpoints.filter((one) =>
      reachOf(one)?.side === "near" && !one.vtepAddress.includes(":")
    );
    for (const { nodeId, vtepAddress, keptPorts = [] } of near) {
      if (!hosts.has(nodeId)) {
        hosts.set(nodeId, { nodeId, vtepAddress, mtuBytes } satisfies IngressHost);
      }
      for (const port of keptPorts) {
        if (
          isForIpv6(port) || [...projection.ingress, ...added].some((one) => isSamePort(one, port))
        ) continue;
        added.push({
          protocol: port.protocol,
          hostPort: port.hostPort,
          vtepAddresses: [vtepAddress],
          standby: [],
        });
      }
    }
  }
  const { ingress, ingressHosts } = projection;
  return added.length === 0 ? { ingress, ingressHosts } : {
    ingress: [...ingress, ...added],
    ingressHosts: [...hosts.values()].sort((one, other) => one.nodeId < other.nodeId ? -1 : 1),
  };
}
