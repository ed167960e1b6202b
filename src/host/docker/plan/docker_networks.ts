/** How a Docker network relates to a network of the cluster. */
import { type Id, isId } from "../../../base/mod.ts";
import type { JoinableNetwork } from "../../../model/mod.ts";
import { clusterNameOf } from "../../../protocol/mod.ts";
import { isSamePrefix } from "../driver/pools.ts";
import type { DockerNetwork } from "../engine/objects.ts";
import { DRIVER } from "../host.ts";
import type { RecordContent } from "../record/entries.ts";

/** Marks the Docker networks that the agent has made. Its value is the id of the cluster's network. */
export const OWN_LABEL = "agent.network";
/** Marks a network that only holds a name. */
export const PLACEHOLDER_LABEL = "agent.placeholder";
/** Compose gives it to each network that it makes. */
const COMPOSE_LABEL = "com.docker.compose.network";

/** A network of the cluster. A Docker network that was made by hand may have its name, and one of Compose only its subnet. */
export type ClusterNetwork = Pick<JoinableNetwork, "id" | "name"> & {
  readonly subnet?: string | undefined;
};

/** The cluster network for which the agent has created a Docker network. Undefined: somebody else has created it. */
export function ownIdOf({ Driver, Labels }: DockerNetwork): Id | undefined {
  return Driver === DRIVER ? Labels?.[OWN_LABEL] : undefined;
}

/** The cluster network to which a Docker network has led since its creation. That one may be gone. */
export function clusterIdOf(network: DockerNetwork, record: RecordContent): Id | undefined {
  return ownIdOf(network) ?? record.dockerNetworks.get(network.Id)?.networkId;
}

/** Whether the agent has created this network only to hold its name. */
export function isPlaceholder({ Labels }: DockerNetwork): boolean {
  return Labels?.[PLACEHOLDER_LABEL] !== undefined;
}

/** Whether Compose has made this network with the agent's driver. */
export function isOfCompose({ Driver, Labels }: DockerNetwork): boolean {
  return Driver === DRIVER && Labels?.[COMPOSE_LABEL] !== undefined;
}

/** Whether the settings of a Docker network select this network of the cluster. */
export function leadsTo(
  { Driver, IPAM }: DockerNetwork,
  { id, name, subnet }: ClusterNetwork,
): boolean {
  if (Driver !== DRIVER) return false;
  const named = IPAM.Options?.network;
  if (named !== undefined) return [id, name].includes(clusterNameOf(named));
  return (IPAM.Config ?? []).some(({ Subnet = "" }) => isSamePrefix(Subnet, subnet));
}

/** Whether Compose meant another network than the one to which the subnet leads. */
export function isMismatch(found: DockerNetwork, { name }: ClusterNetwork): boolean {
  return isOfCompose(found) && !found.IPAM.Options?.network && clusterNameOf(found.Name) !== name;
}

/** For Docker's user and for `agent doctor`, with the fix. */
export function describeMismatch(
  dockerName: string,
  { name, subnet }: Pick<JoinableNetwork, "name" | "subnet">,
  { isRefused }: { readonly isRefused: boolean },
): string {
  return `Docker's network ${dockerName} has the subnet ${subnet}, which belongs to the cluster ` +
    `network ${name}, so its containers ${isRefused ? "cannot start" : `join ${name}`}. ` +
    "To give the project its own network, remove that subnet from the Compose file and run " +
    "`agent apply FILE --write-override` on a manager. " +
    `To share ${name}, set "name: ${name}" on the file's network. ` +
    "Then run `docker compose down` and `up`";
}

/** The settings of the Docker network that the agent creates for a cluster network. */
export function ownSettings(network: JoinableNetwork): object {
  return {
    Driver: DRIVER,
    Internal: network.internal,
    EnableIPv6: network.subnet6 !== undefined,
    Labels: { [OWN_LABEL]: network.id },
    IPAM: { Driver: DRIVER, Config: poolsOf(network), Options: { network: network.id } },
  };
}

/** The settings with which a network of Compose or of a person returns. Compose takes a copy with the same labels for its own. */
export function copiedSettings(copy: DockerNetwork, target: JoinableNetwork): object {
  const { Id: _, Containers: __, Created: ___, IPAM, ...settings } = copy;
  const pools = poolsOf(target);
  const fits = IPAM.Config?.every(({ Subnet = "" }) =>
    pools.some((pool) => isSamePrefix(Subnet, pool.Subnet))
  );
  const named = IPAM.Options?.network;
  const needsId = named === undefined ? !target.compose : isId(named);
  const EnableIPv6 = copy.EnableIPv6 === true && target.subnet6 !== undefined;
  return {
    ...settings,
    EnableIPv6,
    IPAM: {
      ...IPAM,
      Config: fits ? IPAM.Config : pools.slice(0, EnableIPv6 ? 2 : 1),
      ...needsId && { Options: { ...IPAM.Options, network: target.id } },
    },
  };
}

/** Docker allows `--ip` and `--ip6` only if the subnets were named at the network's creation. */
function poolsOf({ subnet, subnet6 }: JoinableNetwork): { readonly Subnet: string }[] {
  return [subnet, subnet6 ?? []].flat().map((Subnet) => ({ Subnet }));
}
