/** Leaves each endpoint only the names that lead to it on this host. So nothing after the merge takes a spoke's name for that of a hub. Pure. */
import type { ProjectedEndpoint, ProjectedNetwork, Projection } from "../../../model/mod.ts";
import { holdersOf, type Spoke, spokeOf } from "../../../protocol/mod.ts";

/** A hub has thousands of these, and few change. */
const nameless = new WeakMap<ProjectedEndpoint, ProjectedEndpoint>();

/** On a hub, the endpoints of spokes have no names. In a spoke, its own names hide those of the hubs. Without spokes, it is the same object. */
export function withSpokeNames<Merged extends Projection>(projection: Merged): Merged {
  const here = spokeOf(projection.node);
  const networks = projection.networks.map((one) => nameNetwork(one, here));
  return networks.every((one, at) => one === projection.networks[at])
    ? projection
    : { ...projection, networks };
}

function nameNetwork(network: ProjectedNetwork, here: Spoke): ProjectedNetwork {
  const { endpoints, services = [] } = network;
  if (endpoints.every(({ spoke }) => spoke === undefined)) return network;
  const own = holdersOf(endpoints.filter(({ spoke }) => spoke !== undefined && spoke === here));
  // The hubs' replicas stay behind the virtual IP.
  const isHidden = (name: string): boolean =>
    own.has(name) && !services.some((service) => service.name === name);
  const named = endpoints.map((one) => {
    if (one.spoke === here) return one;
    if (one.spoke === undefined) return without(one, isHidden);
    const made = nameless.get(one) ?? without(one, () => true);
    nameless.set(one, made);
    return made;
  });
  return { ...network, endpoints: named };
}

function without(
  endpoint: ProjectedEndpoint,
  isHidden: (name: string) => boolean,
): ProjectedEndpoint {
  const { name, aliases } = endpoint;
  if (!(name !== null && isHidden(name)) && !aliases.some(isHidden)) return endpoint;
  return {
    ...endpoint,
    name: name !== null && isHidden(name) ? null : name,
    aliases: aliases.filter((alias) => !isHidden(alias)),
    givenNames: { name, aliases },
  };
}
