/** Which host may send with which address of a network, from a projection. Pure. */
import { Cidr, findOrdered, type Id, IpAddress } from "../../base/mod.ts";
import type { LeftOutEndpoint, ProjectedNetwork, Projection } from "../../model/mod.ts";
import { defaultMac, nameServerIn, projectedRoutersOf, type ReachOf } from "../../protocol/mod.ts";
import type { DesiredGrants, GrantedAddress, GrantedHost } from "../round/mod.ts";

/** The grants of one network. */
export function buildGrants(
  projection: Pick<Projection, "node" | "sites">,
  network: ProjectedNetwork,
  reachOf: ReachOf,
): DesiredGrants {
  const { subnet, subnet6, endpoints, leftOut = [], routes = [] } = network;
  const hosts = otherHostsOf(projection, network, reachOf);
  const grant = ({ ip, mac, nodeId }: LeftOutEndpoint): GrantedAddress => (
    { ip, mac, sender: hosts.get(nodeId) ?? null }
  );
  const prefixes = routes.flatMap((route) =>
    projectedRoutersOf(route).flatMap(({ nodeId, endpointId }) => {
      // A router may start before this host hears of it. So its host has the prefix all the time, if the leader names that host.
      const host = nodeId ?? findOrdered(endpoints, ({ id }) => id, endpointId ?? "")?.nodeId;
      const sender = hosts.get(host ?? "");
      return sender ? [{ prefix: route.prefix, sender }] : [];
    })
  );
  const addresses = [
    ...reservedIn(network),
    ...endpoints.map(grant),
    ...leftOut.map((one): GrantedAddress => ({ ...grant(one), isStopped: true })),
  ];
  return { subnet, subnet6, addresses, prefixes };
}

/** By node. Null: it is this host, or no packet passes between the two. */
function otherHostsOf(
  { node, sites }: Pick<Projection, "node" | "sites">,
  { endpoints, leftOut = [], signers = [] }: ProjectedNetwork,
  reachOf: ReachOf,
): ReadonlyMap<Id, GrantedHost | null> {
  const named = signers.length > 0 ? signers : sites?.hosts ?? [];
  const hosts = new Map<Id, GrantedHost | null>([[node.id, null]]);
  for (const { nodeId, vtepAddress } of [...endpoints, ...leftOut]) {
    if (hosts.has(nodeId) || vtepAddress === null) continue;
    const reach = reachOf({ nodeId, vtepAddress });
    const name = findOrdered<{ readonly nodeId: Id; readonly hostname?: string }>(
      named,
      (one) => one.nodeId,
      nodeId,
    )?.hostname ?? vtepAddress;
    hosts.set(nodeId, reach && { ...reach, nodeId, name });
  }
  return hosts;
}

/** Each host has these addresses for its own workloads, so no frame between hosts comes from them. */
function reservedIn({ subnet, vni, services = [] }: ProjectedNetwork): readonly GrantedAddress[] {
  const prefix = Cidr.parse(subnet);
  return [
    prefix.address,
    nameServerIn(prefix),
    prefix.at(prefix.size - 1n),
    ...services.map(({ ip }) => IpAddress.parse(ip)),
  ].map((ip) => ({ ip: `${ip}`, mac: defaultMac(vni, Number(ip.value)), sender: null }));
}
