import type { Principal } from "../../base/mod.ts";
import type { PeerIdentity } from "../../lib/ca/mod.ts";
import type { PeerInfo, Standing } from "../../lib/tls/mod.ts";
import { type ClusterState, operatorRemainingMs } from "../state/mod.ts";

/**
 * Identifies a peer by its certificate AND the state: either alone is not enough. A certificate is valid only
 * while the state has the node, with the same role and with this key on record.
 */
export function principalOf(state: ClusterState, peer: PeerInfo): Principal {
  const { identity, presentedSpkiHash } = peer;
  if (identity !== null) {
    if (identity.role === "operator") return operatorOf(state, identity);
    const node = state.nodes.get(identity.id);
    const isOnRecord = node?.certificates.some(({ spkiHash }) => spkiHash === identity.spkiHash);
    if (node === undefined || isOnRecord !== true) return { kind: "anonymous" };
    // After a promotion or demotion, the old certificate is good only for requesting the new one.
    return node.role === identity.role
      ? { kind: "node", id: node.id, role: node.role }
      : { kind: "recovering", id: node.id };
  }
  const known = presentedSpkiHash === null ? undefined : state.nodeBySpki(presentedSpkiHash);
  return known === undefined ? { kind: "anonymous" } : { kind: "recovering", id: known.id };
}

/**
 * What a peer may do on a manager's port. A manager's certificate counts only if its key is on record, whether
 * a leader is known or not. That record may be newer than the state which has given `standing`.
 */
export function standingOfManager(
  standing: Standing,
  { identity, outdated }: PeerInfo,
  isOnRecord: (peer: PeerIdentity) => boolean,
): Standing {
  if (outdated?.role === "manager" && isOnRecord(outdated)) return "outdated";
  if (identity?.role !== "manager") return standing;
  if (isOnRecord(identity)) return "member";
  return standing === "member" ? "refused" : standing;
}

/** The listener's standing for a principal. */
export function standingOf(principal: Principal, peer: PeerInfo): Standing {
  switch (principal.kind) {
    case "node":
    case "operator":
      return "member";
    case "recovering":
      return "recovering";
    case "anonymous":
      return peer.presentedSpkiHash === null ? "stranger" : "refused";
  }
}

function operatorOf(state: ClusterState, { id, spkiHash }: PeerIdentity): Principal {
  const operator = state.operators.get(id);
  return operator?.spkiHash === spkiHash && operatorRemainingMs(operator, state.now) > 0
    ? { kind: "operator", id, role: operator.role, ...(operator.limits && { isLimited: true }) }
    : { kind: "anonymous" };
}
