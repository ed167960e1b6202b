/** Puts into a projection what this host has found out about its peers by packets. Pure. */
import type { PeerLiveness, ProjectedNetwork, Projection } from "../../../model/mod.ts";
import {
  absenceOf,
  activeRouterOf,
  endpointsOfNodes,
  hostsOf,
  livenessKey,
  readinessRecordOf,
  workingRoutersOf,
} from "../../../protocol/mod.ts";

/** Its digest stays. Without a standby route or a failed peer, it is the same object. */
export function withLiveness(projection: Projection, liveness: PeerLiveness): Projection {
  const { unreachable, suspected, lost, unheard } = liveness;
  if (unreachable.size + unheard.size === 0 && !projection.networks.some(hasStandbys)) {
    return projection;
  }
  const absent = new Map(projection.absent?.map((one) => [one.id, one]));
  for (const network of projection.networks) {
    const failed = hostsOf(network.endpoints).map(({ nodeId }) => nodeId).filter((nodeId) =>
      [unreachable, unheard].some((some) => some.has(livenessKey(network.id, nodeId)))
    );
    for (const { id, nodeId } of endpointsOfNodes(network.endpoints, failed)) {
      const key = livenessKey(network.id, nodeId);
      const isDead = unreachable.has(key) && !suspected?.has(key);
      const echoes = !isDead ? "unheard" : lost?.has(key) ? "lost" : "unreachable";
      const entry = absenceOf(id, { ...readinessRecordOf(absent.get(id)), echoes });
      if (entry !== undefined) absent.set(id, entry);
    }
  }
  return {
    ...projection,
    networks: projection.networks.map((network) => withRouters(network, liveness)),
    ...(absent.size > 0 && { absent: [...absent.values()] }),
  };
}

/** If no router works, the active one stays: this host's own link may be what has failed. */
function withRouters(network: ProjectedNetwork, liveness: PeerLiveness): ProjectedNetwork {
  if (!hasStandbys(network)) return network;
  const routes = (network.routes ?? []).map((route) => {
    if (route.routers === undefined) return route;
    const chosen = workingRoutersOf(network.id, route, liveness)[0] ??
      activeRouterOf(route, liveness);
    return { ...route, endpointId: chosen?.endpointId ?? route.endpointId };
  });
  return { ...network, routes };
}

function hasStandbys({ routes = [] }: ProjectedNetwork): boolean {
  return routes.some(({ routers }) => routers !== undefined);
}
