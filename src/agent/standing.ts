import type { Id, Principal } from "../base/mod.ts";
import { type ClusterState, operatorRemainingMs } from "../state/mod.ts";
import type { PeerIdentity, PeerInfo, Standing } from "../tls/mod.ts";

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
 * What a peer may do on a manager's port, depending on which nodes are managers and which one leads.
 *
 * A manager's certificate alone is not enough: it stays valid for months after a removal. But if this manager
 * was away, its state may lack another manager's newest key, and only the leader can send it. So while no
 * leader is known, a manager is identified by its id alone. The known leader may also open further
 * connections, because a snapshot has a separate one.
 */
export function standingOfManager(
  standing: Standing,
  { identity }: PeerInfo,
  known: { readonly isManager: (id: Id) => boolean; readonly leaderId: Id | null },
): Standing {
  if (identity?.role !== "manager") return standing;
  if (!known.isManager(identity.id)) return standing === "member" ? "refused" : standing;
  const mayBeNew = known.leaderId === null || known.leaderId === identity.id;
  return mayBeNew ? "member" : standing;
}

/** Whether a certificate is a manager's, and its key is on record. Ignores the certificate's dates. */
export function isManagerOnRecord(
  { nodes }: ClusterState,
  { id, role, spkiHash }: PeerIdentity,
): boolean {
  const node = nodes.get(id);
  return role === "manager" && node?.role === "manager" &&
    node.certificates.some((record) => record.spkiHash === spkiHash);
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
    ? { kind: "operator", id, role: operator.role }
    : { kind: "anonymous" };
}
