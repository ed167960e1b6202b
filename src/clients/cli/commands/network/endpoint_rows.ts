import type { EndpointView, NetworkView, NodeName } from "../../../../protocol/schema/mod.ts";
import { formatPort } from "../../published_port.ts";

/** Headings of the columns of {@linkcode endpointRow}. */
export const ENDPOINT_HEADINGS = [
  "ID",
  "NETWORK",
  "NAME",
  "ALIASES",
  "IP",
  "MAC",
  "NODE",
  "PORTS",
  "STATE",
] as const;

/** Names of networks and nodes by id. */
export type Names = ReadonlyMap<string, string>;

/** Collects names. */
export function namesOf(networks: readonly NetworkView[], nodes: readonly NodeName[]): Names {
  return new Map([
    ...networks.map(({ id, name }) => [id, name] as const),
    ...nodes.map(({ id, hostname }) => [id, hostname] as const),
  ]);
}

/** The addresses of an endpoint. */
export function formatAddresses({ ip, ip6 }: Pick<EndpointView, "ip" | "ip6">): string {
  return ip6 === undefined ? ip : `${ip} ${ip6}`;
}

/** One line of a table of endpoints. */
export function endpointRow(endpoint: EndpointView, names: Names): readonly string[] {
  const { id, networkId, name, aliases, ports, mac, nodeId, attachment } = endpoint;
  return [
    id,
    names.get(networkId) ?? networkId,
    name ?? "-",
    aliases.join(", ") || "-",
    formatAddresses(endpoint),
    mac,
    names.get(nodeId) ?? nodeId,
    ports.map(formatPort).join(", ") || "-",
    endpoint.isKept
      ? "kept"
      : endpoint.isHost
      ? `${attachment} (${endpoint.hasPods ? "host with pods" : "host"})`
      : endpoint.isSpare
      ? `${attachment} (spare)`
      : attachment,
  ];
}
