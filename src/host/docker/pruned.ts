/**
 * `docker network prune` deletes each network without a running container, and a driver cannot refuse that. The agent
 * makes the network again, but Docker gives it a new id. Stopped containers have the old one, and would not start.
 */
import { type Logger, messageOf } from "../../base/mod.ts";
import { engine, hasRestartPolicy } from "./engine.ts";

/**
 * Connects stopped containers to the successors of their deleted networks, with the same settings.
 *
 * @param names of the cluster's networks in Docker
 * @returns whether a container is left for later: it waits for its restart, which will fail
 */
export async function reconnectStopped(names: readonly string[], logger: Logger): Promise<boolean> {
  const networks = await engine.networks();
  let isLeft = false;
  for (const { Id, State, NetworkSettings } of await engine.all()) {
    for (const [name, { NetworkID }] of Object.entries(NetworkSettings?.Networks ?? {})) {
      if (!names.includes(name) || NetworkID === "") continue;
      if (networks.some((network) => network.Id === NetworkID)) continue;
      isLeft ||= State === "restarting";
      if (State !== "exited" && State !== "created") continue;
      const facts = { container: Id.slice(0, 12), network: name };
      await reconnect(Id, name).then(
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

async function reconnect(id: string, network: string): Promise<void> {
  const container = await engine.container(id);
  const settings = container?.NetworkSettings.Networks?.[network];
  if (container === null || settings === undefined) return;
  const { NetworkID, Aliases, Links, DriverOpts, IPAMConfig, GwPriority } = settings;
  // For a stopped container, this replaces the settings for the network of that name.
  await engine.connect(network, id, { Aliases, Links, DriverOpts, IPAMConfig, GwPriority });
  if (hasRestartPolicy(container) && container.State.Error.includes(NetworkID)) {
    await engine.start(id);
  }
}
