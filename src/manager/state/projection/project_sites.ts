import { cutList, makePiece, namePieces, type Piece } from "../../../base/mod.ts";
import type { Node, SiteHost } from "../../../model/mod.ts";
import { siteMtuBytesOf, siteOf } from "../../../protocol/mod.ts";
import { holderOf } from "../keys/holders.ts";
import { lackForSites, type ListedSites, siteHostOf } from "../nodes/site_index.ts";
import { knowsSites } from "../nodes/sites.ts";
import type { Tables } from "../tables.ts";
import { encryptedPort, type Pieced, projectEncryption, usableBootKey } from "./project_keys.ts";

/** The field `sites` of a node's projection; null: it has none. The list of hosts is made once for all nodes. */
export function projectSites(tables: Tables, node: Node): Pieced | null {
  if (!tables.sites.areSeveral || !knowsSites(node)) return null;
  const { hosts, nearOnly } = tables.sites.projected ??= listSites(tables);
  const own = siteOf(node);
  const value = {
    own,
    mtuBytes: siteMtuBytesOf(tables.requireCluster().settings),
    ...(tables.sites.hasIpv6 && { hasIpv6: true }),
    hosts: namePieces(hosts),
    nearOnly: (nearOnly.get(own) ?? []).filter((id) => id !== node.id),
  };
  return { value, pieces: hosts };
}

/** A list with the transit keys alone, made once for all holders; null: the node is not one. */
export function projectTransit(tables: Tables, node: Node): Piece | null {
  const { transit } = tables;
  if (transit === null || holderOf(transit.keys, node.id) === null) return null;
  if (tables.projectedTransit !== null) return tables.projectedTransit;
  const { id, keys } = transit;
  const { value: encryption, pieces } = projectEncryption(tables, id, keys);
  const port = encryptedPort(tables, keys);
  return tables.projectedTransit = makePiece([{ id, port, encryption }], pieces);
}

function listSites(tables: Tables): ListedSites {
  const hosts: SiteHost[] = [];
  const nearOnly = new Map<string, string[]>();
  for (const node of [...tables.nodes.values()].sort((one, other) => one.id < other.id ? -1 : 1)) {
    if (lackForSites(node.facts) === null) {
      hosts.push({ ...siteHostOf(node), bootKey: usableBootKey(tables, node)?.publicKey ?? null });
    } else nearOnly.set(siteOf(node), [...nearOnly.get(siteOf(node)) ?? [], node.id]);
  }
  return { hosts: cutList(hosts, ({ nodeId }) => nodeId), nearOnly };
}
