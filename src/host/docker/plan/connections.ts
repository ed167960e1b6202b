/**
 * The next step for one container. The rules, in this order:
 *
 * 1. A network that is gone is taken off the container. If it was deleted and the container has another network, it also leaves
 *    the record, so that a proxy does not join whoever uses that name next.
 * 2. A stopped container without another network moves to the network that has the name now, but never from an encrypted one to a plain one.
 * 3. A stopped container is reconnected to a network that returns after a prune. dockerd would look for the former ID.
 * 4. After a rejoin, a running container is disconnected from all its networks, and then reconnected. Its processes keep running.
 * 5. Its cut-off ports come up only when it has all its networks, and so all their rules.
 * 6. A container is started only if its restart policy would have started it, and if it has failed because of the agent.
 */
import { isAgentsFailure, REFUSALS } from "../driver/refusals.ts";
import {
  type DockerContainer,
  type DockerEndpoint,
  endpointsOf,
  findNetwork,
  hasRestartPolicy,
  isCalled,
  isRunning,
  isStopped,
  settingsOf,
} from "../engine/objects.ts";
import { DRIVER } from "../host.ts";
import type { WantedNetwork } from "../record/entries.ts";
import { clusterIdOf } from "./docker_networks.ts";
import { type NetworkState, stateOf } from "./network_state.ts";
import type { ContainerAction, DockerScene } from "./scene.ts";

/** One wanted network of a container, beside what is there. */
export interface ContainerConnection extends WantedNetwork {
  /** The container's settings for it. Undefined: it is missing. */
  readonly endpoint: DockerEndpoint | undefined;
  /** Null: it is one of Docker's own networks. */
  readonly state: NetworkState | null;
  /** Whether the running container has a working interface on it. */
  readonly isUp: boolean;
  /** Whether the settings refer to a Docker network that no longer exists. */
  readonly isStale: boolean;
}

/** The wanted networks of a container. */
export function connectionsOf(
  container: DockerContainer,
  scene: DockerScene,
): readonly ContainerConnection[] {
  const { networks, record, attached } = scene;
  return (record.containers.get(container.Id)?.networks ?? []).map((wanted) => {
    const [, endpoint] = endpointsOf(container).find(([key]) =>
      key === wanted.name || findNetwork(networks, key)?.Name === wanted.name
    ) ?? [];
    const isOurs = wanted.networkId !== undefined ||
      findNetwork(networks, wanted.name)?.Driver === DRIVER;
    return {
      ...wanted,
      endpoint,
      state: isOurs ? stateOf(wanted.networkId, scene) : null,
      isUp: endpoint !== undefined && (!isOurs || attached.has(endpoint.EndpointID)),
      isStale: endpoint !== undefined && !findNetwork(networks, endpoint.NetworkID || wanted.name),
    };
  });
}

/** The next step for a container that has its own namespace. Null: there is none. */
export function planContainer(
  container: DockerContainer,
  all: readonly ContainerConnection[],
  scene: DockerScene,
): ContainerAction | null {
  const runs = isRunning(container);
  if (!runs && !isStopped(container)) return null;
  const hasOthers = all.some(({ state }) => !state?.isGone);
  const follows = ({ networkId = "", state }: ContainerConnection): boolean =>
    !runs && !hasOthers && (state?.target?.encrypted !== false ||
      scene.record.clusterNetworks.get(networkId)?.encrypted === false);
  for (const one of all) {
    const { name: network, endpoint, state } = one;
    if (!state?.isGone || (runs && one.isUp) || follows(one)) continue;
    if (state.kind === "deleted" && hasOthers) {
      return { kind: "forget", container, network };
    }
    if (endpoint) return { kind: "disconnect", container, network };
  }
  const repairable = all.filter((one) =>
    (one.state?.kind === "offered" || (one.state?.isGone && follows(one))) && isReady(one, scene)
  );
  const owed = runs
    ? repairable.filter(({ reconnection, isUp }) =>
      reconnection && !isUp && scene.cluster.link === "leader"
    )
    : repairable.filter(({ endpoint, reconnection, isStale }) => endpoint ? isStale : reconnection);
  const dead = owed.find(({ endpoint }) => runs && endpoint?.EndpointID);
  if (dead) return { kind: "disconnect", container, network: dead.name };
  for (const { name: network, endpoint, reconnection } of owed) {
    const settings = reconnection?.settings ?? (endpoint && settingsOf(endpoint));
    if (settings) return { kind: "connect", container, network, settings };
  }
  if (!runs) return mayStart(container, all, scene) ? { kind: "start", container } : null;
  const ports = scene.host.ports.get(container.NetworkSettings.SandboxKey ?? "") ?? [];
  const isWhole = all.some(({ state }) => state) && all.every(({ isUp }) => isUp);
  return isWhole && ports.some(({ isCutOff }) => isCutOff)
    ? { kind: "restore-ports", container }
    : null;
}

/** Starts a sidecar that has failed for want of its owner, once that runs. dockerd also gives up if the owner is only slow. */
export function planSidecar(
  sidecar: DockerContainer,
  owner: DockerContainer | undefined,
  all: readonly ContainerConnection[],
): ContainerAction | null {
  const hasWaited = isStopped(sidecar) && hasRestartPolicy(sidecar) &&
    /cannot join network|is restarting/.test(sidecar.State.Error);
  const isReady = owner?.State.Status === "running" && !all.some(({ droppedBy }) => droppedBy);
  return hasWaited && isReady ? { kind: "start", container: sidecar } : null;
}

/** Whether Docker's network of that name leads to the right cluster network. */
function isReady({ name, state }: ContainerConnection, { networks, record }: DockerScene): boolean {
  const network = findNetwork(networks, name);
  return !!network && !!state?.target && clusterIdOf(network, record) === state.target.id;
}

/** At its own start, dockerd tries only once to start each container, and answers no client meanwhile. So the driver refuses, and cannot wait. */
function mayStart(
  container: DockerContainer,
  all: readonly ContainerConnection[],
  scene: DockerScene,
): boolean {
  const { Error: error, Status } = container.State;
  // A container that has never run stays down, unless it only had to wait for its turn.
  const isStranded = Status === "created"
    ? error.includes(REFUSALS.unnamed)
    : isAgentsFailure(error, scene.runDirectory) &&
      (all.length > 0 || !error.includes("not found"));
  const { link, lendsSpares, keptContainers } = scene.cluster;
  const hasPlace = link === "leader" || (link === "offline" &&
    (lendsSpares || keptContainers.some((name) => isCalled(container, name))));
  const { lostMode } = scene.record.containers.get(container.Id) ?? {};
  const lacksMode = lostMode !== undefined && !findNetwork(scene.networks, lostMode);
  return isStranded && hasRestartPolicy(container) && hasPlace && !lacksMode &&
    all.every(({ endpoint, state, isStale }) =>
      endpoint && !isStale && (state === null || state.kind === "offered")
    );
}
