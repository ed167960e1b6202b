import * as z from "zod";
import { JsonFile } from "../../files/mod.ts";
import type { NodeFiles } from "../../mod.ts";
import type { DockerContainer, DockerEndpoint, DockerNetwork } from "../engine/engine.ts";
import { composeServiceOf, isSameProject } from "../names/identity.ts";

/** Name of the file in the state directory. */
export const FIRST_NETWORKS_FILE = "docker-networks";

/** A container's aliases, by the name of each Docker network. Null: Compose had dropped them before the agent saw the container. */
export type NetworkAliases = Readonly<Record<string, readonly string[] | null>>;

const saved = z.record(z.string(), z.record(z.string(), z.array(z.string()).nullable()));

/**
 * The networks of its own project that each container of Compose has had. When a network changes in the file, Compose disconnects the
 * containers, and connects them again without aliases, or not at all. Docker then no longer knows what the file declares. A change of
 * the service itself makes a new container, so the first sight stays right. Without the file, the agent only repairs less.
 */
export class FirstNetworks {
  readonly #file: JsonFile<Readonly<Record<string, NetworkAliases>>>;
  /** By the id of the container. */
  readonly #known: Map<string, NetworkAliases>;
  #hasChanged = false;

  constructor(files: NodeFiles) {
    this.#file = new JsonFile(files, FIRST_NETWORKS_FILE);
    this.#known = new Map(
      Object.entries(this.#file.tryRead((content) => saved.parse(content)) ?? {}),
    );
  }

  /** The containers on record. */
  get ids(): readonly string[] {
    return [...this.#known.keys()];
  }

  of(containerId: string): NetworkAliases {
    return this.#known.get(containerId) ?? {};
  }

  /** Notes a container's settings for a network, and returns them with the aliases that Compose has dropped. */
  complete(
    { Id, Name, Created, Config }: DockerContainer,
    network: DockerNetwork,
    settings: DockerEndpoint,
  ): DockerEndpoint {
    const service = composeServiceOf(Config.Labels);
    if (service === undefined || !isSameProject(Config.Labels, network.Labels)) return settings;
    const [first, aliases] = [this.of(Id)[network.Name], settings.Aliases ?? []];
    // A person who connects the container with aliases means just those.
    const isWhole = aliases.some((one) =>
      one === service || !(Id.startsWith(one) || Name === `/${one}`)
    );
    // Compose drops aliases only when it has replaced the network. A further, older network was connected by a person.
    const isByHand = first === undefined && !aliases.includes(service) &&
      Object.values(this.of(Id)).some(Boolean) &&
      Date.parse(network.Created ?? "") < Date.parse(Created ?? "");
    if (isByHand) return settings;
    if (first === undefined || (first === null && isWhole)) {
      this.#known.set(Id, { ...this.of(Id), [network.Name]: isWhole ? aliases : null });
      this.#hasChanged = true;
    }
    return isWhole ? settings : { ...settings, Aliases: [...first ?? [service], ...aliases] };
  }

  /** Forgets removed containers, and writes the file if anything has changed. */
  save(removedIds: readonly string[]): void {
    for (const id of removedIds) this.#hasChanged = this.#known.delete(id) || this.#hasChanged;
    if (!this.#hasChanged) return;
    this.#hasChanged = !this.#file.tryWrite(
      this.#known.size === 0 ? null : Object.fromEntries(this.#known),
    );
  }
}
