import type { Endpoint, PublishedPort } from "../../../model/mod.ts";
import { isReplicaOf, Level } from "../../../protocol/mod.ts";
import type { Tables } from "../tables.ts";

/** An ingress port with the endpoints behind it. */
type Shared = readonly [Pick<PublishedPort, "protocol" | "hostPort">, readonly Endpoint[]];

/** All ingress ports that have an endpoint: first those of endpoints, then those of services. */
export function ingressPortsOf(tables: Tables): readonly Shared[] {
  const ofServices = tables.services.published().flatMap((service): Shared[] => {
    // An older host would drop the connections for its replicas.
    const replicas = tables.networkIndex(service.networkId).endpoints.ordered().filter((one) =>
      isReplicaOf(service, one) &&
      (tables.nodes.get(one.nodeId)?.facts.featureLevel ?? 0) >= Level.services
    );
    return replicas.length === 0 ? [] : (service.published ?? []).map((port) => [port, replicas]);
  });
  return [...tables.ports.ingress(), ...ofServices];
}
