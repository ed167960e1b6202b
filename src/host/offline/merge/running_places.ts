/** The last step of the merge: a kept place counts only while its host says that it runs. All pure. */
import { grouping, view } from "../../../base/mod.ts";
import type {
  IngressHost,
  IngressPort,
  ProjectedEndpoint,
  ProjectedNetwork,
  Projection,
} from "../../../model/mod.ts";
import { BY_NODE, hostsOf, isForIpv6, isSamePort, reachIn } from "../../../protocol/mod.ts";

const running = view<ProjectedEndpoint, ProjectedEndpoint>({
  show: (one) => one.isKept === true ? [] : [one],
});

const BY_RESUMPTION = grouping<ProjectedEndpoint>(({ isKept, keptPorts }) =>
  keptPorts && isKept !== true ? ["with ports"] : []
);

/** Leaves the stopped places out, and gives the resumed ones their ingress ports. Without any, it is the same object. */
export function withRunningPlaces<Merged extends Projection>(projection: Merged): Merged {
  const networks = projection.networks.map(runningOn);
  if (networks.every((one, at) => one === projection.networks[at])) return projection;
  return { ...projection, networks, ...resumedIngress({ ...projection, networks }) };
}

/** Leaves out the plain networks on which this host has only stopped places. An encrypted one stays, and follows its keys. */
export function withoutIdleNetworks<Merged extends Projection>(projection: Merged): Merged {
  const networks = projection.networks.filter(({ encryption, endpoints }) =>
    encryption !== null || BY_NODE.of(endpoints, projection.node.id).length > 0
  );
  return networks.length === projection.networks.length ? projection : { ...projection, networks };
}

function runningOn(network: ProjectedNetwork): ProjectedNetwork {
  const endpoints = running(network.endpoints);
  const isSame = endpoints.length === network.endpoints.length && resumedOn(network).length === 0;
  return isSame ? network : { ...network, endpoints };
}

function resumedOn({ endpoints }: ProjectedNetwork): readonly ProjectedEndpoint[] {
  return BY_RESUMPTION.of(endpoints, "with ports");
}

/**
 * A workload's own host serves its ingress ports in any case. The near hosts of a plain network lead them there, too. All other
 * ways need transit keys or node indexes, which only the leader has.
 */
function resumedIngress(projection: Projection): Pick<Projection, "ingress" | "ingressHosts"> {
  const reachOf = reachIn(projection);
  const hosts = new Map(projection.ingressHosts.map((host) => [host.nodeId, host]));
  const added: IngressPort[] = [];
  const isNear = (one: Pick<IngressHost, "nodeId" | "vtepAddress">): boolean =>
    reachOf(one)?.side === "near" && !one.vtepAddress.includes(":");
  for (const network of projection.networks) {
    const { encryption, endpoints, mtuBytes } = network;
    const resumed = encryption === null && !network.isReverted ? resumedOn(network) : [];
    if (resumed.length === 0) continue;
    for (const host of hostsOf(endpoints).filter(isNear)) {
      if (!hosts.has(host.nodeId)) hosts.set(host.nodeId, { ...host, mtuBytes });
    }
    for (const { vtepAddress, keptPorts = [] } of resumed.filter(isNear)) {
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
