import { ListCutter, makePiece, namePieces, type Piece } from "../../../base/mod.ts";
import type { Node, Transit } from "../../../model/mod.ts";
import { siteMtuBytesOf, siteOf, spokeOf } from "../../../protocol/mod.ts";
import { holderOf } from "../keys/holders.ts";
import { lackForSites, type ListedSites, siteHostOf } from "../nodes/site_index.ts";
import { knowsSites } from "../nodes/sites.ts";
import type { Tables } from "../tables.ts";
import {
  encryptedPort,
  holdersOfHubs,
  holdersOfSpoke,
  type HoldersPart,
  type KnownHolders,
  type Pieced,
  projectEncryption,
  projectHolders,
  usableBootKey,
} from "./project_keys.ts";

/** A list with the transit keys alone. */
interface TransitPiece extends Piece {
  readonly keyed: KnownHolders;
}

/** What projections show of the transit keys. Each is made when the first host needs it. */
export interface ProjectedTransitKeys {
  /** For the hosts of hubs. */
  whole?: TransitPiece;
  /** What all spokes share. */
  ofHubs?: HoldersPart;
}

const hostCutter = new ListCutter<Node>();

/** The field `sites` of a node's projection; null: it has none. The list of the hubs' hosts is made once for all nodes. */
export function projectSites(tables: Tables, node: Node): Pieced | null {
  if (!tables.sites.areSeveral || !knowsSites(node)) return null;
  const listed = tables.sites.projected ??= listSites(tables);
  const own = siteOf(node);
  const spokeHosts = node.isSpoke
    ? cutHosts(tables, inOrder(tables, tables.sites.members.get(own) ?? []))
    : listed.spokeHosts;
  const value = {
    own,
    mtuBytes: siteMtuBytesOf(tables.requireCluster().settings),
    ...(tables.sites.hasIpv6 && { hasIpv6: true }),
    hosts: namePieces(listed.hosts),
    ...(spokeHosts.length > 0 && { spokeHosts: namePieces(spokeHosts) }),
    nearOnly: (listed.nearOnly.get(own) ?? []).filter((id) => id !== node.id),
  };
  return { value, pieces: [...listed.hosts, ...spokeHosts] };
}

/** A list with the transit keys alone; null: the node is not a holder. */
export function projectTransit(tables: Tables, node: Node): TransitPiece | null {
  const { transit } = tables;
  if (transit === null || holderOf(transit.keys, node.id) === null) return null;
  const [made, spoke, { keys }] = [tables.projectedTransit ??= {}, spokeOf(node), transit];
  if (spoke === undefined) {
    return made.whole ??= makeTransit(tables, transit, [projectHolders(tables, keys.holders)]);
  }
  made.ofHubs ??= holdersOfHubs(tables, keys);
  return makeTransit(tables, transit, [made.ofHubs, holdersOfSpoke(tables, keys, spoke)]);
}

function makeTransit(
  tables: Tables,
  { id, keys }: Transit,
  parts: readonly HoldersPart[],
): TransitPiece {
  const { value: encryption, pieces, known } = projectEncryption(tables, id, keys, parts);
  const port = encryptedPort(tables, keys);
  return { ...makePiece([{ id, port, encryption }], pieces), keyed: known };
}

function listSites(tables: Tables): ListedSites {
  const nodes = inOrder(tables, tables.nodes.keys());
  const unable = Map.groupBy(nodes.filter(({ facts }) => lackForSites(facts) !== null), siteOf);
  return {
    hosts: cutHosts(tables, nodes.filter(({ isSpoke }) => isSpoke !== true)),
    spokeHosts: cutHosts(tables, nodes.filter(({ isSpoke }) => isSpoke)),
    nearOnly: new Map(unable.entries().map(([site, some]) => [site, some.map(({ id }) => id)])),
  };
}

/** Those of these members that can have far peers. */
function cutHosts(tables: Tables, nodes: readonly Node[]): readonly Piece[] {
  return hostCutter.cut(nodes.filter(({ facts }) => lackForSites(facts) === null), {
    idOf: ({ id }) => id,
    stampOf: () => null,
    show: (node) => ({
      ...siteHostOf(node),
      bootKey: usableBootKey(tables, node)?.publicKey ?? null,
    }),
  }, tables.cluster);
}

function inOrder(tables: Tables, ids: Iterable<string>): readonly Node[] {
  return [...ids].sort().flatMap((id) => tables.nodes.get(id) ?? []);
}
