/** Which host may send with which address of a network, from a projection. Pure. */
import {
  Cidr,
  findOrdered,
  type Id,
  IpAddress,
  itemOf,
  joining,
  tableOf,
  view,
} from "../../base/mod.ts";
import type {
  LeftOutEndpoint,
  ProjectedNetwork,
  ProjectedService,
  Projection,
} from "../../model/mod.ts";
import {
  defaultMac,
  hostsOf,
  nameServerIn,
  ofChangedHosts,
  projectedRoutersOf,
  type ReachOf,
  subnetsOf,
} from "../../protocol/mod.ts";
import type { DesiredGrants, GrantedAddress, GrantedHost } from "../round/mod.ts";

type GrantedHosts = ReadonlyMap<Id, GrantedHost | null>;

const running = view<LeftOutEndpoint, GrantedAddress, GrantedHosts>({
  show: (endpoint, hosts) => [grantOf(endpoint, hosts)],
  staleIn: ofChangedHosts,
});

const stopped = view<LeftOutEndpoint, GrantedAddress, GrantedHosts>({
  show: (endpoint, hosts) => [{ ...grantOf(endpoint, hosts), isStopped: true }],
  staleIn: ofChangedHosts,
});

const joined = joining();

/** A service's address stays the same object while the service does. */
const ofServices = new WeakMap<ProjectedService, GrantedAddress>();

/** The grants of one network. */
export function buildGrants(
  projection: Pick<Projection, "node" | "sites">,
  network: ProjectedNetwork,
  reachOf: ReachOf,
): DesiredGrants {
  const { subnet, addedSubnets, subnet6, endpoints, leftOut, routes = [] } = network;
  const hosts = otherHostsOf(projection, network, reachOf);
  const prefixes = routes.flatMap((route) =>
    projectedRoutersOf(route).flatMap(({ nodeId, endpointId }) => {
      // A router may start before this host hears of it. So its host has the prefix all the time, if the leader names that host.
      const host = nodeId ?? itemOf(endpoints, endpointId ?? "")?.nodeId;
      const sender = hosts.get(host ?? "");
      return sender ? [{ prefix: route.prefix, sender }] : [];
    })
  );
  const addresses = joined(
    endpoints,
    tableOf(reservedIn(network)),
    running(endpoints, hosts),
    ...leftOut ? [stopped(leftOut, hosts)] : [],
  );
  return { subnet, subnet6, ...(addedSubnets && { addedSubnets }), addresses, prefixes };
}

function grantOf({ ip, mac, nodeId }: LeftOutEndpoint, hosts: GrantedHosts): GrantedAddress {
  return { ip, mac, sender: hosts.get(nodeId) ?? null };
}

/** By node. Null: it is this host, or no packet passes between the two. */
function otherHostsOf(
  { node, sites }: Pick<Projection, "node" | "sites">,
  { endpoints, leftOut, signers = [] }: ProjectedNetwork,
  reachOf: ReachOf,
): GrantedHosts {
  const named = signers.length > 0 ? signers : sites?.hosts ?? [];
  const hosts = new Map<Id, GrantedHost | null>([[node.id, null]]);
  for (
    const { nodeId, vtepAddress } of [...hostsOf(endpoints), ...leftOut ? hostsOf(leftOut) : []]
  ) {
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
function reservedIn(network: ProjectedNetwork): readonly GrantedAddress[] {
  const { vni, services = [] } = network;
  const reserve = (ip: IpAddress): GrantedAddress => (
    { ip: `${ip}`, mac: defaultMac(vni, Number(ip.value)), sender: null }
  );
  return [
    ...subnetsOf(network).map((one) => Cidr.parse(one)).flatMap((
      prefix,
    ) => [prefix.address, nameServerIn(prefix), prefix.last]).map(reserve),
    ...services.map((one) =>
      ofServices.getOrInsertComputed(one, ({ ip }) => reserve(IpAddress.parse(ip)))
    ),
  ];
}
