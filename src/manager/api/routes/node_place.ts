import { closestTo, parseSocketAddress } from "../../../base/mod.ts";
import type { CommandBodies, Node } from "../../../model/mod.ts";
import { problemOfRejection } from "../../../protocol/http/mod.ts";
import { parsePublicAddress, siteOf } from "../../../protocol/mod.ts";
import type { NodePatch } from "../../../protocol/schema/mod.ts";
import { sameFields } from "../cluster_context.ts";
import type { View } from "../control.ts";

/** Maximum number of sites that a refusal names. */
const MAX_NAMED = 10;

/** The fields of `node.update` that change a place. */
export type PlaceChange = Pick<CommandBodies["node.update"], "site" | "publicAddresses" | "relay">;

/**
 * What a patch changes of a node's place.
 *
 * @throws {ApiProblem} when the site is unknown, or is known although the patch calls it new
 */
export function placeChangeOf(patch: NodePatch, node: Node, state: View["state"]): PlaceChange {
  const { site, newSite = false, publicAddresses, relay } = patch;
  if (site === undefined && newSite) {
    throw refuse("/newSite", "A new site needs a name. Set `site`");
  }
  if (site !== undefined && site !== siteOf(node)) {
    const known = [...state.sites.keys()].sort();
    if (state.siteMembers.has(site) && newSite) {
      throw refuse("/site", `The site ${site} already exists. Use --site to move a node into it`);
    }
    if (!known.includes(site) && !newSite) throw refuse("/site", unknownSite(site, known));
  }
  const { port } = parseSocketAddress(node.facts.controlAddress);
  return {
    ...(site !== undefined && { site }),
    ...(publicAddresses !== undefined && {
      publicAddresses: (publicAddresses ?? []).map((text) =>
        parsePublicAddress(text, port).address
      ),
    }),
    ...(relay !== undefined && { relay }),
  };
}

function unknownSite(site: string, known: readonly string[]): string {
  const meant = closestTo(site, known);
  const named = known.slice(0, MAX_NAMED).join(", ") + (known.length > MAX_NAMED ? ", …" : "");
  return `There is no site ${site}. ` +
    `${meant === undefined ? `Existing sites: ${named}.` : `Did you mean ${meant}?`} To ` +
    `create it, use --new-site ${site}`;
}

function refuse(field: string, message: string): Error {
  return problemOfRejection({ code: "invalid-value", message, field }, sameFields);
}
