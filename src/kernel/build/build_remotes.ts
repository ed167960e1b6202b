/** The endpoints of other hosts, for each VXLAN device of a network. Pure. */
import { type Id, type Table, view } from "../../base/mod.ts";
import type { ProjectedEndpoint, ProjectedNetwork, Projection } from "../../model/mod.ts";
import {
  farAddressOf,
  farMtuBytes,
  hostsOf,
  ipv6AddressOf,
  ofChangedHosts,
  type Reach,
  type ReachOf,
  usesTransit,
} from "../../protocol/mod.ts";
import type { DesiredNetwork, RemoteEndpoint } from "../round/mod.ts";

/** What the remote endpoints of one side depend on. */
interface RemoteFacts {
  readonly network: ProjectedNetwork;
  /** The address of each host on that side. */
  readonly addresses: ReadonlyMap<Id, string>;
}

function remotesView(): (
  of: Table<ProjectedEndpoint>,
  facts: RemoteFacts,
) => Table<RemoteEndpoint> {
  return view<ProjectedEndpoint, RemoteEndpoint, RemoteFacts>({
    show(endpoint, { network, addresses }) {
      const vtepAddress = addresses.get(endpoint.nodeId);
      if (vtepAddress === undefined) return [];
      const ip6 = ipv6AddressOf(network, endpoint.ip);
      const isSame = ip6 === undefined && vtepAddress === endpoint.vtepAddress;
      return [isSame ? endpoint : { ...endpoint, vtepAddress, ...(ip6 !== undefined && { ip6 }) }];
    },
    staleIn: (endpoints, before, now) =>
      before.network.subnet === now.network.subnet && before.network.subnet6 === now.network.subnet6
        ? ofChangedHosts(endpoints, before.addresses, now.addresses)
        : null,
  });
}

const REMOTES = { near: remotesView(), far: remotesView() } as const;

/** An endpoint whose host is neither near nor can be reached in ESP is left out. */
export function buildRemotes(
  { node, transit, sites }: Pick<Projection, "node" | "transit" | "sites">,
  network: ProjectedNetwork,
  reachOf: ReachOf,
): Pick<DesiredNetwork, "remotes" | "far"> {
  const { endpoints, port } = network;
  const hosts = { near: new Map<Id, string>(), far: new Map<Id, string>() };
  for (const host of hostsOf(endpoints)) {
    const reach = host.nodeId === node.id ? null : reachOf(host);
    if (reach !== null) hosts[reach.side].set(host.nodeId, reach.address);
  }
  const on = (side: Reach["side"]): Table<RemoteEndpoint> =>
    REMOTES[side](endpoints, { network, addresses: hosts[side] });
  const [remotes, farPort] = [on("near"), usesTransit(network) ? transit?.port : port];
  if (hosts.far.size === 0 || farPort === undefined) return { remotes };
  const device = { port: farPort, vtepAddress: farAddressOf(node.index), remotes: on("far") };
  const wholeBytes = sites === undefined ? Infinity : farMtuBytes(sites);
  return { remotes, far: wholeBytes < network.mtuBytes ? { ...device, wholeBytes } : device };
}
