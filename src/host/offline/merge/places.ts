/**
 * Puts into a projection which endpoints run, and under which names. A host gains no right by that: it speaks only of its own
 * endpoints, it could give the same names through the leader, and the leader's rules for names hold. All pure.
 */
import type { Id } from "../../../base/mod.ts";
import type { ProjectedEndpoint, ProjectedNetwork, Projection } from "../../../model/mod.ts";
import { isSamePort, takenNames } from "../../../protocol/mod.ts";
import type { PlaceUse, PlaceUses } from "../../ports.ts";
import type { SpareNames } from "../../spares/spare.ts";

/** Null: the endpoint does not run. Undefined: it is as the leader says. */
type UseOf = (endpoint: ProjectedEndpoint) => PlaceUse | null | undefined;

const NO_USE: PlaceUse = { name: null, aliases: [], ports: [] };

/**
 * Its digest stays. Where the hosts say nothing, it is the same object.
 *
 * @param spareNames by peer
 */
export function withPlaces(
  projection: Projection,
  own: PlaceUses,
  spareNames: ReadonlyMap<Id, SpareNames>,
): Projection {
  if (own.size === 0 && spareNames.size === 0) return projection;
  const useOf: UseOf = ({ id, nodeId, isSpare }) => {
    if (nodeId === projection.node.id) return own.get(id);
    const names = isSpare === true ? spareNames.get(nodeId)?.[id] : undefined;
    return names && { name: names.name, aliases: names.aliases, ports: [] };
  };
  const networks = projection.networks.map((network) => nameNetwork(network, useOf, projection));
  return networks.every((one, at) => one === projection.networks[at])
    ? projection
    : { ...projection, networks };
}

/** Of two claims to a name, the leader's word wins, and then the lower id. So all hosts choose the same winner. */
function nameNetwork(
  network: ProjectedNetwork,
  useOf: UseOf,
  { ingress }: Projection,
): ProjectedNetwork {
  const said = network.endpoints.flatMap((granted) => {
    const use = useOf(granted);
    return use === undefined ? [] : [{ granted, use }];
  });
  if (said.length === 0) return network;
  const merged = new Map(network.endpoints.map((one) => [one.id, one]));
  for (const { granted, use } of said) merged.set(granted.id, withAgreed(granted, use ?? NO_USE));
  const saidIds = new Set(said.map(({ granted }) => granted.id));
  for (const { granted, use } of said) {
    if (use === null) continue;
    const claim = { ...use, nodeId: granted.nodeId };
    const isGranted = use.name === granted.name && use.aliases.join() === granted.aliases.join();
    const taken: string[] = [];
    for (const other of isGranted ? [] : merged.values()) {
      const names = other.id === granted.id ? [] : takenNames(claim, other);
      if (other.nodeId !== granted.nodeId || saidIds.has(other.id)) taken.push(...names);
      // The host has given the name anew, so it knows that the earlier workload has ended.
      else if (names.length > 0) merged.set(other.id, { ...other, name: null, aliases: [] });
    }
    merged.set(granted.id, {
      ...granted,
      name: use.name !== null && taken.includes(use.name) ? null : use.name,
      aliases: use.aliases.filter((alias) => !taken.includes(alias)),
      ports: use.ports.filter((port) =>
        port.mode === "ingress" || !ingress.some((other) => isSamePort(port, other))
      ),
    });
  }
  return { ...network, endpoints: [...merged.values()] };
}

/** The endpoint with only those names on which the leader and its host agree. */
function withAgreed(granted: ProjectedEndpoint, { name, aliases }: PlaceUse): ProjectedEndpoint {
  return {
    ...granted,
    name: granted.name === name ? name : null,
    aliases: granted.aliases.filter((alias) => aliases.includes(alias)),
    ports: [],
  };
}
