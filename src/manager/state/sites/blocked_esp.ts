/** When the leader may move a host to a site of its own because ESP is blocked. Such a move must interrupt nothing. */
import type { CommandBodies, Node } from "../../../model/mod.ts";
import { siteOf, UNTRIED } from "../../../protocol/mod.ts";
import { hostnamesOf } from "../levels.ts";
import { isRouter } from "../nodes/eviction.ts";
import { reject } from "../rejected.ts";
import { hasIngressPorts } from "../services/ingress.ts";
import type { Tables } from "../tables.ts";
import { siteNamed } from "./site_table.ts";

/** Why a host must stay in its site, as a clause about it; null if it may leave. A joining host is not in the state yet. */
export function obstacleToOwnSite(
  tables: Tables,
  host: Pick<Node, "blockedEsp" | "isSpoke"> & Partial<Pick<Node, "id">>,
): string | null {
  const { id } = host;
  if (host.isSpoke) return "it is in a spoke";
  if (host.blockedEsp?.isSiteNamed) return "its site was chosen explicitly";
  if (id !== undefined && isRouter(tables, id)) return "it has routes or a device tunnel";
  if (id !== undefined && tables.nodeIndex(id).endpoints.size > 0) {
    return "it has endpoints";
  }
  // The hosts of a scaling group join together, and each tests its IPsec only when its agent starts.
  const unable = [...tables.sites.nearOnly].flatMap((one) => tables.nodes.get(one) ?? [])
    .filter(({ facts }) => id !== undefined || facts.encryption !== UNTRIED);
  if (unable.length > 0) return `encryption is not available on ${hostnamesOf(unable)}`;
  // A member may be forwarding connections to these ports. A joining host has none yet.
  return id !== undefined && hasIngressPorts(tables) ? "the cluster has ingress ports" : null;
}

/**
 * A node's {@linkcode Node.blockedEsp} after an update. The leader decides on an automatic move before it probes, so the
 * conditions are checked again here.
 *
 * @throws {Rejected} when an automatic move is no longer harmless
 */
export function blockedEspAfter(
  tables: Tables,
  node: Node,
  { site, esp, blockedEsp }: CommandBodies["node.update"],
): Pick<Node, "blockedEsp"> {
  if (esp === "blocked" && site !== undefined) requireHarmlessMove(tables, node, site);
  if (blockedEsp !== undefined) return { blockedEsp };
  if (node.blockedEsp === undefined || esp === "passed") return {};
  if (site === undefined) return { blockedEsp: node.blockedEsp };
  return site === siteOf(node) ? { blockedEsp: { isSiteNamed: true } } : {};
}

function requireHarmlessMove(tables: Tables, node: Node, site: string): void {
  const obstacle = node.blockedEsp === undefined
    ? "it has already moved, or has passed a later probe"
    : siteNamed(tables, site) !== undefined
    ? `the site ${site} already exists`
    : obstacleToOwnSite(tables, node);
  if (obstacle !== null) reject("in-use", obstacle, { field: "/site" });
}
