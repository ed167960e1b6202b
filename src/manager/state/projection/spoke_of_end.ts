import { Cidr } from "../../../base/mod.ts";
import type { RuleEnd } from "../../../model/mod.ts";
import { splitSpokeRuleName, type Spoke } from "../../../protocol/mod.ts";
import { formatIpv4Prefix, toIpv4Prefix } from "../networks/prefix_index.ts";
import type { Tables } from "../tables.ts";

/** The spoke that an end of a rule lies in; undefined: the hubs, or any spoke. */
export function spokeOfEnd(tables: Tables, end: RuleEnd): Spoke {
  if (end.kind === "name") return splitSpokeRuleName(end.name)?.site;
  if (end.kind === "host") return tables.spokeOfNode(end.nodeId);
  if (end.kind !== "subnet" || end.prefix.includes(":")) return undefined;
  const prefix = toIpv4Prefix(Cidr.parse(end.prefix));
  const around = tables.subnets.overlap(prefix);
  if (around === null || around.length > prefix.length) return undefined;
  const route = tables.routes.get(formatIpv4Prefix(around));
  return route && tables.spokeOfNode(route.nodeId);
}
