/** Containers and networks in the JSON of the Docker Engine API: https://docs.docker.com/reference/api/engine/version/v1.44/. Pure. */
import type { JsonObject } from "../../../base/mod.ts";
import type { ProjectedEndpoint, ProjectedNetwork } from "../../../model/mod.ts";
import {
  DOCKER_DRIVER,
  ipv6AddressOf,
  subnetAt,
  subnetsOf,
  workloadHostnameOf,
} from "../../../protocol/mod.ts";
import { type ContainerIndex, dockerIdFrom } from "../containers/container_index.ts";
import { isRunning, type ShownContainer } from "../containers/states.ts";

/** The label with the name of a container's host. It comes from the cluster, so no container can forge it. */
const NODE_LABEL = "agent.node";

type Networks = Pick<ContainerIndex, "network">;

/** The labels that clients see. */
export function labelsOf({ metadata, host }: ShownContainer): Readonly<Record<string, string>> {
  return { ...metadata.labels, [NODE_LABEL]: host };
}

/** An item of `GET /containers/json`. */
export function containerSummary(networks: Networks, container: ShownContainer): JsonObject {
  const { id, metadata: { name, image, createdAtMs, ports, details }, status } = container;
  return {
    Id: id,
    Names: [`/${name}`],
    Image: image,
    ImageID: details?.imageId ?? "",
    Command: "",
    Created: Math.floor(createdAtMs / 1000),
    Ports: (isRunning(container) ? ports : [])
      .map((port) => ({ PrivatePort: Number.parseInt(port), Type: port.split("/")[1] })),
    Labels: labelsOf(container),
    State: status,
    Status: formatStatus(container),
    HostConfig: { NetworkMode: networkModeOf(networks, container) },
    NetworkSettings: { Networks: networksOf(networks, container) },
    Mounts: [],
  };
}

/** The answer to `GET /containers/ID/json`. */
export function containerDetails(networks: Networks, container: ShownContainer): JsonObject {
  const { id, metadata: { name, image, createdAtMs, ports, details }, status, health } = container;
  const endpoint = container.places[0]?.endpoint;
  return {
    Id: id,
    Name: `/${name}`,
    Created: formatDate(createdAtMs),
    Image: details?.imageId ?? "",
    State: {
      Status: status,
      Running: isRunning(container),
      Paused: status === "paused",
      Restarting: false,
      Dead: false,
      StartedAt: formatDate(details?.startedAtMs ?? createdAtMs),
      ...(health && { Health: { Status: health, FailingStreak: 0, Log: [] } }),
    },
    Config: {
      Hostname: (endpoint && workloadHostnameOf(endpoint)) ??
        (endpoint?.workloadId ?? id).slice(0, 12),
      Image: image,
      Labels: labelsOf(container),
      ExposedPorts: Object.fromEntries(ports.map((port) => [port, {}])),
    },
    HostConfig: { NetworkMode: networkModeOf(networks, container) },
    NetworkSettings: {
      Ports: Object.fromEntries((isRunning(container) ? ports : []).map((port) => [port, null])),
      Networks: networksOf(networks, container),
    },
    Mounts: [],
  };
}

/** An item of `GET /networks`, or the answer to `GET /networks/ID` if it has the containers. */
export function networkDetails(
  network: ProjectedNetwork,
  containers: readonly ShownContainer[],
): JsonObject {
  const { id, name, internal, subnet6 } = network;
  const subnets = [...subnetsOf(network), ...subnet6 === undefined ? [] : [subnet6]];
  const members = containers.flatMap((container) =>
    container.places.filter(({ networkId }) => networkId === id)
      .map(({ endpoint }) => [container.id, memberOf(network, endpoint, container.metadata.name)])
  );
  return {
    Id: dockerIdFrom(id),
    Name: name,
    Driver: DOCKER_DRIVER,
    Scope: "local",
    EnableIPv6: subnet6 !== undefined,
    Internal: internal,
    Ingress: false,
    IPAM: { Driver: DOCKER_DRIVER, Config: subnets.map((Subnet) => ({ Subnet })) },
    Containers: Object.fromEntries(members),
    Labels: {},
  };
}

function memberOf(
  network: ProjectedNetwork,
  { id, ip, mac }: ProjectedEndpoint,
  Name: string,
): JsonObject {
  const ip6 = ipv6AddressOf(network, ip);
  return {
    Name,
    EndpointID: dockerIdFrom(id),
    MacAddress: mac,
    IPv4Address: `${ip}/${prefixLengthAt(network, ip)}`,
    IPv6Address: ip6 === undefined ? "" : `${ip6}/64`,
  };
}

function formatStatus({ status, health, host }: ShownContainer): string {
  const word = { created: "Created", running: "Up", paused: "Up", exited: "Exited" }[status];
  const remark = status === "paused"
    ? "Paused"
    : health === "starting"
    ? "health: starting"
    : health;
  return `${word} on ${host}${remark === undefined ? "" : ` (${remark})`}`;
}

/** Another host chose the number, and a date beyond the year 9999 would fail. */
function formatDate(timeMs: number): string {
  return new Date(Math.min(timeMs, Date.UTC(9999, 0))).toISOString();
}

/** A sidecar has a network here, too. With `container:ID`, a proxy would need that container, which may not be listed. */
function networkModeOf(networks: Networks, { places, networkIds }: ShownContainer): string {
  return networks.network(places[0]?.networkId ?? networkIds[0] ?? "")?.name ?? "none";
}

/** As in Docker, a stopped container has its networks without addresses. */
function networksOf(networks: Networks, { places, networkIds }: ShownContainer): JsonObject {
  const all = places.length > 0
    ? places
    : networkIds.map((networkId) => ({ networkId, endpoint: null }));
  return Object.fromEntries(all.flatMap(({ networkId, endpoint }) => {
    const network = networks.network(networkId);
    if (network === undefined) return [];
    const settings = endpoint === null
      ? { EndpointID: "", IPAddress: "" }
      : settingsOf(network, endpoint);
    return [[network.name, { NetworkID: dockerIdFrom(network.id), ...settings }]];
  }));
}

function settingsOf(
  network: ProjectedNetwork,
  { id, ip, mac, aliases }: ProjectedEndpoint,
): JsonObject {
  const ip6 = ipv6AddressOf(network, ip);
  return {
    EndpointID: dockerIdFrom(id),
    IPAddress: ip,
    IPPrefixLen: prefixLengthAt(network, ip),
    ...(ip6 !== undefined && { GlobalIPv6Address: ip6, GlobalIPv6PrefixLen: 64 }),
    MacAddress: mac,
    Aliases: aliases,
  };
}

function prefixLengthAt(network: ProjectedNetwork, ip: string): number {
  return Number(subnetAt(network, ip).split("/")[1]);
}
