/** An address stays its owner's while the merge leaves its endpoint out. Otherwise every member could send with it. Pure. */
import type { LeftOutEndpoint, ProjectedNetwork, Projection } from "../../../model/mod.ts";

/**
 * Notes in each network which of the leader's endpoints it lacks. If none does, it is the same object. All three projections have
 * the same networks.
 *
 * @param located has the stopped endpoints, with the present addresses of their hosts
 */
export function withLeftOut(
  merged: Projection,
  located: Projection,
  leader: Projection,
): Projection {
  const networks = merged.networks.map((network, at): ProjectedNetwork => {
    const granted = leader.networks[at]?.endpoints ?? [];
    if (granted.length === network.endpoints.length) return network;
    const present = new Set(network.endpoints.map(({ id }) => id));
    const addresses = new Map(
      located.networks[at]?.endpoints.map(({ nodeId, vtepAddress }) => [nodeId, vtepAddress]),
    );
    const leftOut = granted.filter(({ id }) => !present.has(id)).map((
      { ip, mac, nodeId },
    ): LeftOutEndpoint => ({ ip, mac, nodeId, vtepAddress: addresses.get(nodeId) ?? null }));
    return { ...network, leftOut };
  });
  return networks.every((one, at) => one === merged.networks[at])
    ? merged
    : { ...merged, networks };
}
