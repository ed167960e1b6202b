/** The rules of spokes that all sides must agree on. A spoke is a site that knows only itself and the hubs, which are all other sites. */
import type { NodePlace, RuleEnd, Settings } from "../../model/mod.ts";
import { siteOf } from "../sites.ts";

/** The name of a spoke. Undefined: the hubs. */
export type Spoke = string | undefined;

/** Begins the names by which rules know the workloads of spokes. No workload can have a name with a colon. */
export const SPOKE_PREFIX = "spoke:";

/** The spoke of a node. */
export function spokeOf(node: Pick<NodePlace, "site" | "isSpoke"> | undefined): Spoke {
  return node?.isSpoke === true ? siteOf(node) : undefined;
}

/** Whether the hosts of the two know of each other. Otherwise no packet passes between them. */
export function knowEachOther(one: Spoke, other: Spoke): boolean {
  return one === undefined || other === undefined || one === other;
}

/** How a rule names a workload of one spoke, or of any. */
export function spokeRuleName(name: string, site?: string): string {
  return `${SPOKE_PREFIX}${name}${site === undefined ? "" : `@${site}`}`;
}

/** The reverse of {@linkcode spokeRuleName}. It checks neither part. Null: it is a plain name. */
export function splitSpokeRuleName(
  text: string,
): { readonly name: string; readonly site?: string } | null {
  if (!text.startsWith(SPOKE_PREFIX)) return null;
  const [name = "", ...rest] = text.slice(SPOKE_PREFIX.length).split("@");
  return rest.length === 0 ? { name } : { name, site: rest.join("@") };
}

/** The setting `spokeAddresses`. */
export function spokeAddressesOf(
  { spokeAddresses = 32 }: Pick<Settings, "spokeAddresses">,
): number {
  return spokeAddresses;
}

/** Stands in a rule for the own interface of each host of a spoke: `spoke:host:any`. */
export const ANY_HOST = "host:any";

/** The names by which rules know the own interface of a host. One of a hub has none. */
export function hostRuleNamesOf({ spoke }: { readonly spoke?: Spoke }): string[] {
  return spoke === undefined ? [] : [spokeRuleName(ANY_HOST), spokeRuleName(ANY_HOST, spoke)];
}

/** Whether an end of a rule is one of those names. */
export function namesSpokeHosts(end: RuleEnd): boolean {
  return end.kind === "name" && splitSpokeRuleName(end.name)?.name === ANY_HOST;
}
