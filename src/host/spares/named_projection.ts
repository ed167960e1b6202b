/**
 * Puts the names and ports of spares into a projection. A host gains no right by that: it could give the same names through
 * the leader, and the leader's rules for names hold. All pure.
 */
import type { Id } from "../../base/mod.ts";
import type {
  EndpointNames,
  ProjectedEndpoint,
  ProjectedNetwork,
  Projection,
  PublishedPort,
} from "../../model/mod.ts";
import { sharesName } from "../../protocol/mod.ts";
import type { SpareNames } from "./name_message.ts";
import type { Spare, SpareUse } from "./spare.ts";

/** An endpoint with the names that it has or wants. */
type Claim = EndpointNames & { readonly nodeId: Id };

/** The names of a claim that the leader would refuse because of a different endpoint. */
export function takenNames(claim: Claim, other: Claim): readonly string[] {
  const { name, aliases } = claim;
  const hasName = name !== null &&
    (sharesName(claim)
      ? other.name === name && (!sharesName(other) || other.nodeId === claim.nodeId)
      : other.name === name || other.aliases.includes(name));
  return [
    ...hasName ? [name] : [],
    ...aliases.filter((alias) => other.name === alias && !sharesName(other)),
  ];
}

/** Whether two ports of a host have the same number. */
export function isSamePort(
  ...[one, other]: readonly Pick<PublishedPort, "protocol" | "hostPort">[]
): boolean {
  return one?.protocol === other?.protocol && one?.hostPort === other?.hostPort;
}

/**
 * The projection that the kernel should have. Its digest stays. Where nothing is named, it is the same object.
 *
 * @param heard by peer
 */
export function withSpareNames(
  projection: Projection,
  own: readonly Spare[],
  heard: ReadonlyMap<Id, SpareNames>,
): Projection {
  const uses = new Map(own.flatMap(({ id, use }) => use === null ? [] : [[id, use]]));
  if (uses.size === 0 && heard.size === 0) return projection;
  const useOf = ({ id, nodeId, isSpare }: ProjectedEndpoint): SpareUse | undefined => {
    if (isSpare !== true) return undefined;
    if (nodeId === projection.node.id) return uses.get(id);
    const names = heard.get(nodeId)?.[id];
    return names && { ...names, ports: [] };
  };
  const networks = projection.networks.map((network) =>
    network.spareHosts === undefined ? network : nameNetwork(network, useOf, projection)
  );
  return networks.every((one, at) => one === projection.networks[at])
    ? projection
    : { ...projection, networks };
}

function nameNetwork(
  network: ProjectedNetwork,
  useOf: (endpoint: ProjectedEndpoint) => SpareUse | undefined,
  { ingress }: Projection,
): ProjectedNetwork {
  const named = new Map<Id, ProjectedEndpoint>();
  for (const spare of network.endpoints) {
    const use = useOf(spare);
    if (use === undefined) continue;
    const claim = { ...use, nodeId: spare.nodeId };
    const rivals = network.endpoints.filter((other) => takenNames(claim, other).length > 0);
    const taken = rivals.flatMap((other) =>
      other.nodeId === spare.nodeId ? [] : takenNames(claim, other)
    );
    named.set(spare.id, {
      ...spare,
      name: use.name !== null && taken.includes(use.name) ? null : use.name,
      aliases: use.aliases.filter((alias) => !taken.includes(alias)),
      ports: use.ports.filter((port) => !ingress.some((other) => isSamePort(port, other))),
    });
    // The host has given the name anew, so it knows that the earlier workload has ended.
    for (const other of rivals.filter(({ nodeId }) => nodeId === spare.nodeId)) {
      named.set(other.id, { ...other, name: null, aliases: [] });
    }
  }
  if (named.size === 0) return network;
  return { ...network, endpoints: network.endpoints.map((one) => named.get(one.id) ?? one) };
}
