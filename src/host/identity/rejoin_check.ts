import { type Clock, encodeBase32, encodeUtf8, isObject } from "../../base/mod.ts";
import type { RejoinCheck, RejoinOutlook } from "../../model/mod.ts";
import type { NodeFiles } from "../ports.ts";
import { askLeaderAnonymously } from "./anonymous_request.ts";
import { IdentityStore } from "./identity.ts";
import { fetchTokenTrust, parseTokenText, refusalIn } from "./join.ts";

/** The options of the join that would follow. */
export interface RejoinCheckOptions extends Omit<RejoinCheck, "v" | "secret" | "nowMs"> {
  /** A manager, `192.0.2.1:7443`. */
  readonly address: string;
  /** `AGTKN-1-…`. */
  readonly token: string;
  /** The state directory. */
  readonly files: NodeFiles;
  /** Time. */
  readonly clock: Clock;
}

/**
 * Asks the leader whether it would admit this unlisted host. A boot script may repeat `agent join` with a token that the
 * restore has deleted, and that must not cost the host its working networks.
 *
 * @throws {JoinError} with the reason that the join would have
 */
export async function checkRejoin(
  { address, token, files, clock, ...terms }: RejoinCheckOptions,
): Promise<RejoinOutlook> {
  const trust = await fetchTokenTrust({ address, token, clock });
  const secret = encodeBase32(parseTokenText(token).secret);
  const check: RejoinCheck = { v: 1, secret, ...terms, nowMs: clock.nowMs() };
  const answer = await askLeaderAnonymously({
    address,
    method: "POST",
    path: `/v1/removals/${new IdentityStore(files).readRecord().nodeId}/check-rejoin`,
    headers: { "content-type": "application/json" },
    body: encodeUtf8(JSON.stringify(check)),
  }, { trust, clock });
  if (answer.status !== 200) throw refusalIn(answer);
  const outlook = answer.json();
  return { v: 1, needsApproval: isObject(outlook) && outlook.needsApproval === true };
}
