/** Finds the containers of attachments by inspecting networks. dockerd does not answer about a container that is starting. */
import type { Attachment, BridgeAddresses } from "../../model/mod.ts";
import { DOCKER_GATEWAY } from "../../protocol/mod.ts";
import { dockerdRuns, engine } from "./engine/engine.ts";
import { type DockerNetwork } from "./engine/objects.ts";
import { dockerAttachments, type DockerHost, dockerIdOf, DRIVER } from "./host.ts";
import { ownIdOf } from "./plan/docker_networks.ts";
import type { ContainerView } from "./view.ts";

/** An endpoint as one of Docker's networks lists it. */
export interface NetworkMember {
  /** It begins with `ep-` if no container has joined the endpoint. */
  readonly containerId: string;
  readonly name: string;
  readonly network: string;
}

/** Undefined: dockerd does not know the endpoint. */
export async function findMember(
  dockerd: Pick<typeof engine, "network">,
  networks: readonly DockerNetwork[],
  attachment: Attachment,
): Promise<NetworkMember | undefined> {
  const networkId = attachment.interfaces[0]?.networkId;
  const own = networks.filter((one) => ownIdOf(one) === networkId);
  const others = networks.filter((one) => one.Driver === DRIVER && ownIdOf(one) === undefined);
  for (const { Id, Name: network } of [...own, ...others]) {
    const members = Object.entries((await dockerd.network(Id))?.Containers ?? {});
    const found = members.find(([, { EndpointID }]) => EndpointID === dockerIdOf(attachment));
    if (found) return { containerId: found[0], name: found[1].Name, network };
  }
  return undefined;
}

/** The addresses on `docker_gwbridge` of the containers whose namespaces are at these paths. An inspection of a container omits them. */
export async function findBridgeAddresses(
  host: Pick<DockerHost, "attachments">,
  view: ContainerView,
  paths: readonly string[],
): Promise<ReadonlyMap<string, BridgeAddresses>> {
  const found = new Map<string, BridgeAddresses>();
  if (!dockerdRuns()) return found;
  const wanted = new Set(paths);
  const ports = (await engine.network(DOCKER_GATEWAY))?.Containers ?? {};
  for (const attachment of dockerAttachments(host)) {
    const { netns } = attachment;
    if (netns === null || !wanted.has(netns) || found.has(netns)) continue;
    const id = view.withEndpoint(dockerIdOf(attachment))?.Id ??
      (await findMember(engine, view.networks, attachment))?.containerId;
    const port = ports[id ?? ""];
    const ips = [port?.IPv4Address, port?.IPv6Address].flatMap((one) => one?.split("/")[0] || []);
    if (port?.MacAddress && ips[0]) found.set(netns, { mac: port.MacAddress.toLowerCase(), ips });
  }
  return found;
}
