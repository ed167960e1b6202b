/** Leaves each endpoint only the names that lead to it on this host. So nothing after the merge takes a spoke's name for that of a hub. Pure. */
import { view } from "../../../base/mod.ts";
import type { ProjectedEndpoint, ProjectedNetwork, Projection } from "../../../model/mod.ts";
import {
  BY_NAME,
  BY_SPOKE,
  namesOf,
  serviceNamesOf,
  type Spoke,
  spokeOf,
} from "../../../protocol/mod.ts";

/** What decides the names of an endpoint on this host. */
interface NameScope {
  readonly here: Spoke;
  /** The names of the hubs that those of this spoke hide. */
  readonly hidden: ReadonlySet<string>;
}

const named = view<ProjectedEndpoint, ProjectedEndpoint, NameScope>({
  show(one, { here, hidden }) {
    if (one.spoke === here) return [one];
    return [without(one, (name) => one.spoke !== undefined || hidden.has(name))];
  },
  staleIn: (endpoints, before, now) =>
    before.here !== now.here
      ? null
      : [...before.hidden.symmetricDifference(now.hidden)].flatMap((name) =>
        BY_NAME.of(endpoints, name)
      ),
});

/** On a hub, the endpoints of spokes have no names. In a spoke, its own names hide those of the hubs. Without spokes, it is the same object. */
export function withSpokeNames<Merged extends Projection>(projection: Merged): Merged {
  const here = spokeOf(projection.node);
  const networks = projection.networks.map((one) => nameNetwork(one, here));
  return networks.every((one, at) => one === projection.networks[at])
    ? projection
    : { ...projection, networks };
}

function nameNetwork(network: ProjectedNetwork, here: Spoke): ProjectedNetwork {
  const { endpoints } = network;
  if (BY_SPOKE.all(endpoints).length === 0) return network;
  const own = new Set(here === undefined ? [] : BY_SPOKE.of(endpoints, here).flatMap(namesOf));
  // The hubs' replicas stay behind the virtual IP.
  const hidden = own.difference(serviceNamesOf(network));
  return { ...network, endpoints: named(endpoints, { here, hidden }) };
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
