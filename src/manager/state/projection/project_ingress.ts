import { cutList, type Id, makePiece, present, type Table, view, walk } from "../../../base/mod.ts";
import type {
  Endpoint,
  IngressHost,
  IngressPort,
  Node,
  PublishedPort,
} from "../../../model/mod.ts";
import {
  isForIpv6,
  overlayMtuBytes,
  type PublishedPorts,
  servingKey,
  siteOf,
} from "../../../protocol/mod.ts";
import { type ClusterState, internalsOf } from "../cluster_state.ts";
import type { ProjectedIngress } from "../networks/port_index.ts";
import { hasTunnel, isEncryptedPort } from "../networks/published_ports.ts";
import { hasIpv6Underlay, lackForSites } from "../nodes/site_index.ts";
import { commonMtuBytes } from "../nodes/underlay.ts";
import { ingressPortsOf, type ServedPort } from "../services/ingress.ts";
import type { Tables } from "../tables.ts";

const NO_INGRESS: ProjectedIngress = { ports: makePiece([]), ports6: [], hosts: [] };

/** The ports of every host, with the endpoints behind them. */
export function servedPorts(state: ClusterState): readonly ServedPort[] {
  return ingressPortsOf(internalsOf(state).tables);
}

const withPorts = view<Endpoint, Endpoint>({ show: (one) => one.ports.length > 0 ? [one] : [] });

/** The ports that lead to a node's own endpoints. */
export function projectPublished(
  endpoints: Table<Endpoint>,
): {
  readonly published: readonly PublishedPorts[];
  readonly published6?: readonly PublishedPorts[];
} {
  const publishing = walk(withPorts(endpoints));
  const list = (isListed: (port: PublishedPort) => boolean) =>
    publishing.map(({ id, ports }) => ({ endpointId: id, ports: ports.filter(isListed) }))
      .filter(({ ports }) => ports.length > 0);
  const published6 = list(isForIpv6);
  return {
    published: list((port) => !isForIpv6(port)),
    ...(published6.length > 0 && { published6 }),
  };
}

/** What a node learns about the ports of every host. It is made once for all nodes that learn the same. */
export function projectIngress(
  tables: Tables,
  node: Node,
  serving: ReadonlySet<Id>,
): ProjectedIngress {
  if (node.isSpoke) return NO_INGRESS;
  if (tables.ports.projected?.serving !== serving) {
    tables.ports.projected = { serving, byAudience: new Map() };
  }
  const { byAudience } = tables.ports.projected;
  const audience = { site: siteOf(node), canEncrypt: lackForSites(node.facts) === null };
  const key = `${audience.site} ${audience.canEncrypt} ${hasTunnel(node)}`;
  const known = byAudience.get(key);
  if (known !== undefined) return known;
  const ports = hasTunnel(node) ? listPorts(tables, audience, serving) : [];
  const hosts = ports.length === 0 ? [] : listHosts(tables, audience.site);
  const ports6 = ports.filter(({ isIpv6Only }) => isIpv6Only);
  const projected = {
    ports: makePiece(ports.filter(({ isIpv6Only }) => !isIpv6Only)),
    ports6: ports6.length === 0 ? [] : [makePiece(ports6)],
    hosts: cutList(hosts, ({ nodeId }) => nodeId),
  };
  byAudience.set(key, projected);
  return projected;
}

/** A host that cannot encrypt learns only of the targets to which it may send in the clear. */
function listPorts(
  tables: Tables,
  { site, canEncrypt }: { readonly site: string; readonly canEncrypt: boolean },
  serving: ReadonlySet<Id>,
): readonly IngressPort[] {
  const hostOf = ({ nodeId }: Endpoint) =>
    present(tables.nodes.get(nodeId), "The node of an endpoint");
  const idsOf = (nodes: readonly Node[]) => nodes.map(({ id }) => id);
  return ingressPortsOf(tables).flatMap(
    ([{ protocol, hostPort }, endpoints, service]): IngressPort[] => {
      const isEncrypted = isEncryptedPort(tables, endpoints);
      const inClear = (nodes: readonly Node[]) =>
        nodes.filter((one) => !isEncrypted && siteOf(one) === site).map(({ facts }) =>
          facts.vtepAddress
        );
      const serves = ({ id }: Endpoint): boolean => serving.has(servingKey(id, service));
      const up = endpoints.filter(serves).map(hostOf);
      const down = endpoints.filter((one) => !serves(one)).map(hostOf);
      const clients = clientsOf(tables, { protocol, hostPort }, endpoints);
      const network = tables.networks.get(endpoints[0]?.networkId ?? "");
      const switchover = network?.switchover?.step;
      // An entry host need not be on the network, and must still notice when a restore undoes its switchover.
      const namesNetwork = switchover !== undefined || tables.requireCluster().generation > 0;
      const port = {
        protocol,
        hostPort,
        vtepAddresses: inClear(up),
        standby: inClear(down),
        ...clients,
        ...(switchover && { switchover }),
        ...(network && namesNetwork && { networkId: network.id }),
        ...(service?.affinity && { hasAffinity: true as const }),
      };
      if (!canEncrypt) return port.vtepAddresses.length + port.standby.length > 0 ? [port] : [];
      if (!switchover && !isEncrypted && !tables.sites.areSeveral) return [port];
      const nodeIds = { serving: idsOf(up), standby: idsOf(down) };
      return [{ ...port, nodeIds, ...(isEncrypted && { isEncrypted }) }];
    },
  );
}

/** A port is open for a family if one of the endpoints that share it, or their service, has asked for that. They are on one network. */
function clientsOf(
  tables: Tables,
  { protocol, hostPort }: Pick<IngressPort, "protocol" | "hostPort">,
  sharing: readonly Endpoint[],
): Pick<IngressPort, "ipv6" | "isIpv6Only"> {
  const ofServices = sharing.slice(0, 1).flatMap((one) => tables.services.servedBy(one)).flatMap((
    { published = [] },
  ) => published)
    .map((one) => ({ ...one, hostAddress: one.hostAddress ?? null }));
  const asked = [...sharing.flatMap(({ ports }) => ports), ...ofServices]
    .filter((one) => one.protocol === protocol && one.hostPort === hostPort);
  if (!asked.some(isForIpv6)) return {};
  const isRouted = sharing.some(({ networkId }) =>
    tables.networks.get(networkId)?.subnet6 !== undefined
  );
  return {
    ipv6: isRouted ? "routed" : "relayed",
    ...(asked.every(isForIpv6) && { isIpv6Only: true }),
  };
}

function listHosts(tables: Tables, site: string): readonly IngressHost[] {
  const nodes = [...tables.sites.members.get(site) ?? []].map((id) =>
    present(tables.nodes.get(id), "A member of a site")
  );
  const leastBytes = commonMtuBytes(tables.requireCluster().settings, nodes);
  return nodes.filter(hasTunnel)
    .sort((left, right) => left.id < right.id ? -1 : 1)
    .map(({ id, index, facts: { vtepAddress, underlayMtuBytes } }) => ({
      nodeId: id,
      vtepAddress,
      ...(hasIpv6Underlay({ vtepAddress }) && { index }),
      mtuBytes: overlayMtuBytes(Math.max(underlayMtuBytes, leastBytes), {
        vtepAddress,
        encrypted: false,
      }),
    }));
}
