import { cutList, type Id, makePiece, present } from "../../../base/mod.ts";
import type { Endpoint, IngressHost, IngressPort } from "../../../model/mod.ts";
import { overlayMtuBytes } from "../../../protocol/mod.ts";
import { type ClusterState, internalsOf } from "../cluster_state.ts";
import type { ProjectedIngress } from "../networks/port_index.ts";
import { commonMtuBytes } from "../nodes/underlay.ts";
import type { Tables } from "../tables.ts";

/** The endpoints behind ports of every host. */
export function ingressEndpoints(state: ClusterState): readonly Endpoint[] {
  return [...new Set(internalsOf(state).tables.ports.ingress().flatMap(([, sharing]) => sharing))];
}

/** What all nodes learn about the ports of every host. It is made once for all of them. */
export function projectIngress(tables: Tables, serving: ReadonlySet<Id>): ProjectedIngress {
  const known = tables.ports.projected;
  if (known?.serving === serving) return known;
  const hostOf = ({ nodeId }: Endpoint) =>
    present(tables.nodes.get(nodeId), "The node of an endpoint").facts.vtepAddress;
  const ports = tables.ports.ingress().map(([{ protocol, hostPort }, endpoints]): IngressPort => ({
    protocol,
    hostPort,
    vtepAddresses: endpoints.filter(({ id }) => serving.has(id)).map(hostOf),
    standby: endpoints.filter(({ id }) => !serving.has(id)).map(hostOf),
  }));
  const hosts = ports.length === 0 ? [] : cutList(listHosts(tables), ({ nodeId }) => nodeId);
  return tables.ports.projected = { serving, ports: makePiece(ports), hosts };
}

function listHosts(tables: Tables): readonly IngressHost[] {
  const nodes = [...tables.nodes.values()];
  const leastBytes = commonMtuBytes(tables, nodes);
  return nodes.filter(({ facts }) => !facts.vtepAddress.includes(":"))
    .sort((left, right) => left.id < right.id ? -1 : 1)
    .map(({ id, facts: { vtepAddress, underlayMtuBytes } }) => ({
      nodeId: id,
      vtepAddress,
      mtuBytes: overlayMtuBytes(Math.max(underlayMtuBytes, leastBytes), {
        vtepAddress,
        encrypted: false,
      }),
    }));
}
