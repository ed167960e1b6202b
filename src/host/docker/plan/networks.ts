/** Keeps a Docker network for each chosen network of the cluster, and lets go of those whose cluster network is gone. */
import { Cidr, type Id } from "../../../base/mod.ts";
import type { JoinableNetwork } from "../../../model/mod.ts";
import { clusterNameOf, DOCKER_GATEWAY, subnetsOf } from "../../../protocol/mod.ts";
import { type DockerNetwork, endpointsOf, findNetwork, isRunning } from "../engine/objects.ts";
import {
  clusterIdOf,
  copiedSettings,
  describeMismatch,
  isMismatch,
  isOfCompose,
  isPlaceholder,
  leadsTo,
  ownIdOf,
  ownSettings,
  PLACEHOLDER_LABEL,
} from "./docker_networks.ts";
import type { PlanFault } from "./faults.ts";
import { stateOf } from "./network_state.ts";
import type { DockerAction, DockerScene } from "./scene.ts";

/** What to change among Docker's networks. */
export interface NetworksPlan {
  readonly actions: readonly DockerAction[];
  readonly faults: readonly PlanFault[];
  /** Names of the cluster networks that containers can use, ordered. */
  readonly networks: readonly string[];
  /** The cluster networks whose first container would cut off those of a bridge, each with the message. */
  readonly harmful: ReadonlyMap<Id, string>;
}

/** @param leaving Docker's names of the networks from which a container must be disconnected before they are replaced */
export function planNetworks(scene: DockerScene, leaving: ReadonlySet<string>): NetworksPlan {
  const { chosen, cluster, networks: found, record } = scene;
  const wanted = cluster.networks.filter(({ name }) => !chosen.length || chosen.includes(name));
  const actions: DockerAction[] = [];
  const faults: PlanFault[] = chosen
    .filter((name) => cluster.link === "leader" && !wanted.some((one) => one.name === name))
    .map((name) => ({
      code: "network-not-found",
      text: `There is no network ${name} that this host may join. Create it, or run ` +
        "`agent docker enable` without it",
    }));
  const outgoing = found.filter((one) =>
    cluster.link === "leader" && isOutgoing(one, wanted, scene)
  );
  for (const network of scene.isComplete ? outgoing : []) {
    const { Id: dockerId, Name } = network;
    const { isGone, kind } = stateOf(clusterIdOf(network, record), scene);
    if (!hasContainers(network, scene, isGone ? "running" : "all")) {
      actions.push({ kind: "delete-network", network: Name, dockerId });
    } else if (
      kind === "offered" || (kind !== "unconfirmed" && !hasContainers(network, scene, "running"))
    ) {
      // Otherwise, its running containers have faults of their own.
      const text = `Docker's network ${Name} stays until its containers are removed. See ` +
        `\`docker ps -a -f network=${Name}\``;
      faults.push({ code: "network-in-use", text });
    }
  }
  const creations = planReturns(scene);
  const usable = found.filter((one) => cluster.link !== "leader" && ownIdOf(one) !== undefined)
    .map(({ Name }) => Name);
  for (const network of wanted) {
    const { id, name, compose } = network;
    const holder = found.find((one) => (compose ? clusterNameOf(one.Name) : one.Name) === name);
    if (holder === undefined) {
      if (compose || scene.making.includes(id) || creations.has(name)) continue;
      creations.set(name, { settings: ownSettings(network) });
    } else if (clusterIdOf(holder, record) === id) usable.push(name);
    else if (cluster.link === "leader" && !outgoing.includes(holder) && !isPlaceholder(holder)) {
      faults.push(conflictOf(holder, network));
    }
  }
  for (const [network, creation] of cluster.link === "unknown" ? [] : creations) {
    if (leaving.has(network) || found.some(({ Name }) => Name === network)) continue;
    actions.push({ kind: "create-network", network, ...creation });
  }
  const overlaps = findOverlaps(scene);
  return {
    actions: [
      ...actions,
      ...planPlaceholders(scene, [...wanted.map(({ name }) => name), ...creations.keys()]),
    ],
    faults: [...faults, ...findMismatches(wanted, scene), ...overlaps.map(({ fault }) => fault)],
    networks: [...new Set(usable)].sort(),
    harmful: new Map(overlaps.flatMap((one) => one.isInUse ? [[one.id, one.fault.text]] : [])),
  };
}

/** Compose would use any network that it finds, whatever its file says. A person's network is only ever replaced. */
function isOutgoing(
  network: DockerNetwork,
  wanted: readonly JoinableNetwork[],
  scene: DockerScene,
): boolean {
  const ownId = ownIdOf(network);
  if (ownId !== undefined) return !wanted.some(({ id, compose }) => id === ownId && !compose);
  const { isGone, target } = stateOf(clusterIdOf(network, scene.record), scene);
  return isGone && (target !== undefined || isOfCompose(network));
}

/** dockerd refuses to delete the network of running containers. Stopped ones would not start again, until they are reconnected. */
function hasContainers(
  { Id }: DockerNetwork,
  { containers, networks }: DockerScene,
  which: "running" | "all",
): boolean {
  return containers.some((container) =>
    endpointsOf(container).some(([key, { NetworkID, EndpointID }]) =>
      (NetworkID || findNetwork(networks, key)?.Id) === Id &&
      (which === "all" || (isRunning(container) && EndpointID !== ""))
    )
  );
}

/** The networks of Compose or of a person that a prune or the agent has deleted, by name. The record keeps only those that are needed. */
function planReturns(scene: DockerScene): Map<string, { settings: object; accepts?: Id }> {
  return new Map(
    scene.record.dockerNetworks.values().flatMap(({ networkId, copy, isWanted }) => {
      const { target } = stateOf(networkId, scene);
      if (!isWanted || !target) return [];
      // With a new subnet, the Compose file has changed. Compose would fail to replace a copy from which a container is disconnected.
      const isOutdated = isOfCompose(copy) && !leadsTo(copy, target);
      if (isOutdated && !lostModes(scene).includes(copy.Name)) return [];
      return [[copy.Name, { settings: copiedSettings(copy, target), accepts: target.id }]];
    }),
  );
}

/**
 * dockerd starts no container unless the network with which it was created exists, even after a disconnect (`normalizeNetMode`).
 * A configuration-only network holds that name. No container can join it, and a prune spares it.
 *
 * @param needed the names that real networks need
 */
function planPlaceholders(scene: DockerScene, needed: readonly string[]): DockerAction[] {
  const { isComplete, networks } = scene;
  if (!isComplete) return [];
  const names = lostModes(scene).filter((mode) =>
    !needed.includes(mode) && !needed.includes(clusterNameOf(mode))
  );
  const unused = networks.filter((one) => isPlaceholder(one) && !names.includes(one.Name));
  const missing = names.filter((name) => findNetwork(networks, name) === undefined);
  const settings = { ConfigOnly: true, Labels: { [PLACEHOLDER_LABEL]: "" } };
  return [
    ...unused.map(({ Id, Name }): DockerAction => ({
      kind: "delete-network",
      network: Name,
      dockerId: Id,
    })),
    ...missing.map((network): DockerAction => ({ kind: "create-network", network, settings })),
  ];
}

/** The names that containers need in order to start, although they are not on those networks. */
function lostModes({ record }: DockerScene): string[] {
  const modes = record.containers.values().flatMap(({ lostMode, networks }) =>
    lostMode && !networks.some(({ name }) => name === lostMode) ? [lostMode] : []
  );
  return [...new Set(modes)];
}

function conflictOf({ Name }: DockerNetwork, { compose }: JoinableNetwork): PlanFault {
  const remedy = compose
    ? "make the edits that `agent apply` prints, then run `docker compose down` and `up`"
    : "remove one of the two";
  const text = `Docker's network ${Name} conflicts with the cluster network of the same name`;
  return { code: "network-conflict", text: `${text}: ${remedy}` };
}

function findMismatches(wanted: readonly JoinableNetwork[], scene: DockerScene): PlanFault[] {
  return scene.networks.filter(isOfCompose).flatMap((one) => {
    const network = wanted.find(({ id }) => id === clusterIdOf(one, scene.record));
    if (!network?.compose || !leadsTo(one, network) || !isMismatch(one, network)) return [];
    const text = describeMismatch(one.Name, network, { isRefused: scene.isRefused(one.Id) });
    return [{ code: "network-mismatch", text }];
  });
}

/** A host with a container on a cluster network forwards no other packet with its addresses, which cuts such a bridge off. */
function findOverlaps(scene: DockerScene): { id: Id; isInUse: boolean; fault: PlanFault }[] {
  const subnets = scene.cluster.networks.flatMap((one) =>
    subnetsOf(one).map((subnet) => ({ ...one, subnet: Cidr.parse(subnet) }))
  );
  return scene.networks.filter(({ Driver }) => Driver === "bridge").flatMap((bridge) =>
    (bridge.IPAM.Config ?? []).flatMap(({ Subnet = "" }) => prefixOf(Subnet)).flatMap((prefix) =>
      subnets.filter(({ subnet }) => subnet.overlaps(prefix)).map(({ id, name, subnet }) => ({
        id,
        // An inspection of a container omits the gateway network.
        isInUse: bridge.Name === DOCKER_GATEWAY
          ? scene.attached.size > 0
          : hasContainers(bridge, scene, "running"),
        fault: {
          code: "network-overlap",
          text: `Docker's network ${bridge.Name} has ${prefix}, which overlaps ${subnet} of the ` +
            `cluster's network ${name}. Its containers lose connectivity while this host runs ` +
            `a container on ${name}. Recreate one of the two networks with a different subnet`,
        },
      }))
    )
  );
}

function prefixOf(text: string): Cidr[] {
  try {
    return [Cidr.parse(text)];
  } catch {
    return [];
  }
}
