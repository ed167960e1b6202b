import { type DockerContainer, engine, type ListedContainer } from "./engine/engine.ts";

/** What dockerd has last said of its containers. Names, warnings and health all go by it, so a container is inspected once for all. */
export class ContainerView {
  readonly #known = new Map<string, DockerContainer>();

  /** Lists the running containers, and forgets the others. */
  async running(): Promise<readonly ListedContainer[]> {
    const before = new Set(this.#known.keys());
    const listed = await engine.running();
    for (const id of before.difference(new Set(listed.map(({ Id }) => Id)))) this.#known.delete(id);
    return listed;
  }

  /** A container that has this name and these endpoints by now. Its aliases, labels and mounts change only with them. Null: it is gone. */
  async having(
    id: string,
    name: string,
    endpointIds: readonly string[],
  ): Promise<DockerContainer | null> {
    const known = this.#known.get(id);
    const own = Object.values(known?.NetworkSettings.Networks ?? {}).map(({ EndpointID }) =>
      EndpointID
    );
    return known?.Name === `/${name}` && endpointIds.every((one) => own.includes(one))
      ? known
      : await this.inspect(id);
  }

  /** The containers as they were last inspected. Some may have stopped since. */
  known(): IteratorObject<DockerContainer> {
    return this.#known.values();
  }

  /** Asks dockerd, which answers only when the container has started. Null: it is gone. */
  async inspect(id: string): Promise<DockerContainer | null> {
    const container = await engine.container(id);
    if (container === null) this.#known.delete(id);
    else this.#known.set(id, container);
    return container;
  }
}
