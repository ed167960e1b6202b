/**
 * Updates the record from what Docker shows. Only a user's own acts change what is wanted: create, connect, disconnect and remove. Pure.
 *
 * A network that is missing from a container counts as the user's disconnect, because the agent may have been down. The exceptions are:
 *
 * - The last start has failed. Docker 29 then drops the network that the container was joining (moby issue 51758).
 * - The agent has noted its own intent to disconnect it.
 * - A Compose file declares it. Compose disconnects containers when a network changes, and does not always reconnect them.
 */
import type { Id } from "../../../base/mod.ts";
import type { JoinableNetwork } from "../../../model/mod.ts";
import {
  type DockerContainer,
  type DockerEndpoint,
  type DockerNetwork,
  endpointsOf,
  findNetwork,
  hasFailed,
  hasRestartPolicy,
  isRunning,
  type ListedContainer,
  nameOf,
  settingsOf,
} from "../engine/objects.ts";
import { DRIVER } from "../host.ts";
import {
  COMPOSE_LABEL,
  composeServiceOf,
  hasOwnAliases,
  isSameProject,
} from "../names/identity.ts";
import {
  clusterIdOf,
  isOfCompose,
  isPlaceholder,
  leadsTo,
  ownIdOf,
} from "../plan/docker_networks.ts";
import type { RecordContent, RecordedContainer, WantedNetwork } from "./entries.ts";

/** What is there. */
export interface DockerObservation {
  readonly networks: readonly DockerNetwork[];
  /** The containers whose inspections are current. */
  readonly containers: readonly DockerContainer[];
  /** Whether dockerd has a container, even if its inspection is not current. */
  has(containerId: string): boolean;
  /** Whether `containers` has every container. */
  readonly isComplete: boolean;
  /** Docker's IDs of the endpoints for which the agent has an attachment. */
  readonly attached: ReadonlySet<string>;
  readonly clusterNetworks: readonly JoinableNetwork[];
  /** The cluster networks that the leader is known not to offer to this host. */
  readonly withdrawn: Pick<ReadonlySet<Id>, "has">;
}

/** The record after an observation. A second call with the same one changes nothing. */
export function observe(before: RecordContent, seen: DockerObservation): RecordContent {
  const dockerNetworks = new Map(before.dockerNetworks);
  for (const copy of seen.networks) {
    if (copy.Driver !== DRIVER || ownIdOf(copy) !== undefined) continue;
    const networkId = clusterIdOf(copy, before) ??
      seen.clusterNetworks.find((one) => leadsTo(copy, one))?.id;
    if (networkId === undefined) continue;
    dockerNetworks.set(copy.Id, { ...dockerNetworks.get(copy.Id), networkId, copy });
  }
  const containers = new Map(before.containers.entries().filter(([id]) => seen.has(id)));
  for (const container of seen.containers) {
    const entry = observeContainer(container, { ...before, dockerNetworks }, seen);
    if (entry === null) containers.delete(container.Id);
    else containers.set(container.Id, entry);
  }
  const wanted = [...containers.values()].flatMap(({ networks }) => networks);
  for (const [id, { copy, isWanted }] of dockerNetworks) {
    const holder = seen.networks.find((one) => one.Name === copy.Name && !isPlaceholder(one));
    // dockerd stops listing a network before it tells the driver that it is pruning it.
    const mayReturn = wanted.some(({ name }) => name === copy.Name) ||
      containers.values().some(({ lostMode }) => lostMode === copy.Name) ||
      (isWanted === true && !isOfCompose(copy));
    if (holder ? holder.Id !== id : !mayReturn) dockerNetworks.delete(id);
  }
  const used = new Set([...wanted, ...dockerNetworks.values()].map(({ networkId }) => networkId));
  const clusterNetworks = new Map([
    ...before.clusterNetworks,
    ...seen.clusterNetworks.map(({ id, name, encrypted }) => [id, { name, encrypted }] as const),
  ].filter(([id]) => used.has(id)));
  const isRejoining = before.isRejoining && !seen.isComplete;
  return { containers, dockerNetworks, clusterNetworks, isRejoining };
}

/** Adds the networks with which a container is listed, before a start can drop one. Null: none of them has the agent's driver. */
export function observeListed(
  before: RecordedContainer | undefined,
  listed: ListedContainer,
  networks: readonly DockerNetwork[],
): RecordedContainer | null {
  const found = endpointsOf(listed).map(([key]) => findNetwork(networks, key) ?? { Name: key });
  if (!before && !found.some((one) => "Driver" in one && one.Driver === DRIVER)) return null;
  const added = found.map(({ Name }) => ({ name: Name }))
    .filter(({ name }) => !before?.networks.some((one) => one.name === name));
  const fresh = { name: nameOf(listed), isShared: false, startsAtBoot: false };
  return { ...fresh, ...before, networks: [...before?.networks ?? [], ...added] };
}

/** Null: the container has nothing to do with the cluster. */
function observeContainer(
  container: DockerContainer,
  record: RecordContent,
  seen: DockerObservation,
): RecordedContainer | null {
  const before = record.containers.get(container.Id);
  const earlier = before?.networks ?? networkOfMode(container);
  const present = endpointsOf(container).map(([key, endpoint]) =>
    observePresent({ container, key, endpoint, earlier }, record, seen)
  );
  const missing = earlier.flatMap((one) => {
    const network = findNetwork(seen.networks, one.name);
    const name = network?.Name ?? one.name;
    if (present.some((other) => other.name === name)) return [];
    const networkId = one.networkId ?? (network && clusterIdOf(network, record));
    // No start joins a withdrawn network, so none can have dropped it.
    const isDropped = hasFailed(container) && !seen.withdrawn.has(networkId ?? "");
    const isOwed = one.reconnection?.isDisconnected === true;
    const droppedBy = one.droppedBy ?? (isDropped && !isOwed ? container.State.Error : undefined);
    const isDeclared = one.isDeclared && (networkId !== undefined || network?.Driver === DRIVER);
    return isOwed || isDeclared || droppedBy ? [{ ...one, name, networkId, droppedBy }] : [];
  });
  const networks = [...present, ...missing].sort((one, other) => one.name < other.name ? -1 : 1);
  const isOurs = ({ name, networkId }: WantedNetwork): boolean =>
    networkId !== undefined || findNetwork(seen.networks, name)?.Driver === DRIVER;
  const [name, { Config, HostConfig, State }] = [nameOf(container), container];
  const mode = HostConfig.NetworkMode ?? "";
  const isLosingMode = endpointsOf(container).some(([key, { NetworkID }]) => {
    const { networkId } = networks.find((one) => one.name === key) ?? {};
    if (networkId === undefined || mode === "") return false;
    return mode === key
      ? seen.withdrawn.has(networkId)
      : NetworkID.startsWith(mode) && !findNetwork(seen.networks, mode);
  });
  const lostMode = isLosingMode ? mode : before?.lostMode;
  if (!networks.some(isOurs) && lostMode === undefined) return null;
  return {
    name,
    lostMode,
    isShared: COMPOSE_LABEL in (Config.Labels ?? {}) ||
      endpointsOf(container).some(([, { Aliases }]) => Aliases?.includes(name)),
    startsAtBoot: State.Status === "exited"
      ? HostConfig.RestartPolicy.Name === "always"
      : State.Status !== "created" && hasRestartPolicy(container),
    networks,
  };
}

interface Connection {
  readonly container: DockerContainer;
  /** Before its first start, a container has its networks as the user has named them. */
  readonly key: string;
  readonly endpoint: DockerEndpoint;
  /** All that the container has wanted so far. */
  readonly earlier: readonly WantedNetwork[];
}

function observePresent(
  connection: Connection,
  record: RecordContent,
  seen: DockerObservation,
): WantedNetwork {
  const { container, key, endpoint, earlier } = connection;
  const network = findNetwork(seen.networks, endpoint.NetworkID || key);
  const name = network?.Name ?? key;
  const before = earlier.find((one) => one.name === name) ?? { name };
  const networkId = network ? clusterIdOf(network, record) : before.networkId;
  const [runs, { StartedAt }] = [isRunning(container), container.State];
  const isAttached = runs && seen.attached.has(endpoint.EndpointID);
  const isSettled = isAttached || (!runs && !seen.withdrawn.has(networkId ?? ""));
  const ip = endpoint.IPAddress || undefined;
  const hasLostEndpoint = record.isRejoining && runs && network?.Driver === DRIVER;
  const from = before.reconnection?.ip;
  return {
    ...before,
    ...network?.Driver === DRIVER && declarationOf(connection, network, before),
    networkId,
    droppedBy: undefined,
    reconnection: isSettled ? undefined : before.reconnection ??
      (hasLostEndpoint ? { settings: settingsOf(endpoint), ip } : undefined),
    moved: isAttached && from !== undefined && from !== ip
      ? { from, startedAt: StartedAt }
      : runs && before.moved?.startedAt === StartedAt
      ? before.moved
      : undefined,
  };
}

/** A change of a Compose service makes a new container, so the first sight of its aliases stays right. */
function declarationOf(
  { container, endpoint, earlier }: Connection,
  network: DockerNetwork,
  before: WantedNetwork,
): Pick<WantedNetwork, "isDeclared" | "aliases"> {
  const { Created = "", Config, HostConfig } = container;
  const service = composeServiceOf(Config.Labels);
  if (service === undefined || before.aliases) return {};
  if (!isSameProject(Config.Labels, network.Labels)) {
    return HostConfig.NetworkMode === network.Name ? { isDeclared: true } : {};
  }
  const aliases = endpoint.Aliases ?? [];
  // Compose drops aliases only when it has replaced the network. A further, older network was connected by a person.
  const isByHand = before.aliases === undefined && !aliases.includes(service) &&
    earlier.some((one) => one.aliases) && Date.parse(network.Created ?? "") < Date.parse(Created);
  return isByHand
    ? {}
    : { isDeclared: true, aliases: hasOwnAliases(container, aliases) ? aliases : null };
}

/** What a container wants at first sight, even if it is missing. An ID does not count, because a prune replaces it. */
function networkOfMode({ Config, HostConfig }: DockerContainer): readonly WantedNetwork[] {
  const mode = HostConfig.NetworkMode ?? "";
  if (mode === "" || /^container:|^[\da-f]{12,}$/.test(mode)) return [];
  const isDeclared = composeServiceOf(Config.Labels) !== undefined || undefined;
  return [{ name: mode === "default" ? "bridge" : mode, isDeclared }];
}
