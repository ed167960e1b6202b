/** What a token, a host and a network must be before a spoke has a part in them. */
import type { Network, NewNode, Node, NodePlace, Token } from "../../../model/mod.ts";
import { siteOf } from "../../../protocol/mod.ts";
import { hostnamesOf, SPOKE } from "../levels.ts";
import { hostsOn } from "../nodes/sites.ts";
import { reject, rejectValue } from "../rejected.ts";
import type { Tables } from "../tables.ts";

type TokenTerms = Pick<Token, "role" | "site" | "isSpoke">;

/** Whether a site is a spoke. One without members is, if a token says so. */
export function isSpokeSite(tables: Tables, site: string): boolean {
  const [member] = tables.sites.members.get(site) ?? [];
  return member === undefined
    ? tables.tokens.values().some((one) => one.site === site && one.isSpoke === true)
    : tables.spokeOfNode(member) !== undefined;
}

/** Whether a new token is for a spoke. One for the site of a spoke always is, so it founds no hub when the site has lost its hosts. @throws {Rejected} */
export function isForSpoke(tables: Tables, { role, site, isSpoke = false }: TokenTerms): boolean {
  if (site === undefined) {
    if (isSpoke) rejectValue("/isSpoke", "A token for a spoke must name its site");
    return false;
  }
  if (!isSpoke && !isSpokeSite(tables, site)) return false;
  if (role === "manager") rejectValue("/role", `A spoke such as ${site} has no managers`);
  requireNoHub(tables, site, "/isSpoke");
  return true;
}

/** The host that joins with this token, in the spoke of its site if that is one. @throws {Rejected} */
export function asJoined(
  tables: Tables,
  token: Token,
  node: NewNode,
): NewNode & Pick<NodePlace, "isSpoke"> {
  const site = siteOf(node);
  if (token.isSpoke !== true && !isSpokeSite(tables, site)) return node;
  if (token.isSpoke === true && site !== token.site) {
    rejectValue("/node/site", `The token is for the spoke ${token.site}`);
  }
  requireNoHub(tables, site, "/node/site");
  requireFitForSpoke([node], site, "/node/site");
  return { ...node, isSpoke: true };
}

/** Checks that these hosts can be in a spoke. @throws {Rejected} naming those that cannot */
export function requireFitForSpoke(
  nodes: readonly Pick<Node, "id" | "role" | "relay" | "facts">[],
  site: string,
  field: string,
): void {
  for (const { role, relay, facts: { hostname } } of nodes) {
    if (role === "manager") {
      rejectValue(
        field,
        `A spoke such as ${site} has no managers, so ${hostname} must be a worker`,
      );
    }
    if (relay === true) {
      rejectValue(field, `A spoke such as ${site} has no relays, so ${hostname} must not be one`);
    }
  }
  requireAware(nodes, "each of its hosts");
}

/**
 * Checks that these hosts of a spoke, and the hubs' hosts on a network, know what a spoke is. A host that has gone back to an
 * older program has lost a network with spokes already, and keeps no further one out.
 *
 * @throws {Rejected} naming the hosts to upgrade
 */
export function requireSpokesKnown(tables: Tables, network: Network, own: readonly Node[]): void {
  const hubs = tables.hasSpokesOn(network.id) ? [] : hostsOn(tables, network.id);
  requireAware([...new Set([...own, ...hubs])], `each host of the network ${network.name}`);
}

function requireAware(nodes: readonly Pick<Node, "id" | "facts">[], where: string): void {
  const { what, level } = SPOKE;
  const older = nodes.filter(({ facts }) => facts.featureLevel < level);
  if (older.length === 0) return;
  reject(
    "upgrade-needed",
    `${what} needs format level ${level} on ${where}. Upgrade ${hostnamesOf(older)}`,
    { details: { level, nodes: older.map(({ id }) => id).sort() } },
  );
}

function requireNoHub(tables: Tables, site: string, field: string): void {
  if (!tables.sites.members.has(site) || isSpokeSite(tables, site)) return;
  rejectValue(
    field,
    `The site ${site} is a hub. To make it a spoke: agent site update ${site} --spoke`,
  );
}
