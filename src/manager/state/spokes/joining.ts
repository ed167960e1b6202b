/** What a token, a host and a network must be before a spoke has a part in them. */
import type {
  CommandBodies,
  Network,
  NewNode,
  Node,
  NodePlace,
  Token,
} from "../../../model/mod.ts";
import { enrolledName, siteOf } from "../../../protocol/mod.ts";
import { hostnamesOf, SPOKE } from "../levels.ts";
import { hostsOn } from "../nodes/sites.ts";
import { reject, rejectValue } from "../rejected.ts";
import { findSite, isSpokeSite, kindOfSite, siteNamed } from "../sites/site_table.ts";
import type { Tables } from "../tables.ts";

type TokenTerms = Pick<Token, "role" | "site" | "isSpoke" | "needsApproval">;

/** Whether a new token is for spokes. One for the site of a spoke always is. @throws {Rejected} */
export function isForSpoke(tables: Tables, terms: TokenTerms): boolean {
  const { role, site, needsApproval = false } = terms;
  if (terms.isSpoke !== true && (site === undefined || !isSpokeSite(tables, site))) {
    if (needsApproval) rejectValue("/needsApproval", "Approval is only for spokes. Add --spoke");
    return false;
  }
  if (role === "manager") {
    rejectValue(
      "/role",
      `A spoke ${site === undefined ? "" : `such as ${site} `}cannot have managers`,
    );
  }
  if (site !== undefined) requireNoHub(tables, site, "/isSpoke");
  return true;
}

/** The host that joins with this token, in the spoke of its site if that is one. @throws {Rejected} */
export function asJoined(
  tables: Tables,
  token: Token,
  { node, approval }: CommandBodies["node.join"],
): NewNode & Pick<NodePlace, "isSpoke"> {
  const site = siteOf(node);
  if ((token.needsApproval ?? false) !== (approval !== undefined)) {
    rejectValue(
      "/approval",
      "A join must include an approval if, and only if, its token requires one",
    );
  }
  if (token.isSpoke !== true && !isSpokeSite(tables, site)) return node;
  const isEnrolled = token.isSpoke === true && (approval !== undefined || token.site === undefined);
  if (isEnrolled) {
    if (approval?.newSite === false) findSite(tables, site);
    else if (siteNamed(tables, site) !== undefined) {
      reject("name-taken", `The site ${site} already exists`, { field: "/node/site" });
    }
  } else if (token.isSpoke === true && site !== token.site) {
    rejectValue("/node/site", `The token is for the spoke ${token.site}`);
  }
  requireNoHub(tables, site, "/node/site");
  requireFitForSpoke([node], site, "/node/site");
  if (!isEnrolled) return { ...node, isSpoke: true };
  const hostname = approval?.hostname ?? freeHostname(tables, node);
  return { ...node, isSpoke: true, facts: { ...node.facts, hostname } };
}

/** Hosts of one image have one hostname. All but the first are called after their spokes, or else after their keys. */
function freeHostname(tables: Tables, node: NewNode): string {
  const isTaken = (name: string): boolean => tables.nodeByName.has(name.toLowerCase());
  const { facts: { hostname }, certificate: { spkiHash } } = node;
  return [hostname, siteOf(node)].find((name) => !isTaken(name)) ??
    enrolledName(hostname, spkiHash, isTaken);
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
        `The spoke ${site} cannot have managers, so ${hostname} must be a worker`,
      );
    }
    if (relay === true) {
      rejectValue(field, `The spoke ${site} cannot have relays, so ${hostname} cannot be a relay`);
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
  if (kindOfSite(tables, site) !== "hub") return;
  rejectValue(
    field,
    `The site ${site} is a hub. To make it a spoke: agent site update ${site} --spoke`,
  );
}
