/** An address stays its owner's while the merge leaves its endpoint out. Otherwise every member could send with it. Pure. */
import { hostsOf, ofChangedHosts } from "../../../protocol/mod.ts";
import { type Id, joining, view } from "../../../base/mod.ts";
import type {
  LeftOutEndpoint,
  ProjectedEndpoint,
  ProjectedNetwork,
  Projection,
} from "../../../model/mod.ts";

const stopped = view<ProjectedEndpoint, LeftOutEndpoint>({
  show: ({ isKept, ip, mac, nodeId, vtepAddress }) =>
    isKept ? [{ ip, mac, nodeId, vtepAddress }] : [],
});

/** The context has the hosts that are left. */
const ofLostHosts = view<ProjectedEndpoint, LeftOutEndpoint, ReadonlyMap<Id, true>>({
  show: ({ ip, mac, nodeId }, left) =>
    left.has(nodeId) ? [] : [{ ip, mac, nodeId, vtepAddress: null }],
  staleIn: ofChangedHosts,
});

const joined = joining();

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
    const [granted, found] = [leader.networks[at]?.endpoints, located.networks[at]?.endpoints];
    if (!granted || !found || granted.length === network.endpoints.length) return network;
    if (found.length === granted.length) return { ...network, leftOut: stopped(found) };
    const left = new Map(hostsOf(found).map(({ nodeId }) => [nodeId, true] as const));
    return { ...network, leftOut: joined(found, stopped(found), ofLostHosts(granted, left)) };
  });
  return networks.every((one, at) => one === merged.networks[at])
    ? merged
    : { ...merged, networks };
}
