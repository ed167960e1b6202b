/** A listing in the JSON of the Docker Engine API: https://docs.docker.com/reference/api/engine/version/v1.44/. Pure. */
import { encodeUtf8, grouping, type JsonObject, sha256, walk } from "../../base/mod.ts";
import type { ProjectedNetwork } from "../../model/mod.ts";
import { DOCKER_DRIVER, ipv6AddressOf, subnetAt, subnetsOf } from "../../protocol/mod.ts";
import type { Listing, ServingContainer } from "./listing.ts";

/** The label with the name of a container's host. It comes from the cluster, so no container can forge it. */
const NODE_LABEL = "agent.node";

const BY_DOCKER_ID = grouping<ServingContainer>((
  { id, metadata },
) => [metadata.containerId, dockerIdFrom(id)]);

/** An ID in Docker's form, for something that has none there. */
export function dockerIdFrom(id: string): string {
  return sha256(encodeUtf8(id)).toHex();
}

/** Hosts that were made from one disk image have containers with the same ID. All but the first of them get another. */
export function dockerIdOf({ containers }: Listing, { id, metadata }: ServingContainer): string {
  const [first] = BY_DOCKER_ID.of(containers, metadata.containerId);
  return first === undefined || first.id === id ? metadata.containerId : dockerIdFrom(id);
}

/** As dockerd does, this tries the whole ID, then the name, then the start of an ID. */
export function findContainers(listing: Listing, reference: string): readonly ServingContainer[] {
  const [exact] = BY_DOCKER_ID.of(listing.containers, reference);
  if (exact !== undefined) return [exact];
  const all = walk(listing.containers);
  const named = all.filter(({ metadata }) => metadata.name === reference);
  if (named.length > 0) return named;
  return all.filter((one) => dockerIdOf(listing, one).startsWith(reference));
}

/** The labels that clients see. */
export function labelsOf(
  { metadata, hostname }: ServingContainer,
): Readonly<Record<string, string>> {
  return { ...metadata.labels, [NODE_LABEL]: hostname };
}

/** An item of `GET /containers/json`. */
export function containerSummary(listing: Listing, container: ServingContainer): JsonObject {
  const { metadata: { name, image, createdAtMs, ports }, hostname, isUnhealthy } = container;
  return {
    Id: dockerIdOf(listing, container),
    Names: [`/${name}`],
    Image: image,
    Command: "",
    Created: Math.floor(createdAtMs / 1000),
    Ports: ports.map((port) => ({ PrivatePort: Number.parseInt(port), Type: port.split("/")[1] })),
    Labels: labelsOf(container),
    State: "running",
    Status: `Up on ${hostname}${isUnhealthy ? " (unhealthy)" : ""}`,
    HostConfig: { NetworkMode: listing.network.name },
    NetworkSettings: { Networks: networksOf(listing.network, container) },
    Mounts: [],
  };
}

/** The answer to `GET /containers/ID/json`. */
export function containerDetails(listing: Listing, container: ServingContainer): JsonObject {
  const { metadata: { name, image, createdAtMs, ports }, isUnhealthy } = container;
  return {
    Id: dockerIdOf(listing, container),
    Name: `/${name}`,
    // Another host chose this number, and a date beyond the year 9999 would fail.
    Created: new Date(Math.min(createdAtMs, Date.UTC(9999, 0))).toISOString(),
    State: {
      Status: "running",
      Running: true,
      ...(isUnhealthy && { Health: { Status: "unhealthy" } }),
    },
    Config: {
      Image: image,
      Labels: labelsOf(container),
      ExposedPorts: Object.fromEntries(ports.map((port) => [port, {}])),
    },
    HostConfig: { NetworkMode: listing.network.name },
    NetworkSettings: {
      Ports: Object.fromEntries(ports.map((port) => [port, null])),
      Networks: networksOf(listing.network, container),
    },
    Mounts: [],
  };
}

/** An item of `GET /networks`. */
export function networkDetails(network: ProjectedNetwork): JsonObject {
  const { id, name, internal, subnet6 } = network;
  const subnets = [...subnetsOf(network), ...subnet6 === undefined ? [] : [subnet6]];
  return {
    Id: dockerIdFrom(id),
    Name: name,
    Driver: DOCKER_DRIVER,
    Scope: "local",
    EnableIPv6: subnet6 !== undefined,
    Internal: internal,
    Ingress: false,
    IPAM: { Driver: DOCKER_DRIVER, Config: subnets.map((Subnet) => ({ Subnet })) },
    Labels: {},
  };
}

function networksOf(network: ProjectedNetwork, { endpoint }: ServingContainer): JsonObject {
  const { id, ip, mac, aliases } = endpoint;
  const ip6 = ipv6AddressOf(network, ip);
  return {
    [network.name]: {
      NetworkID: dockerIdFrom(network.id),
      EndpointID: dockerIdFrom(id),
      IPAddress: ip,
      IPPrefixLen: Number(subnetAt(network, ip).split("/")[1]),
      ...(ip6 !== undefined && { GlobalIPv6Address: ip6, GlobalIPv6PrefixLen: 64 }),
      MacAddress: mac,
      Aliases: aliases,
    },
  };
}
