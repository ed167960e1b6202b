/** Makes the hosts of a hub those of a spoke, or the reverse. Their endpoints stay, and their names pass to the other side. */
import { type Id, present, quote } from "../../../base/mod.ts";
import type { Endpoint, Network, Node } from "../../../model/mod.ts";
import {
  formatRule,
  Level,
  restrictionsOf,
  routersOf,
  ruleNamesOf,
  spellRule,
  type Spoke,
  spokeOf,
} from "../../../protocol/mod.ts";
import type { Decide } from "../decision.ts";
import { requireNoGateway } from "../devices/guards.ts";
import { makeRotationsDue } from "../keys/transit.ts";
import { rejectInUse, requireStillAllowed } from "../networks/allowed.ts";
import { nameHolders } from "../networks/endpoint_names.ts";
import { dropEndpoints } from "../networks/endpoints.ts";
import { requireNoIngressAt } from "../networks/published_ports.ts";
import { reject } from "../rejected.ts";
import { requireOutsideRoutes } from "../routes/claims.ts";
import { findSite, keepSite, siteNamed } from "../sites/site_table.ts";
import type { Tables } from "../tables.ts";
import { requireFitForSpoke, requireSpokesKnown } from "./joining.ts";

export const updateSite: Decide<"site.update"> = (tables, { site, isSpoke, force = false }) => {
  const ids = [...tables.sites.members.get(site) ?? []].sort();
  const tokens = [...tables.tokens.values()].filter((one) => one.site === site);
  const before = tokens.length > 0 ? siteNamed(tables, site) : findSite(tables, site);
  const open = tokens.find(({ needsApproval }) => needsApproval);
  if (!isSpoke && open !== undefined) {
    reject("in-use", `Approval is only for spokes. Revoke the token ${open.id} first`);
  }
  const value = { site, isSpoke };
  if ((before?.isSpoke ?? false) === isSpoke) {
    const isDone = isSpoke || tables.level < Level.fleets || before?.confirmation === "confirmed";
    if (isDone) return { value };
    return {
      commit: (revision) => {
        keepSite(tables, site, isSpoke, revision);
        return { value, touched: {} };
      },
    };
  }
  const nodes = ids.map((id): Node => {
    const { isSpoke: _, ...node } = present(tables.nodes.get(id), "A member of a site");
    return { ...node, ...(isSpoke && { isSpoke }) };
  });
  const convert = planConversion(tables, nodes, force);
  return {
    commit: (revision) => {
      convert(revision);
      keepSite(tables, site, isSpoke, revision);
      for (const { isSpoke: _, ...token } of tokens) {
        tables.putToken({ ...token, ...(isSpoke && { isSpoke }), revision });
      }
      return { value, touched: { subnets: true } };
    },
  };
};

/**
 * Checks that members can change sides. Returns the function that makes them do so, which changes all projections.
 *
 * @param nodes as they will be, all in one site
 * @param force also if a rule then loses one of their workloads
 * @throws {Rejected} naming what is in the way
 */
export function planConversion(
  tables: Tables,
  nodes: readonly Node[],
  force: boolean,
): (revision: number) => void {
  const spoke = spokeOf(nodes[0]);
  if (spoke !== undefined) requireFitForSpoke(nodes, spoke, "/isSpoke");
  const endpoints = endpointsOn(tables, nodes);
  // A device host must be in a hub.
  for (const endpoint of spoke === undefined ? [] : endpoints) requireNoGateway(tables, endpoint);
  const lost = nodes.flatMap((node) =>
    requireStillAllowed(
      tables,
      node,
      (networks) =>
        "A spoke can use only networks that allow it by name or label, but " +
        `${node.facts.hostname} has endpoints on ${networks}. ` +
        "Delete them, or use `agent network update` with --allow-node or --allow-label",
    )
  );
  const staying = endpoints.filter((one) => !lost.includes(one));
  for (const network of new Set(staying.map((one) => networkOf(tables, one)))) {
    if (spoke !== undefined) requireSpokesKnown(tables, network, []);
  }
  for (const endpoint of staying) {
    requireFreeNames(tables, endpoint, spoke);
    if (spoke === undefined) requireNoIngressAt(tables, endpoint, "/isSpoke");
    else requireNoIngress(tables, endpoint);
  }
  requireWholeRoutes(tables, nodes);
  for (const node of nodes) requireOutsideRoutes(tables, node, "/isSpoke");
  if (!force) { for (const endpoint of staying) requireSameRules(tables, endpoint, spoke); }
  return (revision) => {
    dropEndpoints(tables, lost);
    const moved = nodes.map((node) => ({ ...node, underlayRevision: revision, revision }));
    replaceHosts(tables, moved, revision);
    for (const { id } of nodes) makeRotationsDue(tables, id);
  };
}

/** Replaces members by what they are in a different site. The names of their endpoints pass to that site's side. */
export function replaceHosts(tables: Tables, nodes: readonly Node[], revision: number): void {
  const endpoints = endpointsOn(tables, nodes);
  const drained = endpoints.filter(({ id }) => tables.services.drained.has(id));
  const verdicts = endpoints.flatMap(({ id }) => tables.services.verdicts.get(id) ?? []);
  const containers = endpoints.flatMap(({ id }) => tables.listings.get(id) ?? []);
  for (const endpoint of endpoints) tables.deleteEndpoint(endpoint);
  for (const node of nodes) tables.putNode(node);
  for (const { spoke: _, ...endpoint } of endpoints) {
    const spoke = tables.spokeOfNode(endpoint.nodeId);
    tables.addEndpoint({ ...endpoint, ...(spoke && { spoke }), revision });
  }
  for (const { id } of drained) tables.services.drained.add(id);
  for (const one of verdicts) tables.services.verdicts.set(one.id, one);
  for (const one of containers) {
    if (tables.spokeOfNode(one.nodeId) === undefined) tables.listings.put(one);
  }
}

function endpointsOn(tables: Tables, nodes: readonly Node[]): Endpoint[] {
  return nodes.flatMap(({ id }) => tables.nodeIndex(id).endpoints.ordered());
}

function requireFreeNames(tables: Tables, endpoint: Endpoint, spoke: Spoke): void {
  const [holder] = nameHolders(tables, endpoint, spoke);
  if (holder === undefined) return;
  reject(
    "name-taken",
    `The names of ${describe(tables, endpoint)} would clash with those of ` +
      `${describe(tables, holder)}. Rename one of them first`,
    { details: { endpoint: holder.id } },
  );
}

function requireNoIngress(tables: Tables, endpoint: Endpoint): void {
  const port = (endpoint.kept ?? endpoint).ports.find(({ mode }) => mode === "ingress");
  if (port === undefined) return;
  rejectInUse(
    [endpoint],
    `A spoke cannot have ingress ports, but ${describe(tables, endpoint)} publishes ` +
      `${port.hostPort}/${port.protocol}. Delete it, and publish with mode=host`,
  );
}

/** All routers of a route must end on the same side. */
function requireWholeRoutes(tables: Tables, nodes: readonly Node[]): void {
  const ids = new Set<Id>(nodes.map(({ id }) => id));
  for (const route of nodes.flatMap(({ id }) => tables.routes.ofNode(id))) {
    const other = routersOf(route).find(({ nodeId }) => !ids.has(nodeId));
    if (other === undefined) continue;
    reject(
      "in-use",
      `A route's routers must all be in hubs, or all in one spoke, but ${route.prefix} has one ` +
        `on ${hostnameOf(tables, other.nodeId)}. Remove it with \`agent route rm\` and --node`,
    );
  }
}

function requireSameRules(tables: Tables, endpoint: Endpoint, spoke: Spoke): void {
  const network = networkOf(tables, endpoint);
  if (restrictionsOf(network).length === 0 || endpoint.isHost === true) return;
  const names = endpoint.kept ?? endpoint;
  const before = ruleNamesOf({ ...names, spoke: endpoint.spoke });
  const after = ruleNamesOf({ ...names, spoke });
  const rule = tables.rules.of(network.id).find(({ from, to }) =>
    [from, to].some((end) => end.kind === "name" && before.includes(end.name))
  );
  if (rule === undefined) return;
  const text = formatRule(spellRule(rule, (id) => hostnameOf(tables, id)));
  rejectInUse(
    [endpoint],
    `The rule ${quote(text)} would no longer cover ${describe(tables, endpoint)}, which ` +
      `rules would have to call ${after[0]}. Add rules with the new names, then use --force`,
  );
}

function describe(tables: Tables, endpoint: Endpoint): string {
  const { name, aliases } = endpoint.kept ?? endpoint;
  return `${name ?? aliases[0] ?? endpoint.id} (network ${networkOf(tables, endpoint).name}, on ${
    hostnameOf(tables, endpoint.nodeId)
  })`;
}

function networkOf(tables: Tables, { networkId }: Endpoint): Network {
  return present(tables.networks.get(networkId), "The network of an endpoint");
}

function hostnameOf(tables: Tables, nodeId: Id): string {
  return tables.nodes.get(nodeId)?.facts.hostname ?? nodeId;
}
