import type { JoinRequest, Node } from "../../../model/mod.ts";
import { knowEachOther, siteOf, spokeOf } from "../../../protocol/mod.ts";
import type { ClusterState } from "../../state/mod.ts";

/** What a joining host cannot share with a member. */
export type JoinClaims = Pick<JoinRequest, "facts" | "publicAddresses">;

/** The site that a host will probably get. One behind a NAT gets its own, where its private address conflicts with nothing. */
export function expectedSite(
  { site, newSite, facts }: Pick<JoinRequest, "site" | "newSite" | "facts">,
  peerHost: string,
  leader: Node,
): string | undefined {
  return site ?? (newSite || peerHost !== facts.vtepAddress ? undefined : siteOf(leader));
}

/** The members that have the name or an address of a host that joins this site. Other spokes stay hidden from a spoke. */
export function conflictingMembers(
  state: ClusterState,
  { facts: { hostname, vtepAddress }, publicAddresses = [] }: JoinClaims,
  site: string | undefined,
): Node[] {
  const members = new Set<Node>();
  const namesake = state.nodeByName(hostname);
  // A worker that has renamed itself gives the name up anyway: see `claimHostname`.
  if (namesake !== undefined && state.nodeByName(namesake.joinedAs)) members.add(namesake);
  if (state.isMemberAddress(vtepAddress) || publicAddresses.length > 0) {
    for (const node of state.nodes.values()) {
      const hasVtep = node.facts.vtepAddress === vtepAddress && siteOf(node) === site;
      if (hasVtep || node.publicAddresses?.some((one) => publicAddresses.includes(one))) {
        members.add(node);
      }
    }
  }
  const spoke = state.sites.get(site ?? "")?.isSpoke ? site : undefined;
  return [...members].filter((node) => knowEachOther(spoke, spokeOf(node)));
}
