import type { Endpoint, NetworkService, NodeFacts, PublishedPort } from "../../../model/mod.ts";
import { isSamePort, Level, replicasOf } from "../../../protocol/mod.ts";
import type { Tables } from "../tables.ts";

/** An ingress port with the endpoints behind it, and the service that has published it. */
export type ServedPort = readonly [
  port: Pick<PublishedPort, "protocol" | "hostPort">,
  endpoints: readonly Endpoint[],
  service?: NetworkService,
];

/** Whether a host's replicas can serve published ports. An older host would drop the connections for them. */
export function servesPublishedPorts(facts: NodeFacts | undefined): boolean {
  return (facts?.featureLevel ?? 0) >= Level.services;
}

/** Whether an endpoint or a service publishes a port on every host. The service need not have a replica. */
export function hasIngressPorts(tables: Tables): boolean {
  return tables.services.published().length + ingressPortsOf(tables).length > 0;
}

/** All ingress ports that have an endpoint: first those of endpoints, then those of services. */
export function ingressPortsOf(tables: Tables): readonly ServedPort[] {
  const ofServices = tables.services.published().flatMap((service): ServedPort[] => {
    const replicas = replicasOf(service, tables.networkIndex(service.networkId).endpoints.table())
      .filter((one) =>
        one.spoke === undefined &&
        servesPublishedPorts(tables.nodes.get(one.nodeId)?.facts)
      );
    const { published = [] } = service;
    // A port for both families is there twice.
    return replicas.length === 0
      ? []
      : published.filter((port) => published.find((one) => isSamePort(one, port)) === port).map((
        port,
      ) => [port, replicas, service]);
  });
  return [...tables.ports.ingress(), ...ofServices];
}
