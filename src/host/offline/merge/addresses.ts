/** Puts into a projection the addresses that hosts have proven to each other. All pure. */
import { type Id, itemOf, view } from "../../../base/mod.ts";
import type {
  ProjectedEncryption,
  ProjectedEndpoint,
  ProjectedNetwork,
  Projection,
} from "../../../model/mod.ts";
import { hostsOf, ofChangedHosts, reachIn } from "../../../protocol/mod.ts";
import type { HostStatements } from "../statement/statement.ts";

/** A new VTEP address of this host that the leader has not committed. */
export interface OwnMove {
  readonly address: string;
  /** The peers of this site that have probed it. */
  readonly takenBy: ReadonlySet<Id>;
}

interface Located {
  readonly nodeId: Id;
  readonly vtepAddress: string;
}

/** The context has the address of each host that is not left out. */
const located = view<ProjectedEndpoint, ProjectedEndpoint, ReadonlyMap<Id, string>>({
  show(one, addresses) {
    const vtepAddress = addresses.get(one.nodeId);
    if (vtepAddress === undefined) return [];
    return [vtepAddress === one.vtepAddress ? one : { ...one, vtepAddress }];
  },
  staleIn: ofChangedHosts,
});

/**
 * Where no host has moved, it is the same object. Two kinds of peers of this site are left out, because a stranger may be at
 * their address: those that have not probed this host's move, and those at whose address a different host has answered.
 */
export function withAddresses(
  projection: Projection,
  own: OwnMove | null,
  statements: HostStatements,
): Projection {
  if (own === null && statements.size === 0) return projection;
  const { node, networks, transit, sites, ingress, ingressHosts, retained } = projection;
  const reachOf = reachIn(projection);
  const moves = new Map<Id, string>(own === null ? [] : [[node.id, own.address]]);
  for (const { nodeId, vtepAddress } of networks.flatMap(({ endpoints }) => hostsOf(endpoints))) {
    const address = statements.get(nodeId)?.address ?? vtepAddress;
    if (address !== vtepAddress) moves.set(nodeId, address);
  }
  if (moves.size === 0) return projection;
  const isNear = (one: Located): boolean => reachOf(one)?.side === "near";
  const taken = new Set(
    [...moves].flatMap(([nodeId, vtepAddress]) =>
      isNear({ nodeId, vtepAddress }) ? vtepAddress : []
    ),
  );
  const isLost = (one: Located): boolean =>
    one.nodeId !== node.id && isNear(one) &&
    (own?.takenBy.has(one.nodeId) === false ||
      (!moves.has(one.nodeId) && taken.has(one.vtepAddress)) ||
      moves.get(one.nodeId) === (own?.address ?? node.vtepAddress));
  const move = <One extends Located>(one: One): One => {
    const vtepAddress = moves.get(one.nodeId);
    return vtepAddress === undefined ? one : { ...one, vtepAddress };
  };
  const locate = <One extends Located>(all: readonly One[]): readonly One[] =>
    all.filter((one) => !isLost(one)).map(move);
  const locateKeys = (keys: ProjectedEncryption): ProjectedEncryption => ({
    ...keys,
    holders: locate(keys.holders),
  });
  const locateNetwork = (network: ProjectedNetwork): ProjectedNetwork => {
    const hosts = locate(hostsOf(network.endpoints));
    const addresses = new Map(hosts.map(({ nodeId, vtepAddress }) => [nodeId, vtepAddress]));
    const endpoints = located(network.endpoints, addresses);
    const routes = network.routes?.map((one) =>
      itemOf(endpoints, one.endpointId ?? "") ? one : { ...one, endpointId: null }
    );
    const encryption = network.encryption && locateKeys(network.encryption);
    return { ...network, endpoints, encryption, ...(routes && { routes }) };
  };
  const byAddress = Map.groupBy(ingressHosts, ({ vtepAddress }) => vtepAddress);
  const locateTargets = (addresses: readonly string[]): readonly string[] =>
    locate(addresses.flatMap((one) => byAddress.get(one) ?? [])).map((one) => one.vtepAddress);
  return {
    ...projection,
    node: { ...node, vtepAddress: own?.address ?? node.vtepAddress },
    networks: networks.map(locateNetwork),
    ingress: ingress.map((port) => ({
      ...port,
      vtepAddresses: locateTargets(port.vtepAddresses),
      standby: locateTargets(port.standby),
    })),
    ingressHosts: locate(ingressHosts),
    retained: retained.map((one) => ({ ...one, peers: locate(one.peers) })),
    ...(transit && { transit: { ...transit, encryption: locateKeys(transit.encryption) } }),
    ...(sites && { sites: { ...sites, hosts: sites.hosts.map(move) } }),
  };
}
