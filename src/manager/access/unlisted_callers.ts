/**
 * A leader that has lost part of its history has no evidence that a host was removed. A host takes its networks down after
 * status 403, so a worker that this incarnation has never listed gets status 503 instead. Hosts of all releases then stay offline.
 */
import { hostOf } from "../../base/mod.ts";
import type { PeerInfo } from "../../lib/tls/mod.ts";
import { ApiProblem, isPortError, problemResponse } from "../../protocol/http/mod.ts";
import { Header, incarnationIn } from "../../protocol/mod.ts";
import type { ControlPlane } from "../cluster/mod.ts";
import { isHostname } from "../state/mod.ts";

/** The answer for a refused peer that is unlisted. Null: the refusal stands, as it does for every former manager. */
export function answerUnlisted(
  plane: Pick<ControlPlane, "state" | "leader">,
  { headers }: Request,
  peer: PeerInfo,
): Response | null {
  const shown = peer.identity ?? peer.outdated;
  if (shown?.role !== "worker") return null;
  if (plane.state.membershipOf(shown.id, incarnationIn(headers)) !== "unlisted") return null;
  const hostname = headers.get(Header.hostname);
  try {
    plane.leader().heardUnlisted({
      nodeId: shown.id,
      ...(isHostname(hostname) && { hostname }),
      address: hostOf(peer.address),
    });
  } catch (error) {
    // A follower redirects the host to the leader, which keeps the list.
    if (isPortError(error)) return problemResponse(error);
    throw error;
  }
  const detail = "The cluster was restored or recovered from a state that does not list this host";
  return problemResponse(
    new ApiProblem("unavailable", detail, { headers: { [Header.unlisted]: "true" } }),
  );
}
