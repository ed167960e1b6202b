/**
 * Puts into a projection which endpoints run, and under which names. A host gains no right by that: it speaks only of its own
 * endpoints, it could give the same names through the leader, and the leader's rules for names hold. All pure.
 */
import { type Id, itemOf, view } from "../../../base/mod.ts";
import type { ProjectedEndpoint, ProjectedNetwork, Projection } from "../../../model/mod.ts";
import {
  BY_NAME,
  byId,
  endpointsOfNodes,
  isSamePort,
  namesOf,
  ofChangedIds,
  reachIn,
  takenNames,
  workloadIdentityOf,
} from "../../../protocol/mod.ts";
import type { PlaceOccupant, PlaceUse, PlaceUses } from "../../ports.ts";
import type { SpareNames } from "../../workloads/spares/spare.ts";
import { signersOf } from "../statement/peers.ts";
import { type HostStatements, statedUse } from "../statement/statement.ts";

/** Null: the endpoint does not run. Undefined: it is as the leader says. */
type UseOf = (endpoint: ProjectedEndpoint) => (PlaceUse & PlaceOccupant) | null | undefined;

const STOPPED = { name: null, aliases: [], ports: [], isKept: true } as const;

const replaced = view<ProjectedEndpoint, ProjectedEndpoint, ReadonlyMap<Id, ProjectedEndpoint>>({
  show: (granted, merged) => [merged.get(granted.id) ?? granted],
  staleIn: ofChangedIds,
});

/**
 * Its digest stays. Where the hosts say nothing new, it is the same object.
 *
 * @param spareNames by peer of release 0.3.0
 */
export function withPlaces(
  projection: Projection,
  own: PlaceUses,
  spareNames: ReadonlyMap<Id, SpareNames>,
  statements: HostStatements = new Map(),
): Projection {
  if (own.size + spareNames.size + statements.size === 0) return projection;
  const reachOf = reachIn(projection);
  const signers = spareNames.size > 0 ? signersOf(projection) : null;
  const saidOn = ({ rules }: ProjectedNetwork, granted: ProjectedEndpoint) => {
    const { id, nodeId, isSpare = false } = granted;
    const places = statements.get(nodeId)?.places;
    // A host gives a spare a different name without waiting for other sites, so there the earlier one would keep its rights.
    if (isSpare && rules?.defaultAction === "deny" && reachOf(granted)?.side !== "near") {
      return undefined;
    }
    if (places) return statedUse(granted, places);
    const isOlder = isSpare && signers?.has(nodeId) === false;
    return isOlder ? spareNames.get(nodeId)?.[id] : undefined;
  };
  const useOn = (network: ProjectedNetwork): UseOf => (granted) => {
    if (granted.nodeId === projection.node.id) return own.get(granted.id);
    const names = saidOn(network, granted);
    return names && { ...names, ports: [] };
  };
  const speakers = [...statements.keys(), ...spareNames.keys()]
    .filter((id) => id !== projection.node.id);
  const networks = projection.networks.map((one) => {
    const spokenOf = [
      ...endpointsOfNodes(one.endpoints, speakers),
      ...own.keys().map((id) => itemOf(one.endpoints, id)).filter((endpoint) => endpoint !== null)
        .filter(({ nodeId }) => nodeId === projection.node.id),
    ];
    return nameNetwork(one, spokenOf.sort(byId), useOn(one), projection);
  });
  return networks.every((one, at) => one === projection.networks[at])
    ? projection
    : { ...projection, networks };
}

/** Of two claims to a name, the leader's word wins, and then the lower id. So all hosts choose the same winner. */
function nameNetwork(
  network: ProjectedNetwork,
  spokenOf: readonly ProjectedEndpoint[],
  useOf: UseOf,
  { ingress }: Projection,
): ProjectedNetwork {
  const said = spokenOf.flatMap((granted) => {
    const use = useOf(granted);
    return use === undefined ? [] : [{ granted, use }];
  });
  if (said.length === 0) return network;
  const merged = new Map<Id, ProjectedEndpoint>();
  for (const { granted, use } of said) {
    merged.set(granted.id, use === null ? { ...granted, ...STOPPED } : withAgreed(granted, use));
  }
  const saidIds = new Set(said.map(({ granted }) => granted.id));
  for (const { granted, use } of said) {
    if (use === null) continue;
    const claim = { ...use, nodeId: granted.nodeId, spoke: granted.spoke };
    const isGranted = use.name === granted.name && use.aliases.join() === granted.aliases.join();
    const taken: string[] = [];
    const rivals = isGranted ? [] : [
      ...namesOf(use).flatMap((name) => BY_NAME.of(network.endpoints, name)),
      ...merged.values(),
    ];
    for (const other of new Set(rivals.map((one) => merged.get(one.id) ?? one))) {
      const names = other.id === granted.id ? [] : takenNames(claim, other);
      if (other.nodeId !== granted.nodeId || saidIds.has(other.id)) taken.push(...names);
      // The host has given the name anew, so it knows that the earlier workload has ended.
      else if (names.length > 0) merged.set(other.id, { ...other, name: null, aliases: [] });
    }
    // The leader's identity may be that of an earlier workload on this place.
    const { isKept: _, workloadId: _id, hostname: _hostname, ...running } = granted;
    merged.set(granted.id, {
      ...running,
      ...workloadIdentityOf(use),
      ...(use.predecessorId !== undefined && { predecessorId: use.predecessorId }),
      name: use.name !== null && taken.includes(use.name) ? null : use.name,
      aliases: use.aliases.filter((alias) => !taken.includes(alias)),
      ports: use.ports.filter((port) =>
        port.mode === "ingress" || !ingress.some((other) => isSamePort(port, other))
      ),
    });
  }
  return { ...network, endpoints: replaced(network.endpoints, merged) };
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
