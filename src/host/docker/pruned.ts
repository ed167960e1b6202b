/**
 * `docker network prune` deletes each network without a running container, and a driver cannot refuse that. The agent
 * makes the network again, but Docker gives it a new id. Stopped containers have the old one, and would not start.
 */
import { type Logger, messageOf } from "../../base/mod.ts";
import {
  type DockerNetwork,
  engine,
  hasRestartPolicy,
  type ListedContainer,
} from "./engine/engine.ts";
import { DRIVER } from "./host.ts";
import { composeServiceOf } from "./names/identity.ts";
import type { LostNetworks } from "./lost_networks.ts";
import { isOfCompose } from "./plan/networks.ts";

/** The networks that Compose has made, as Docker last had them. Compose takes a copy with the same labels for its own. */
export class ComposeNetworks {
  /** By name. dockerd stops listing a network before it tells the driver of its end. */
  readonly #known = new Map<string, DockerNetwork>();
  readonly #seenIds = new Set<string>();

  /** Returns its argument. */
  note(found: readonly DockerNetwork[]): readonly DockerNetwork[] {
    for (const network of found.filter(({ Driver }) => Driver === DRIVER)) {
      this.#seenIds.add(network.Id);
      if (isOfCompose(network)) this.#known.set(network.Name, network);
    }
    return found;
  }

  /** Asks dockerd about a network that is newer than its last list. Never rejects. */
  async learn(dockerId: string): Promise<void> {
    if (!this.#seenIds.has(dockerId)) this.note(await engine.networks().catch(() => []));
  }

  /**
   * Makes a pruned network again if a service's container still has it. Any other deletion is meant. Never rejects.
   *
   * @param onRestored gets the new id, before any container is connected
   */
  async restore(
    dockerId: string,
    logger: Logger,
    lost: Pick<LostNetworks, "mayStart">,
    onRestored: (dockerId: string) => void,
  ): Promise<void> {
    this.#seenIds.delete(dockerId);
    const network = this.#known.values().find(({ Id }) => Id === dockerId);
    if (network === undefined) return;
    const { Id: _, Containers: __, Created: ___, ...settings } = network;
    this.#known.delete(network.Name);
    try {
      const needsIt = ({ Labels, NetworkSettings }: ListedContainer): boolean =>
        composeServiceOf(Labels) !== undefined &&
        NetworkSettings?.Networks?.[network.Name]?.NetworkID === dockerId;
      if (!(await engine.all()).some(needsIt) || !await engine.isPruning()) return;
      onRestored((await engine.createNetwork({ ...settings, CheckDuplicate: true })).Id);
      await reconnectStopped([network.Name], logger, lost);
    } catch (error) {
      logger.warn("Cannot recreate a pruned Compose network", {
        network: network.Name,
        reason: messageOf(error),
      });
    }
  }
}

/**
 * Connects stopped containers to the successors of their deleted networks, with the same settings.
 *
 * @param names of the cluster's networks in Docker
 * @returns whether a container is left for later: it waits for its restart, which will fail
 */
export async function reconnectStopped(
  names: readonly string[],
  logger: Logger,
  lost: Pick<LostNetworks, "mayStart">,
): Promise<boolean> {
  const networks = await engine.networks();
  let isLeft = false;
  for (const { Id, State, NetworkSettings } of await engine.all()) {
    for (const [name, { NetworkID }] of Object.entries(NetworkSettings?.Networks ?? {})) {
      if (!names.includes(name) || NetworkID === "") continue;
      if (networks.some((network) => network.Id === NetworkID)) continue;
      isLeft ||= State === "restarting";
      if (State !== "exited" && State !== "created") continue;
      const facts = { container: Id.slice(0, 12), network: name };
      await reconnect(Id, name, lost).then(
        () => logger.info("A stopped container was connected to its network again", facts),
        (error) =>
          logger.warn("A stopped container has lost its network", {
            ...facts,
            reason: messageOf(error),
          }),
      );
    }
  }
  return isLeft;
}

async function reconnect(
  id: string,
  network: string,
  lost: Pick<LostNetworks, "mayStart">,
): Promise<void> {
  const container = await engine.container(id);
  const settings = container?.NetworkSettings.Networks?.[network];
  if (container === null || settings === undefined) return;
  const { NetworkID, Aliases, Links, DriverOpts, IPAMConfig, GwPriority } = settings;
  // For a stopped container, this replaces the settings for the network of that name.
  await engine.connect(network, id, { Aliases, Links, DriverOpts, IPAMConfig, GwPriority });
  const hasWaited = hasRestartPolicy(container) && container.State.Error.includes(NetworkID);
  if (hasWaited && await lost.mayStart(container)) await engine.start(id);
}
