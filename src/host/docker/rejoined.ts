/**
 * A removed host takes its networks down, but dockerd still believes that its running containers are connected. After a rejoin,
 * the agent connects them again with the same settings. Their processes keep running, and their addresses may change.
 */
import * as z from "zod";
import { type Logger, messageOf } from "../../base/mod.ts";
import { JsonFile } from "../files/mod.ts";
import type { NodeFiles } from "../mod.ts";
import { engine } from "./engine/engine.ts";
import { CONTAINER_PREFIX, dockerAttachments, type DockerHost, DRIVER } from "./host.ts";

/** Exists from a rejoin until all containers are connected again. It has their settings, which a disconnect erases in Docker. */
export const REJOINED_FILE = "docker-rejoined";

const saved = z.array(
  z.object({
    id: z.string(),
    name: z.string(),
    network: z.string(),
    settings: z.record(z.string(), z.unknown()),
  }),
);

/** A running container that has lost one network. */
type LostConnection = z.output<typeof saved>[number];

/** The containers that a rejoin has left without their networks. */
export class RejoinedContainers {
  readonly #host: DockerHost;
  readonly #logger: Logger;
  readonly #file: JsonFile<readonly LostConnection[]>;
  #pending: readonly LostConnection[];

  constructor({ host, files, logger }: { host: DockerHost; files: NodeFiles; logger: Logger }) {
    this.#host = host;
    this.#logger = logger;
    this.#file = new JsonFile(files, REJOINED_FILE);
    this.#pending = this.#file.tryRead((content) => saved.parse(content)) ?? [];
  }

  /** Does nothing unless the host has rejoined. Call it while a leader answers. Resolves with the problems that remain. */
  async reconnect(): Promise<readonly string[]> {
    if (!this.#file.isPresent) return [];
    const found = (await this.#findLost()).filter(({ id, network }) =>
      !this.#pending.some((one) => one.id === id && one.network === network)
    );
    this.#save([...this.#pending, ...found]);
    const problems: string[] = [];
    for (const lost of this.#pending) {
      try {
        await this.#restore(lost);
        this.#save(this.#pending.filter((one) => one !== lost));
      } catch (error) {
        problems.push(
          `The container ${lost.name} lost the network ${lost.network} when this host was removed, ` +
            `and cannot be reconnected. Fix the cause, or recreate it. Details: ${
              messageOf(error)
            }`,
        );
      }
    }
    if (problems.length === 0) this.#file.write(null);
    return problems;
  }

  #save(pending: readonly LostConnection[]): void {
    if (pending.length !== this.#pending.length) this.#file.write(pending);
    this.#pending = pending;
  }

  #isAttached(endpointId: string): boolean {
    return dockerAttachments(this.#host).some(({ container }) =>
      container === CONTAINER_PREFIX + endpointId
    );
  }

  async #findLost(): Promise<readonly LostConnection[]> {
    const ours = (await engine.networks()).filter(({ Driver }) => Driver === DRIVER);
    const lost: LostConnection[] = [];
    for (const { Id: id, NetworkSettings } of await engine.running()) {
      const isLost = (network: string): boolean => {
        const endpointId = NetworkSettings?.Networks?.[network]?.EndpointID ?? "";
        return endpointId !== "" && !this.#isAttached(endpointId);
      };
      const networks = ours.map(({ Name }) => Name).filter(isLost);
      // Docker's list leaves out the aliases.
      const container = networks.length === 0 ? null : await engine.container(id);
      for (const network of networks) {
        const endpoint = container?.NetworkSettings.Networks?.[network];
        if (container === null || endpoint === undefined) continue;
        const { Aliases, Links, DriverOpts, IPAMConfig, GwPriority } = endpoint;
        const settings = { Aliases, Links, DriverOpts, IPAMConfig, GwPriority };
        lost.push({ id, name: container.Name.slice(1), network, settings });
      }
    }
    return lost;
  }

  /** An earlier attempt may have ended after either step. */
  async #restore({ id, name, network, settings }: LostConnection): Promise<void> {
    const container = await engine.container(id);
    if (container === null) return;
    const endpointId = container.NetworkSettings.Networks?.[network]?.EndpointID;
    // A stopped container has no endpoint, and gets one at its next start.
    if (endpointId === "" || (endpointId !== undefined && this.#isAttached(endpointId))) return;
    if (endpointId !== undefined) await engine.disconnect(network, id);
    await engine.connect(network, id, settings);
    this.#logger.info("A container was reconnected after the rejoin", { container: name, network });
  }
}
