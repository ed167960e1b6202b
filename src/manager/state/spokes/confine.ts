import type { Id } from "../../../base/mod.ts";
import type { CommandKind } from "../../../model/mod.ts";
import type { Touched } from "../decision.ts";
import type { Tables } from "../tables.ts";

/** The commands that change nothing but nodes, endpoints, routes, rules and the holders of keys. */
const ABOUT_HOSTS = /^(node|endpoints?|places|route)\./;

/**
 * Leaves the other spokes out of what a command has touched, if it has changed only things of some spokes. Their projections
 * would be the same, but to find that out among 2,000 hosts takes the leader a second.
 */
export function confine(tables: Tables, kind: CommandKind, touched: Touched): Touched {
  const { changedSpokes: spokes, sites } = tables;
  if (!ABOUT_HOSTS.test(kind) || spokes.size === 0 || spokes.has(undefined)) return touched;
  const own = [...spokes].flatMap((site) => [...sites.members.get(site ?? "") ?? []]);
  const knowing = new Set<Id>([...sites.hubHosts, ...own]);
  const nodes = touched.subnets === true || touched.common === true
    ? knowing
    : [...touched.nodes ?? []].filter((id) => knowing.has(id));
  return { ...touched, nodes, subnets: false, common: false };
}
