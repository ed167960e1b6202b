import type { Id } from "../base/mod.ts";
import type { Projection } from "../model/mod.ts";

/**
 * The members with which a host may exchange packets of ports of every host in ESP. A connection can enter by every host.
 * So a host with an endpoint behind such a port has all others as peers, and they have that host. Spokes take no part.
 */
export function ingressPeersOf(
  { ingress, transit, node, sites }: Pick<Projection, "ingress" | "transit" | "node" | "sites">,
): ReadonlySet<Id> {
  const targets = new Set(
    ingress.flatMap(({ nodeIds }) => [...nodeIds?.serving ?? [], ...nodeIds?.standby ?? []]),
  );
  const ofSpokes = new Set(
    sites?.hosts.filter(({ isSpoke }) => isSpoke).map(({ nodeId }) => nodeId),
  );
  const able = (transit?.encryption.holders ?? []).filter(({ state }) => state === "attached");
  return new Set(
    able.map(({ nodeId }) => nodeId)
      .filter((id) =>
        id !== node.id && !ofSpokes.has(id) && (targets.has(node.id) || targets.has(id))
      ),
  );
}
