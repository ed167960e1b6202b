/** Keeps a Docker network for each chosen network of the cluster. */
import { messageOf } from "../../../base/mod.ts";
import type { DockerStatus, JoinableNetwork } from "../../../model/mod.ts";
import { clusterNameOf } from "../../../protocol/mod.ts";
import { type DockerNetwork, engine } from "../engine/engine.ts";
import { DRIVER } from "../host.ts";
import { isSamePrefix } from "../driver/pools.ts";

/** Marks the Docker networks that the agent has made. Its value is the id of the cluster's network. */
const LABEL = "agent.network";

/** Compose gives it to each network that it makes. */
const COMPOSE_LABEL = "com.docker.compose.network";

/** What to change in Docker. Deletions come first, because they may free a name. */
export interface NetworksPlan extends DockerStatus {
  readonly deletions: readonly DockerNetwork[];
  readonly creations: readonly JoinableNetwork[];
}

/**
 * Compares Docker's networks with the cluster's. Networks that a person has made are never deleted. Those of Compose are left to it:
 * it would use a network that it finds, whatever its file says. Pure.
 *
 * @param chosen names of networks; none: all
 * @param isRefused whether the driver refuses containers on the Docker network with this id
 */
export function planNetworks(
  chosen: readonly string[],
  joinable: readonly JoinableNetwork[],
  found: readonly DockerNetwork[],
  isRefused: (dockerId: string) => boolean,
): NetworksPlan {
  const wanted = joinable.filter(({ name }) => chosen.length === 0 || chosen.includes(name));
  const deletions = found.filter(({ Driver, Labels }) =>
    Driver === DRIVER && Labels?.[LABEL] !== undefined &&
    !wanted.some(({ id, compose }) => id === Labels[LABEL] && compose !== true)
  );
  const problems = chosen.filter((name) => !wanted.some((network) => network.name === name))
    .map((name) =>
      `There is no network ${name} that this host may join. Create it, or run ` +
      "`agent docker enable` without it"
    );
  const creations: JoinableNetwork[] = [];
  const networks: string[] = [];
  for (const network of wanted) {
    const { name, compose } = network;
    const holder = found.find((one) =>
      (compose ? clusterNameOf(one.Name) : one.Name) === name && !deletions.includes(one)
    );
    if (holder === undefined) creations.push(...compose ? [] : [network]);
    else if (leadsTo(holder, network)) networks.push(name);
    else {
      const remedy = compose
        ? "make the edits that `agent apply` prints, then run `docker compose down` and `up`"
        : "remove one of the two";
      problems.push(
        `Docker's network ${holder.Name} conflicts with the cluster network of the same ` +
          `name: ${remedy}`,
      );
    }
    for (const one of compose ? found : []) {
      if (!leadsTo(one, network) || !isMismatch(one, network)) continue;
      problems.push(describeMismatch(one.Name, network, { isRefused: isRefused(one.Id) }));
    }
  }
  return { deletions, creations, networks, problems };
}

/** Whether Compose has made this network with the agent's driver. */
export function isOfCompose({ Driver, Labels }: DockerNetwork): boolean {
  return Driver === DRIVER && Labels?.[COMPOSE_LABEL] !== undefined;
}

/** A network of the cluster. A Docker network that was made by hand may have its name, and one of Compose only its subnet. */
export type ClusterNetwork = Pick<JoinableNetwork, "id" | "name"> & {
  readonly subnet?: string | undefined;
};

/** Whether the containers of a Docker network are on this network of the cluster. */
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

/** Does as much of a plan as dockerd allows. */
export async function applyNetworks(plan: NetworksPlan): Promise<DockerStatus> {
  const networks = [...plan.networks];
  const problems = [...plan.problems];
  for (const { Id, Name } of plan.deletions) {
    // dockerd would delete a network of stopped containers. They would not start again, not even on a new one.
    if ((await engine.containers({ network: [Name] })).length > 0) {
      problems.push(
        `Docker's network ${Name} stays until its containers are removed. See ` +
          `\`docker ps -a -f network=${Name}\``,
      );
      continue;
    }
    await engine.deleteNetwork(Id)
      .catch((error) =>
        problems.push(`Docker failed to delete its network ${Name}: ${messageOf(error)}`)
      );
  }
  for (const { id, name, subnet, subnet6, internal } of plan.creations) {
    await engine.createNetwork({
      Name: name,
      CheckDuplicate: true,
      Driver: DRIVER,
      Internal: internal,
      EnableIPv6: subnet6 !== undefined,
      Labels: { [LABEL]: id },
      // Docker allows `--ip` and `--ip6` only if the subnets were named here.
      IPAM: {
        Driver: DRIVER,
        Config: [subnet, subnet6 ?? []].flat().map((Subnet) => ({ Subnet })),
        Options: { network: id },
      },
    }).then(
      () => networks.push(name),
      (error) => problems.push(`Docker failed to create the network ${name}: ${messageOf(error)}`),
    );
  }
  return { networks: networks.sort(), problems };
}

/** Deletes all networks of the driver, and disconnects their containers first. */
export async function deleteAllNetworks(): Promise<void> {
  for (const { Id, Driver } of await engine.networks()) {
    if (Driver !== DRIVER) continue;
    const containers = (await engine.network(Id))?.Containers ?? {};
    for (const { Name } of Object.values(containers)) await engine.disconnect(Id, Name);
    await engine.deleteNetwork(Id);
  }
}
