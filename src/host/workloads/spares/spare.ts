/** A host's record of its spare endpoints, and how it follows the leader. All pure. */
import {
  findOrdered,
  fittingAliases,
  FORMER_MAX_ALIASES,
  type Id,
  isContainerId,
  itemOf,
} from "../../../base/mod.ts";
import type {
  EndpointNames,
  ProjectedEndpoint,
  ProjectedNetwork,
  Projection,
} from "../../../model/mod.ts";
import { BY_NODE, ruleNamesOf } from "../../../protocol/mod.ts";
import type { PlaceUse, PlaceUses } from "../../ports.ts";
import { LIFE, type SparePhase } from "../endpoint_life.ts";

/** The names that a host has given to its spares, by endpoint. */
export type SpareNames = Readonly<Record<Id, EndpointNames>>;

/** Maximum number of earlier names that a spare remembers. */
const MAX_KNOWN_NAMES = 64;
/** Stands for the names beyond those. No workload has it, so the spare counts as known by a different name. */
const FURTHER_NAMES = "*";

/** An endpoint that the leader has made as a spare of this host. */
export interface Spare {
  readonly id: Id;
  readonly networkId: Id;
  readonly state: SparePhase;
  /** Null: no workload has it. */
  readonly use: PlaceUse | null;
  /** The names by which the rules of a peer may know its address. */
  readonly knownAs: readonly string[];
  /** The name, path or container of its last workload, which gets it again. */
  readonly lastUser: string | null;
}

/** Whether a workload may take it. */
export function isFree({ state, use }: Spare): boolean {
  return state === "spare" && use === null;
}

/** The names that a rule can have of these. A container has a new id whenever it is made anew. */
export function rightsOf(names: EndpointNames | null): readonly string[] {
  return names === null ? [] : ruleNamesOf(names).filter((name) => !isContainerId(name));
}

/** The spare with a new workload, or with new names. */
export function withUse(spare: Spare, use: PlaceUse, user: string | null): Spare {
  const known = [...new Set([...spare.knownAs, ...rightsOf(use)])];
  return {
    ...spare,
    use,
    knownAs: known.length > MAX_KNOWN_NAMES ? [FURTHER_NAMES, ...rightsOf(use)] : known,
    lastUser: user,
  };
}

/** What runs on those that the leader still has as spares. */
export function usesOf(spares: readonly Spare[]): PlaceUses {
  return new Map(
    spares.flatMap(({ id, state, use }) => state === "claimed" || use === null ? [] : [[id, use]]),
  );
}

/** The names of those that have any, as far as a peer of an earlier release takes them. Statements have all. */
export function namesOf(spares: readonly Spare[]): SpareNames {
  return Object.fromEntries(
    spares.flatMap(({ id, use }) =>
      use === null || (use.name === null && use.aliases.length === 0)
        ? []
        : [[id, { name: use.name, aliases: fittingAliases(use.aliases, FORMER_MAX_ALIASES) }]]
    ),
  );
}

/** The receiver's endpoints on a network that the leader has as spares. */
export function ownSparesOn(
  network: ProjectedNetwork,
  { node }: Projection,
): readonly ProjectedEndpoint[] {
  if (network.spareHosts === undefined) return [];
  return BY_NODE.of(network.endpoints, node.id).filter(({ isSpare }) => isSpare === true);
}

/** The endpoint of a spare, or null. */
export function endpointOf(
  { id, networkId }: Spare,
  { networks }: Projection,
): ProjectedEndpoint | null {
  const network = findOrdered(networks, (one) => one.id, networkId);
  return network && itemOf(network.endpoints, id);
}

/**
 * The records after a projection that the leader has just sent.
 *
 * @param deleted endpoints that the leader has deleted, and that the projection may still have
 */
export function followLeader(
  spares: readonly Spare[],
  projection: Projection,
  deleted: ReadonlySet<Id>,
): readonly Spare[] {
  const left = spares.flatMap((spare): Spare[] => {
    const endpoint = endpointOf(spare, projection);
    if (endpoint === null) return [];
    const state = LIFE[spare.state].next[endpoint.isSpare === true ? "unclaimed" : "granted"];
    // A person has made it a reserved endpoint.
    if (state === undefined) return [];
    if (state !== "claimed") return [{ ...spare, state }];
    const { name, aliases, ports } = endpoint;
    return [{ ...spare, state, use: spare.use && { name, aliases, ports } }];
  });
  const known = new Set([...spares.map(({ id }) => id), ...deleted]);
  const added = projection.networks.flatMap((network) =>
    ownSparesOn(network, projection).filter(({ id }) => !known.has(id)).map(({ id }): Spare => (
      { id, networkId: network.id, state: "spare", use: null, knownAs: [], lastUser: null }
    ))
  );
  return [...added, ...left];
}

/** The number of spares that this host should have on a network. A host with only its own interface there has none. */
export function wantedOn(
  { spare = 0, endpoints }: ProjectedNetwork,
  { node, workAlone }: Projection,
): number {
  if (spare === 0 || workAlone === "off") return 0;
  return BY_NODE.of(endpoints, node.id).some(({ isHost }) => isHost !== true) ? spare : 0;
}
