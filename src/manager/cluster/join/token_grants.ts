import { quote } from "../../../base/mod.ts";
import type { JoinRequest, NewNode, Token, TokenGrants } from "../../../model/mod.ts";
import { enrolledName } from "../../../protocol/mod.ts";
import { RejectedError } from "../rejected_error.ts";

/**
 * The labels of a host that joins. They decide on which networks it may be, so those that a worker gives itself are only
 * claims. A manager can set them anyway.
 *
 * @throws {RejectedError} when the host contradicts its token
 */
export function labelsAtJoin(
  { role, labels: granted = {} }: Pick<Token, "role" | "labels">,
  { labels = {} }: Pick<JoinRequest, "labels">,
): Pick<NewNode, "labels" | "claimedLabels"> {
  for (const [key, value] of Object.entries(granted)) {
    if (!Object.hasOwn(labels, key) || labels[key] === value) continue;
    throw new RejectedError({
      code: "invalid-value",
      message: `The token sets the label ${quote(key)} to ${quote(value)}. Join without that label`,
      field: "/labels",
    });
  }
  const claimedLabels = Object.keys(labels).filter((key) => !Object.hasOwn(granted, key)).sort();
  return {
    labels: { ...labels, ...granted },
    ...(role === "worker" && claimedLabels.length > 0 && { claimedLabels }),
  };
}

/**
 * A host must ask for the site of its token. One that has named none reads it from the refusal, tries its IPsec, and asks
 * again.
 *
 * @throws {RejectedError} when it does not
 */
export function requireTokenSite({ site }: TokenGrants, request: Pick<JoinRequest, "site">): void {
  if (site === undefined || request.site === site) return;
  throw new RejectedError({
    code: "invalid-value",
    message: `The token is for the site ${site}. Join with --site ${site}`,
    field: "/site",
    details: { tokenSite: site },
  });
}

/**
 * The site of a host whose token makes it a spoke of its own. The host has no say in it: it could otherwise take the name of a shop
 * that is yet to open, with its rules.
 *
 * @throws {RejectedError} when the host asks for a different site
 */
export function enrolledSite(
  { facts: { hostname }, site: asked }: JoinRequest,
  spkiHash: string,
  isTaken: (name: string) => boolean,
): string {
  const site = enrolledName(hostname, spkiHash, () => false);
  if (asked === undefined || asked === site) {
    requireTokenSite({ site }, { site: asked });
    return enrolledName(hostname, spkiHash, isTaken);
  }
  throw new RejectedError({
    code: "invalid-value",
    message: "The token makes each host a separate spoke. Join without specifying a site",
    field: "/site",
  });
}
