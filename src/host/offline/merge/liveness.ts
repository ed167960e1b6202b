/** Puts into a projection what this host has found out about its peers by packets. Pure. */
import type { PeerLiveness, ProjectedNetwork, Projection } from "../../../model/mod.ts";
import { activeRouterOf, livenessKey, workingRoutersOf } from "../../../protocol/mod.ts";

/** Its digest stays. Where nothing has failed, it is the same object. */
export function withLiveness(projection: Projection, liveness: PeerLiveness): Projection {
  const { unreachable, unheard, unfit, takeovers } = liveness;
  if (unreachable.size + unheard.size + unfit.size + takeovers.size === 0) return projection;
  const absent = new Map(projection.absent?.map((one) => [one.id, one]));
  for (const network of projection.networks) {
    for (const { id, nodeId } of network.endpoints) {
      const key = livenessKey(network.id, nodeId);
      if (unreachable.has(key) && absent.get(id)?.reason !== "drained") {
        absent.set(id, { id, reason: "unreachable" });
      } else if (unheard.has(key) && !absent.has(id)) absent.set(id, { id, reason: "silent" });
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
  if (!network.routes?.some(({ routers }) => routers)) return network;
  const routes = network.routes.map((route) => {
    const chosen = workingRoutersOf(network.id, route, liveness)[0] ??
      activeRouterOf(route, liveness);
    return { ...route, endpointId: chosen?.endpointId ?? route.endpointId };
  });
  return { ...network, routes };
}
