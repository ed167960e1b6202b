import { type Id, oneLine } from "../../base/mod.ts";
import type { Attachment, ContainerMetadata } from "../../model/mod.ts";
import { LISTING_SYNTAX } from "../../protocol/mod.ts";
import { CONTAINER_PREFIX, type ContainerView, type DockerContainer } from "../docker/mod.ts";
import type { ContainerMount, MetadataSource } from "./source.ts";

type Attached = Pick<Attachment, "container" | "interfaces">;

const described = new WeakMap<DockerContainer, ContainerMetadata>();

/** Describes Docker's containers for listings. It uses the inspections that names and health need anyway. */
export class DockerMetadata implements MetadataSource {
  readonly #view: Pick<ContainerView, "known">;
  readonly #attachments: () => readonly Attached[];

  constructor(view: Pick<ContainerView, "known">, attachments: () => readonly Attached[]) {
    this.#view = view;
    this.#attachments = attachments;
  }

  containers(): ReadonlyMap<Id, ContainerMetadata | null> {
    const byKey = new Map(
      this.#view.known().flatMap((one) => attachmentKeysOf(one).map((key) => [key, one] as const)),
    );
    const found = new Map<Id, ContainerMetadata | null>();
    for (const { container: key, interfaces } of this.#attachments()) {
      const container = byKey.get(key ?? "");
      if (container === undefined && key?.startsWith(CONTAINER_PREFIX)) continue;
      const metadata = container ? described.getOrInsertComputed(container, metadataOf) : null;
      for (const { endpointId } of interfaces) found.set(endpointId, metadata);
    }
    return found;
  }

  mounts(matches: (source: string) => boolean): readonly ContainerMount[] {
    const found = this.#view.known().flatMap((container) =>
      (container.Mounts ?? []).flatMap(({ Source: source = "" }) =>
        matches(source) ? [{ container, source }] : []
      )
    ).toArray();
    if (found.length === 0) return [];
    const attached = new Set(this.#attachments().map(({ container }) => container));
    return found.filter(({ container }) =>
      attachmentKeysOf(container).some((key) => attached.has(key))
    ).map(({ container, source }) => ({ container: container.Name.slice(1), source }));
  }
}

function attachmentKeysOf({ NetworkSettings }: DockerContainer): readonly string[] {
  return Object.values(NetworkSettings.Networks ?? {}).filter(({ EndpointID }) => EndpointID !== "")
    .map(({ EndpointID }) => CONTAINER_PREFIX + EndpointID);
}

function metadataOf({ Id, Name, Created = "", Config }: DockerContainer): ContainerMetadata {
  // Compose exposes `80/tcp` as `80`.
  const ports = Object.keys(Config.ExposedPorts ?? {})
    .map((port) => port.includes("/") ? port.toLowerCase() : `${port}/tcp`)
    .filter((port) => LISTING_SYNTAX.port.test(port));
  return {
    containerId: Id,
    // The leader does the same, and the digests must agree.
    name: oneLine(Name.slice(1)),
    image: oneLine(Config.Image ?? ""),
    createdAtMs: Math.max(0, Date.parse(Created) || 0),
    ports: [...new Set(ports)].sort(),
    labels: Config.Labels ?? {},
  };
}
