import { present } from "../../../base/mod.ts";
import type { NewEndpoint, Node } from "../../../model/mod.ts";
import { capacityOf } from "../../../protocol/mod.ts";
import { howToGrow } from "../networks/ipam.ts";
import { countNotKept, isNotKept } from "../networks/kept_places.ts";
import { reject } from "../rejected.ts";
import type { Tables } from "../tables.ts";

/** Maximum number of endpoints on one worker. Each costs the managers memory, and every peer three kernel entries. */
export const MAX_WORKER_ENDPOINTS = 16_384;
/** Maximum number of ports of every host that lead to one worker. Each costs every member a socket. */
export const MAX_WORKER_INGRESS_PORTS = 128;

/**
 * Keeps a worker from using up what all hosts share. The nodes and networks of the endpoints must exist.
 *
 * @throws {Rejected} `quota-exceeded`
 */
export function requireWithinQuota(tables: Tables, asked: readonly NewEndpoint[]): void {
  for (const [nodeId, own] of Map.groupBy(asked, ({ nodeId }) => nodeId)) {
    const node = present(tables.nodes.get(nodeId), "The node of an endpoint");
    const { endpoints, networks } = tables.nodeIndex(nodeId);
    // Kept places do not count. An endpoint that is resumed without a stop counts already.
    const added = own.filter(({ id }) => {
      const resumed = tables.endpoints.get(id);
      return resumed === undefined || !isNotKept(resumed);
    });
    const count = networks.keys()
      .reduce((sum, id) => sum + countNotKept(tables.networkIndex(id), nodeId), 0);
    if (count + added.length > MAX_WORKER_ENDPOINTS) {
      rejectOver(node, `${MAX_WORKER_ENDPOINTS} endpoints. Try another worker`);
    }
    requireAddressesLeft(tables, node, added);
    if (ingressPortCount(own) === 0) continue;
    if (ingressPortCount([...endpoints.ordered(), ...own]) > MAX_WORKER_INGRESS_PORTS) {
      rejectOver(node, `${MAX_WORKER_INGRESS_PORTS} ingress ports. Publish in host mode`);
    }
  }
}

function requireAddressesLeft(tables: Tables, node: Node, own: readonly NewEndpoint[]): void {
  const { workerSubnetPercent } = tables.requireCluster().settings;
  for (const [networkId, added] of Map.groupBy(own, ({ networkId }) => networkId)) {
    const index = tables.networkIndex(networkId);
    const network = present(tables.networks.get(networkId), "The network of an endpoint");
    const most = Math.ceil(capacityOf(network) * workerSubnetPercent / 100);
    if (countNotKept(index, node.id) + added.length <= most) continue;
    const { name } = network;
    rejectOver(
      node,
      `${most} addresses of ${name}, so that some are left for other hosts: ${
        howToGrow(network)
      }, or raise ` +
        "the setting worker-subnet-percent",
    );
  }
}

function ingressPortCount(endpoints: readonly Pick<NewEndpoint, "ports">[]): number {
  const ports = endpoints.flatMap(({ ports = [] }) => ports).filter(({ mode }) =>
    mode === "ingress"
  );
  return new Set(ports.map(({ protocol, hostPort }) => `${protocol} ${hostPort}`)).size;
}

function rejectOver({ id, facts }: Node, limit: string): never {
  reject("quota-exceeded", `The worker ${facts.hostname} may have at most ${limit}`, {
    details: { node: id },
  });
}
