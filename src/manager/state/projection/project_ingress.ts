import { cutList, type Id, makePiece, present } from "../../../base/mod.ts";
import type { Endpoint, IngressHost, IngressPort, Node } from "../../../model/mod.ts";
import { overlayMtuBytes, siteOf } from "../../../protocol/mod.ts";
import { type ClusterState, internalsOf } from "../cluster_state.ts";
import type { ProjectedIngress } from "../networks/port_index.ts";
import { hasTunnel, isEncryptedPort } from "../networks/published_ports.ts";
import { hasIpv6Underlay, lackForSites } from "../nodes/site_index.ts";
import { commonMtuBytes } from "../nodes/underlay.ts";
import type { Tables } from "../tables.ts";

/** The endpoints behind ports of every host. */
export function ingressEndpoints(state: ClusterState): readonly Endpoint[] {
  return [...new Set(internalsOf(state).tables.ports.ingress().flatMap(([, sharing]) => sharing))];
}

/** What a node learns about the ports of every host. It is made once for all nodes that learn the same. */
export function projectIngress(
  tables: Tables,
  node: Node,
  serving: ReadonlySet<Id>,
): ProjectedIngress {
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
  const projected = { ports: makePiece(ports), hosts: cutList(hosts, ({ nodeId }) => nodeId) };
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
  return tables.ports.ingress().flatMap(([{ protocol, hostPort }, endpoints]): IngressPort[] => {
    const isEncrypted = isEncryptedPort(tables, endpoints);
    const inClear = (nodes: readonly Node[]) =>
      nodes.filter((one) => !isEncrypted && siteOf(one) === site).map(({ facts }) =>
        facts.vtepAddress
      );
    const up = endpoints.filter(({ id }) => serving.has(id)).map(hostOf);
    const down = endpoints.filter(({ id }) => !serving.has(id)).map(hostOf);
    const port = { protocol, hostPort, vtepAddresses: inClear(up), standby: inClear(down) };
    if (!canEncrypt) return port.vtepAddresses.length + port.standby.length > 0 ? [port] : [];
    if (!isEncrypted && !tables.sites.areSeveral) return [port];
    const nodeIds = { serving: idsOf(up), standby: idsOf(down) };
    return [{ ...port, nodeIds, ...(isEncrypted && { isEncrypted }) }];
  });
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
