/** Keeps other commands away from a gateway's endpoint, route and port. Only `agent device` changes them. */
import type { Id } from "../../../base/mod.ts";
import type { Endpoint, NetworkRoute, PublishedPort } from "../../../model/mod.ts";
import { DEVICES } from "../../../protocol/mod.ts";
import { reject, rejectValue } from "../rejected.ts";
import type { Tables } from "../tables.ts";

type Claim = Pick<Endpoint, "networkId"> & Partial<Pick<Endpoint, "name" | "aliases">>;

/** Whether an endpoint routes its network's device range. */
export function isGatewayEndpoint(tables: Tables, { id, networkId }: Endpoint): boolean {
  return tables.devices.get(networkId)?.gateway.endpointId === id;
}

/** Refuses a change to something that a network's devices depend on. @param subject begins the sentence */
export function rejectUsedByDevices(tables: Tables, networkId: Id, subject: string): never {
  const name = tables.networks.get(networkId)?.name;
  reject(
    "in-use",
    `${subject} serves the devices of ${name}. ` +
      `Move them with \`agent device enable ${name} --node NODE\`, or run \`agent device disable ${name}\``,
  );
}

/** @throws {Rejected} if the endpoint is a gateway's */
export function requireNoGateway(tables: Tables, endpoint: Endpoint): void {
  if (!isGatewayEndpoint(tables, endpoint)) return;
  const hostname = tables.nodes.get(endpoint.nodeId)?.facts.hostname;
  rejectUsedByDevices(tables, endpoint.networkId, `The endpoint ${endpoint.name} on ${hostname}`);
}

/** Checks that a workload does not take a gateway's name, even while the device host is down. @throws {Rejected} */
export function requireUnreserved(tables: Tables, claim: Claim, field: string): void {
  const { networkId, name, aliases = [] } = claim;
  if (tables.devices.has(networkId) && [name, ...aliases].includes(DEVICES.endpointName)) {
    reject("name-taken", `The name ${DEVICES.endpointName} is reserved on a network with devices`, {
      field: `${field}/name`,
    });
  }
}

/** A gateway forwards only what devices begin. On a network without one, a workload may have its name. @throws {Rejected} */
export function requireNoRouteToDevices(tables: Tables, { networkId, via }: NetworkRoute): void {
  if (via !== DEVICES.endpointName || !tables.devices.has(networkId)) return;
  rejectValue(
    "/via",
    `${via} cannot be a router: devices only open connections. Choose a workload with --via`,
  );
}

/** Checks that publishing a port would not divert a tunnel's packets. @param nodeId null for all hosts @throws {Rejected} */
export function requireNoTunnelAt(
  tables: Tables,
  { protocol, hostPort }: Pick<PublishedPort, "protocol" | "hostPort">,
  nodeId: Id | null,
  field: string,
): void {
  if (protocol !== "udp") return;
  for (const { gateway: { port, endpointId, networkId } } of tables.devices.values()) {
    if (
      port !== hostPort || (nodeId !== null && tables.endpoints.get(endpointId)?.nodeId !== nodeId)
    ) continue;
    const name = tables.networks.get(networkId)?.name;
    reject(
      "port-taken",
      `UDP port ${port} is used by the devices of ${name}. Choose a different port`,
      { field },
    );
  }
}
