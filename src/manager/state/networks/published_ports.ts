import { type Id, present } from "../../../base/mod.ts";
import { SLOTS } from "../../../lib/esp/mod.ts";
import type {
  Endpoint,
  NetworkService,
  NewEndpoint,
  Node,
  PublishedPort,
} from "../../../model/mod.ts";
import {
  ALL_OF_IPV6,
  CARRIER_PORT,
  isForIpv6,
  refusesCleartext,
  siteOf,
} from "../../../protocol/mod.ts";
import { requireNoTunnelAt } from "../devices/guards.ts";
import { ENCRYPTED_INGRESS, INGRESS_OVER_IPV6, IPV6_PORT, requireLevel } from "../levels.ts";
import { hasIpv6Underlay } from "../nodes/site_index.ts";
import { reject, rejectValue } from "../rejected.ts";
import { ingressPortsOf } from "../services/ingress.ts";
import type { Tables } from "../tables.ts";

/** A port with the endpoint that it leads to, or will lead to after the same command. */
interface Publication {
  readonly port: PublishedPort;
  readonly holder: Pick<Endpoint | NewEndpoint, "id" | "name" | "networkId" | "nodeId" | "aliases">;
}

/**
 * Rejects ports that are taken on their hosts, or that the node cannot publish.
 *
 * @param fieldOf points to the ports of an endpoint in the command
 */
export function requireFreePorts(
  tables: Tables,
  asked: readonly NewEndpoint[],
  fieldOf = (position: number): string => `/endpoints/${position}/ports`,
): void {
  const earlier: Publication[] = [];
  asked.forEach((holder, position) => {
    const { nodeId, ports = [] } = holder;
    if (ports.length === 0) return;
    const node = present(tables.nodes.get(nodeId), "The node of an endpoint");
    const field = fieldOf(position);
    requireGateway(node, field);
    ports.forEach((port, index) => {
      const one = { port, holder };
      if (isForIpv6(port)) requireLevel(tables, IPV6_PORT, node, `${field}/${index}/hostAddress`);
      if (port.mode === "ingress") requireIngress(tables, one, node, `${field}/${index}`);
      requireNoTunnelAt(
        tables,
        port,
        port.mode === "ingress" ? null : nodeId,
        `${field}/${index}/hostPort`,
      );
      // A spoke has no ingress ports, so only those of the same host are in the way.
      if (!node.isSpoke) requireNoService(tables, port, `${field}/${index}/hostPort`);
      const among = node.isSpoke ? tables.nodeIndex(nodeId).endpoints.ordered() : undefined;
      // An endpoint that is resumed gives its earlier ports up.
      const published = publicationsOf(tables, port, among).filter((other) =>
        other.holder.id !== holder.id
      );
      const clash = [...published, ...earlier].find((other) => conflict(one, other));
      if (clash !== undefined) rejectTaken(tables, port, clash, `${field}/${index}/hostPort`);
      earlier.push(one);
    });
  });
}

/** Rejects the ports of a spoke's endpoint that would be in the way of an ingress port, if its site were a hub. */
export function requireNoIngressAt(tables: Tables, holder: Endpoint, field: string): void {
  for (const port of holder.ports) {
    requireNoService(tables, port, field);
    const clash = publicationsOf(tables, port).find((other) => conflict({ port, holder }, other));
    if (clash !== undefined) rejectTaken(tables, port, clash, field);
  }
}

/** Rejects the ingress ports of a service that are taken on some host. */
export function requireFreeServicePorts(
  tables: Tables,
  { networkId, name, published = [] }: Omit<NetworkService, "ip">,
): void {
  published.forEach((asked, index) => {
    const port: PublishedPort = { ...asked, mode: "host", hostAddress: null };
    const field = `/published/${index}/hostPort`;
    requireNoClusterPort(tables, port, field);
    requireNoTunnelAt(tables, port, null, field);
    requireNoService(tables, port, field, tables.services.of(networkId).get(name));
    const clash = publicationsOf(tables, port).find((one) => one.port.protocol === port.protocol);
    if (clash !== undefined) rejectTaken(tables, port, clash, field);
  });
}

/** Rejects a UDP port for a node's device tunnel if the cluster has a different use for it, now or later. */
export function requireFreeTunnelPort(
  tables: Tables,
  nodeId: Id,
  hostPort: number,
  field: string,
): void {
  const port: PublishedPort = {
    mode: "host",
    protocol: "udp",
    hostAddress: null,
    hostPort,
    port: hostPort,
  };
  if (hostPort === CARRIER_PORT) {
    rejectValue(
      field,
      `UDP port ${hostPort} is reserved for traffic between sites. Choose a different one`,
    );
  }
  requireNoClusterPort(tables, port, field);
  requireNoService(tables, port, field);
  requireNoTunnelAt(tables, port, nodeId, field);
  const clash = publicationsOf(tables, port).find(({ port: { protocol, mode }, holder }) =>
    protocol === "udp" && (mode === "ingress" || holder.nodeId === nodeId)
  );
  if (clash !== undefined) rejectTaken(tables, port, clash, field);
}

/** Rejects a port that a service other than `own` has on every host. */
export function requireNoService(
  tables: Tables,
  { protocol, hostPort }: Pick<PublishedPort, "protocol" | "hostPort">,
  field: string,
  own?: NetworkService,
): void {
  const holder = tables.services.published().find(({ published }) =>
    published?.some((one) => one.protocol === protocol && one.hostPort === hostPort)
  );
  if (holder === undefined || holder === own) return;
  const { name } = present(tables.networks.get(holder.networkId), "The network of a service");
  reject(
    "port-taken",
    `${protocol.toUpperCase()} ingress port ${hostPort} already forwards to the service ` +
      `${holder.name} of ${name}`,
    { field },
  );
}

/** The nodes whose projection shows that these endpoints come, go or move because every host has a port of theirs. */
export function nodesWithPortsOf(
  tables: Tables,
  endpoints: readonly Pick<Endpoint, "ports">[],
): Iterable<Id> {
  const hasIngress = endpoints.some(({ ports }) => ports.some(({ mode }) => mode === "ingress"));
  return hasIngress ? tables.sites.hubHosts : [];
}

/** The nodes whose projection lists all members: those of the hubs while there is a port of every host, else none. */
export function nodesWithIngress(tables: Tables): Iterable<Id> {
  return ingressPortsOf(tables).length > 0 ? tables.sites.hubHosts : [];
}

/** Whether the port that these endpoints share passes between hosts only in ESP. They are on one network. */
export function isEncryptedPort(tables: Tables, sharing: readonly Endpoint[]): boolean {
  return sharing.some(({ networkId }) =>
    refusesCleartext(present(tables.networks.get(networkId), "The network of an endpoint"))
  );
}

/** Whether a node's program can pass connections to ports of every host over its underlay. */
export function hasTunnel({ facts }: Pick<Node, "facts">): boolean {
  return !hasIpv6Underlay(facts) || facts.featureLevel >= INGRESS_OVER_IPV6.level;
}

function requireGateway({ id, facts }: Node, field: string): void {
  if (facts.gateway === "ok") return;
  reject(
    "gateway-unavailable",
    `The node ${facts.hostname} cannot publish ports: ${facts.gateway}`,
    { field, details: { node: id } },
  );
}

/** Other hosts must be able to pass on what comes to the port. */
function requireIngress(
  tables: Tables,
  { port, holder }: Publication,
  node: Node,
  field: string,
): void {
  const { facts } = node;
  const network = present(tables.networks.get(holder.networkId), "The network of an endpoint");
  if (node.isSpoke) {
    rejectValue(
      `${field}/mode`,
      `${facts.hostname} is in the spoke ${
        siteOf(node)
      }, which has no ingress ports. Publish in host mode`,
    );
  }
  if (port.hostAddress !== null && port.hostAddress !== ALL_OF_IPV6) {
    rejectValue(
      `${field}/hostAddress`,
      "An ingress port cannot be bound to one address. Remove the address, or publish in host mode",
    );
  }
  requireNoClusterPort(tables, port, `${field}/hostPort`);
  if (hasIpv6Underlay(facts)) requireLevel(tables, INGRESS_OVER_IPV6, node, `${field}/mode`);
  if (network.keys !== null) requireLevel(tables, ENCRYPTED_INGRESS, node, `${field}/mode`);
}

function requireNoClusterPort(tables: Tables, port: PublishedPort, field: string): void {
  if (!isClusterPort(tables, port)) return;
  rejectValue(
    field,
    `The cluster itself needs ${port.protocol.toUpperCase()} port ${port.hostPort} on its ` +
      "hosts. Choose a different one",
  );
}

/** Every host would hold such a port, and could then not become a manager, or not join a network. */
function isClusterPort(tables: Tables, { protocol, hostPort }: PublishedPort): boolean {
  const { controlPort, plainVxlanPort, encryptedVxlanPortBase } = tables.requireCluster().settings;
  const slot = hostPort - encryptedVxlanPortBase;
  if (protocol === "udp" && (hostPort === plainVxlanPort || (slot >= 0 && slot < SLOTS))) {
    return true;
  }
  if (protocol === "udp" && hostPort === CARRIER_PORT && tables.sites.areSeveral) return true;
  // Managers that have moved announce that on the control port, by UDP.
  return hostPort === controlPort ||
    tables.nodes.values().some(({ role, facts }) =>
      role === "manager" && facts.controlAddress.endsWith(`:${hostPort}`)
    );
}

function publicationsOf(
  tables: Tables,
  port: PublishedPort,
  among: readonly Endpoint[] = tables.ports.endpointsAt(port),
): readonly Publication[] {
  return among.flatMap((holder) =>
    holder.ports.filter(({ hostPort }) => hostPort === port.hostPort).map((port) => ({
      port,
      holder,
    }))
  );
}

function conflict(one: Publication, other: Publication): boolean {
  const [left, right] = [one.port, other.port];
  if (left.protocol !== right.protocol || left.hostPort !== right.hostPort) return false;
  if (one.holder.id === other.holder.id && isForIpv6(left) !== isForIpv6(right)) {
    return left.mode !== right.mode || left.port !== right.port;
  }
  if (left.mode === "ingress" && right.mode === "ingress") return !shareIngress(one, other);
  // The gateway tells ports apart by their number alone, so an address of the host makes no difference.
  return left.mode === "ingress" || right.mode === "ingress" ||
    one.holder.nodeId === other.holder.nodeId;
}

/** Whether the endpoints do the same work, so that each connection to the port can lead to either. */
function shareIngress({ holder: one }: Publication, { holder: other }: Publication): boolean {
  const [alias] = one.aliases ?? [];
  return one.id !== other.id && one.networkId === other.networkId && alias !== undefined &&
    alias === other.aliases?.[0];
}

function rejectTaken(
  tables: Tables,
  { protocol, hostPort, mode: asked }: PublishedPort,
  { port: { mode }, holder: { id, name, networkId, nodeId } }: Publication,
  field: string,
): never {
  const network = present(tables.networks.get(networkId), "The network of an endpoint");
  const node = present(tables.nodes.get(nodeId), "The node of an endpoint");
  const port = mode === "ingress"
    ? `ingress port ${hostPort}`
    : `port ${hostPort} of ${node.facts.hostname}`;
  const hint = mode === "ingress" && asked === "ingress"
    ? ". Endpoints share it if they are on one network and have the same first alias"
    : "";
  reject(
    "port-taken",
    `${protocol.toUpperCase()} ${port} already forwards to the endpoint ${name ?? id} of ` +
      `${network.name}${hint}`,
    { field, details: { endpoint: id } },
  );
}
