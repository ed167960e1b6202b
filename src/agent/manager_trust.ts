import { decodeBase64url, encodeBase64url } from "../base/mod.ts";
import type { ClusterState } from "../state/mod.ts";
import type { Trust } from "../tls/mod.ts";

/**
 * The roots that a manager trusts, by the newer of two sources: its own state, and this host's file. The state is
 * ahead when a rotation begins or ends. The file is ahead on a manager that is new, or was away.
 */
export function managerTrust(state: ClusterState, ofHost: Trust): Trust {
  if (!state.exists) return ofHost;
  const { clusterId, authority: { roots }, rootHistory } = state;
  const replaced = rootHistory.replaced.map(({ root }) => root).filter((root) =>
    !roots.includes(root)
  );
  const known = [...roots, ...replaced];
  if (!ofHost.roots.every((root) => known.includes(encodeBase64url(root)))) return ofHost;
  return {
    clusterId,
    roots: roots.map(decodeBase64url),
    replacedRoots: replaced.map(decodeBase64url),
  };
}
