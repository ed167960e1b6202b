/** The properties of a network that keep it from older hosts. `projection/older_hosts.ts` says which fields they cover. */
import type { Id } from "../../base/mod.ts";
import type { Network, Node } from "../../model/mod.ts";
import { hasLaterOptions, isBefore, Level } from "../../protocol/mod.ts";
import {
  type Feature,
  FIXED_SOURCE,
  FORMER_MAX_ROUTES,
  levelOf,
  MANY_ROUTES,
  MAPPED_ROUTE,
  OPTIONS,
  POD_RANGE,
  requireKnownOn,
  ROUTES,
  SERVICE_OPTION,
  SPOKE,
  SWITCHOVER,
} from "./levels.ts";
import type { Tables } from "./tables.ts";

/** A property of a network that a host below its level would ignore or misread. */
export interface Restriction extends Feature {
  /**
   * The cluster's level from which commands are refused for it, if a release has accepted them: a replay decides as the writer did.
   * Projections go by it at once.
   */
  readonly refusesFrom?: number;
  isIn(network: Network, tables: Tables): boolean;
}

/** All restrictions. Every program that can be a member enforces those of level 2, so they have no row. */
export const RESTRICTIONS: readonly Restriction[] = [
  POD_RANGE,
  ...OPTIONS.filter(({ isRestriction }) => isRestriction),
  {
    ...SWITCHOVER,
    what: "The switchover",
    isIn: ({ switchover }) => isBefore(switchover?.step, "done"),
  },
  { ...SPOKE, isIn: ({ id }, tables) => tables.hasSpokesOn(id) },
  { ...MAPPED_ROUTE, isIn: ({ id }, { routes }) => routes.hasMapped(id) },
  { ...MANY_ROUTES, isIn: ({ id }, { routes }) => routes.chosenCountOf(id) > FORMER_MAX_ROUTES },
  { ...ROUTES, isIn: ({ id }, { routes }) => routes.countOf(id) > 0 },
  {
    ...SERVICE_OPTION,
    refusesFrom: Level.fleets,
    isIn: ({ id }, { services }) => services.of(id).values().some(hasLaterOptions),
  },
];

/** The lowest level of a host that may get a network. */
export function levelNeededFor(tables: Tables, network: Network): number {
  return Math.max(0, ...RESTRICTIONS.map((one) => one.isIn(network, tables) ? one.level : 0));
}

/** Whether a node enforces every restriction of a network. */
export function enforces(
  tables: Tables,
  { id, facts }: Node,
  network: Network,
  among: readonly Restriction[] = tables.restrictions,
): boolean {
  return among.every((one) => one.level <= levelOf(facts) || !one.isIn(network, tables)) &&
    (FIXED_SOURCE.level <= levelOf(facts) || !networksWithSourceOn(tables, id).has(network.id));
}

/** The networks for which a node sets a fixed source. That restricts only this node, so it has no row. */
export function networksWithSourceOn(tables: Tables, nodeId: Id): ReadonlySet<Id> {
  return new Set(
    tables.routes.ofNode(nodeId).filter(({ source }) => source !== undefined)
      .map(({ networkId }) => networkId),
  );
}

/** The restrictions by which a command is decided now. */
export function refusing({ restrictions, level }: Tables): readonly Restriction[] {
  return restrictions.filter(({ refusesFrom = 0 }) => refusesFrom <= level);
}

/** The networks of a node that it does not enforce, for example because it has gone back to an older program. */
export function withheldNetworks(tables: Tables, node: Node): Network[] {
  return [...tables.nodeIndex(node.id).networks.keys()]
    .flatMap((id) => tables.networks.get(id) ?? [])
    .filter((network) => !enforces(tables, node, network));
}

/** Checks that these nodes enforce every restriction of a network. @throws {Rejected} naming those that do not */
export function requireEnforced(tables: Tables, nodes: readonly Node[], network: Network): void {
  const oldest = Math.min(...nodes.map(({ facts }) => levelOf(facts)));
  const [newest] = refusing(tables).filter((one) => one.level > oldest && one.isIn(network, tables))
    .sort((one, other) => other.level - one.level);
  if (newest !== undefined) requireKnownOn(nodes, network, newest);
}
