/**
 * If a container's start fails while it joins a network, as with a taken port, Docker 29 removes that network from the container for good
 * (moby issue 51758). The next start succeeds without it, and erases the error. Only a record of what the container had before can
 * then tell this from `docker network disconnect`. A network counts as lost if it is missing after a failed start.
 */
import * as z from "zod";
import { JsonFile } from "../files/mod.ts";
import type { NodeFiles } from "../mod.ts";
import {
  type DockerContainer,
  type DockerNetwork,
  type engine,
  isRunning,
  type ListedContainer,
} from "./engine/engine.ts";

/** Name of the file in the state directory. */
export const LOST_NETWORKS_FILE = "docker-starts";

/** What a failed start has cost a container. */
export interface NetworkLoss {
  /** Docker's names of the networks. There is at least one. */
  readonly networks: readonly string[];
  /** dockerd's error. */
  readonly failure: string;
}

const expectation = z.object({
  /** Names or ids, as Docker has listed them. */
  networks: z.array(z.string()).readonly(),
  /** The error of the last failed start. It stays until the container runs with all its networks. */
  failure: z.string().optional(),
});
const saved = z.record(z.string(), expectation);

type Expectation = z.infer<typeof expectation>;
/** What the list and `docker inspect` both show of a container. */
type Configured = Pick<ListedContainer, "Id" | "HostConfig" | "NetworkSettings">;

/** The networks that each container should have. The file omits a container that has just its network mode, as most do. */
export class LostNetworks {
  readonly #file: JsonFile<Readonly<Record<string, Expectation>>>;
  readonly #dockerd: Pick<typeof engine, "container" | "networks">;
  /** By the id of the container. */
  readonly #expected: Map<string, Expectation>;
  readonly #closing = new AbortController();
  #hasChanged = false;

  constructor(files: NodeFiles, dockerd: Pick<typeof engine, "container" | "networks">) {
    this.#file = new JsonFile(files, LOST_NETWORKS_FILE);
    this.#dockerd = dockerd;
    this.#expected = new Map(
      Object.entries(this.#file.tryRead((content) => saved.parse(content)) ?? {}),
    );
  }

  /** The containers on record. */
  get ids(): readonly string[] {
    return [...this.#expected.keys()];
  }

  /** The networks on record for a container. */
  networksOf(containerId: string): readonly string[] {
    return this.#expected.get(containerId)?.networks ?? [];
  }

  /** Records the networks of a container that is starting. The record is durable on return, because the agent may die during the start. */
  expect(container: ListedContainer): void {
    const { Id } = container;
    const networks = [...this.networksOf(Id), ...presentNetworks(container)];
    this.#record(container, { ...this.#expected.get(Id), networks });
    this.save();
  }

  /**
   * Records the result of the start that is under way, before a second start can erase its error. dockerd answers as soon as the first has ended.
   * Never rejects.
   *
   * @param container its id or name
   */
  async watchStart(container: string): Promise<void> {
    const found = await this.#dockerd.container(container, this.#closing.signal).catch(() => null);
    if (found === null) return;
    // This must not wait for the list of networks. Without it, a loss is only suspected, and the next comparison decides.
    this.compare(found, []);
    this.save();
  }

  /** Compares a container with its record, and updates that. Undefined: it has lost nothing. Call `save` afterwards. */
  compare(container: DockerContainer, all: readonly DockerNetwork[]): NetworkLoss | undefined {
    if (hasFailed(container)) this.#recordFailure(container);
    const nameOf = (key: string): string =>
      (all.find(({ Name }) => Name === key) ?? all.find(({ Id }) => Id.startsWith(key)))?.Name ??
        key;
    const present = presentNetworks(container).map(nameOf);
    const { networks: expected = [], failure } = this.#expected.get(container.Id) ?? {};
    const networks = [...new Set(expected.map(nameOf))].filter((name) => !present.includes(name));
    if (failure !== undefined && networks.length > 0) return { networks, failure };
    if (!hasFailed(container)) this.#record(container, { networks: present });
    return undefined;
  }

  /** Whether a stopped container would start with all its networks. The agent starts no other. */
  async mayStart(container: DockerContainer): Promise<boolean> {
    const loss = this.compare(container, await this.#dockerd.networks());
    this.save();
    return loss === undefined;
  }

  /** Forgets removed containers, and writes the file if anything has changed. */
  save(removedIds: readonly string[] = []): void {
    for (const id of removedIds) this.#hasChanged = this.#expected.delete(id) || this.#hasChanged;
    if (!this.#hasChanged || this.#closing.signal.aborted) return;
    this.#hasChanged = !this.#file.tryWrite(
      this.#expected.size === 0 ? null : Object.fromEntries(this.#expected),
    );
  }

  /** Stops waiting for dockerd, and writes nothing more. */
  close(): void {
    this.#closing.abort();
  }

  #recordFailure(container: DockerContainer): void {
    const before = this.#expected.get(container.Id)?.networks ?? networkOfMode(container);
    const networks = [...before, ...presentNetworks(container)];
    this.#record(container, { networks, failure: container.State.Error });
  }

  #record(container: Configured, { networks: all, failure }: Expectation): void {
    const networks = [...new Set(all)].sort();
    const before = this.#expected.get(container.Id);
    if (failure === undefined && networks.join() === networkOfMode(container).join()) {
      this.#hasChanged = this.#expected.delete(container.Id) || this.#hasChanged;
    } else if (before?.networks.join() !== networks.join() || before.failure !== failure) {
      this.#expected.set(container.Id, { networks, failure });
      this.#hasChanged = true;
    }
  }
}

function hasFailed(container: DockerContainer): boolean {
  return !isRunning(container) && container.State.Error !== "";
}

function presentNetworks({ NetworkSettings }: Configured): readonly string[] {
  return Object.keys(NetworkSettings?.Networks ?? {});
}

/** The network with which a container was created, if it has one. An id does not count: a prune replaces it. */
function networkOfMode({ HostConfig }: Configured): readonly string[] {
  const mode = HostConfig?.NetworkMode ?? "";
  if (mode === "" || /^container:|^[\da-f]{12,}$/.test(mode)) return [];
  return [mode === "default" ? "bridge" : mode];
}
