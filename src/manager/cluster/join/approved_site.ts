import type { Approval, RequestOrigin, Token } from "../../../model/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import { RejectedError } from "../rejected_error.ts";
import type { Applicant } from "./waiting_list.ts";

/** Where an approval puts a host. */
interface ApprovedSite {
  readonly site: string;
  /** If true, the state machine refuses the join when the site exists. */
  readonly newSite: boolean;
  readonly hasHosts: boolean;
}

/**
 * Resolves the site of an approval, then checks the caller's permission for that site. Hosts in one site exchange
 * cleartext, so only root on a manager may add a host to a site that already has one.
 *
 * @throws {RejectedError} `not-permitted`
 */
export function approvedSite(
  state: ClusterState,
  caller: RequestOrigin["principal"],
  approval: Approval,
  { token, applicant }: { readonly token: Token; readonly applicant: Applicant },
): ApprovedSite {
  const site = approval.site ?? token.site ?? applicant.site;
  const hasHosts = state.siteMembers.has(site);
  const wantsNew = approval.newSite === true;
  const createsSite = approval.site === undefined ? token.site === undefined : wantsNew;
  if (hasHosts && !createsSite && caller.kind === "operator") {
    throw new RejectedError({
      code: "not-permitted",
      message:
        `Operators cannot add a host to ${site}, which already has hosts. Approve it as root on a manager`,
    });
  }
  // A token's site exists before its first host joins, so it counts as new until then.
  return { site, hasHosts, newSite: createsSite || (wantsNew && hasHosts) };
}
