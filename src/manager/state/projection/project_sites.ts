import { type LiveList, makePiece, namePieces, type Piece } from "../../../base/mod.ts";
import type { KeyHolder, Node, Transit } from "../../../model/mod.ts";
import { siteMtuBytesOf, siteOf, spokeOf } from "../../../protocol/mod.ts";
import { holderOf } from "../keys/holders.ts";
import { lackForSites, siteHostOf } from "../nodes/site_index.ts";
import { knowsSites } from "../nodes/sites.ts";
import type { Tables } from "../tables.ts";
import {
  encryptedPort,
  holderSources,
  type KnownHolders,
  type Pieced,
  projectEncryption,
  type SecretOptions,
  usableBootKey,
} from "./project_keys.ts";
import { listOfScope, type Scope } from "./scoped_lists.ts";

/** A list with the transit keys alone. */
export interface TransitPiece extends Piece {
  readonly keyed: KnownHolders;
}

/** The lists that grow with the members of the cluster. */
export type MemberLists = {
  /** Those that can have far peers. The list of all hosts has only those of spokes: the hubs' are sent apart. */
  readonly hosts: LiveList<Node>;
  /** Of the transit keys. */
  readonly holders: LiveList<KeyHolder>;
};

/** The field `sites` of a node's projection; null: it has none. The list of the hubs' hosts is made once for all nodes. */
export function projectSites(tables: Tables, node: Node): Pieced | null {
  if (!tables.sites.areSeveral || !knowsSites(node)) return null;
  const own = siteOf(node);
  const hosts = listsOf(tables, undefined).hosts.pieces;
  const spokeHosts = listsOf(tables, spokeOf(node) ?? null).hosts.pieces;
  const value = {
    own,
    mtuBytes: siteMtuBytesOf(tables.requireCluster().settings),
    ...(tables.sites.hasIpv6 && { hasIpv6: true }),
    hosts: namePieces(hosts),
    ...(spokeHosts.length > 0 && { spokeHosts: namePieces(spokeHosts) }),
    nearOnly: tables.sites.nearOnlyIn(own).filter((id) => id !== node.id),
  };
  return { value, pieces: [...hosts, ...spokeHosts] };
}

/** A list with the transit keys alone; null: the node is not a holder. */
export function projectTransit(
  tables: Tables,
  node: Node,
  options: SecretOptions,
): TransitPiece | null {
  const { transit } = tables;
  if (transit === null || holderOf(transit.keys, node.id) === null) return null;
  const spoke = spokeOf(node);
  if (spoke !== undefined) return makeTransit(tables, transit, [undefined, spoke], options);
  const views = tables.projectedTransit ??= {};
  const view = options.hasLoanSecret ? "withLoanSecret" : "without";
  return views[view] ??= makeTransit(tables, transit, [null], options);
}

function makeTransit(
  tables: Tables,
  { id, keys }: Transit,
  scopes: readonly Scope[],
  options: SecretOptions,
): TransitPiece {
  const parts = scopes.map((scope) => listsOf(tables, scope).holders);
  const { value: encryption, pieces, known } = projectEncryption(tables, id, keys, parts, options);
  const port = encryptedPort(tables, keys);
  return { ...makePiece([{ id, port, encryption }], pieces), keyed: known };
}

function listsOf(tables: Tables, scope: Scope): MemberLists {
  return tables.memberLists.of(scope, () => {
    const { nodes, sites } = tables;
    const nodeIds = typeof scope === "string" ? sites.members.get(scope) ?? [] : [...nodes.keys()];
    const keysOf = () => tables.transit?.keys ?? null;
    return {
      hosts: listOfScope<Node>(nodes, { scope, nodeIds }, {
        ofNode: (node) =>
          lackForSites(node.facts) === null && (scope !== null || node.isSpoke) ? [node] : [],
        idOf: ({ id }) => id,
        context: () => tables.cluster,
        show: (node) => ({
          ...siteHostOf(node),
          bootKey: usableBootKey(tables, node)?.publicKey ?? null,
        }),
      }),
      holders: listOfScope(nodes, { scope, nodeIds }, holderSources(tables, keysOf)),
    };
  });
}
