import { type Id, oneLine } from "../../base/mod.ts";
import type { Attachment, ContainerMetadata, SidecarMetadata } from "../../model/mod.ts";
import { LISTING_SYNTAX } from "../../protocol/mod.ts";
import { CONTAINER_PREFIX, type ContainerView, type DockerContainer } from "../docker/mod.ts";
import type { LocalContainer, MetadataSource } from "./source.ts";

type Attached = Pick<Attachment, "container" | "interfaces">;

/** The metadata of a container, and the inspections of its sidecars from which that was made. */
interface Described {
  readonly sidecars: readonly DockerContainer[];
  readonly metadata: ContainerMetadata;
}

const described = new WeakMap<DockerContainer, Described>();
const outlines = new WeakMap<DockerContainer, Pick<LocalContainer, "labels" | "mounts">>();

/** Describes Docker's containers for listings. It uses the inspections that names and health need anyway. */
export class DockerMetadata implements MetadataSource {
  readonly #view: Pick<ContainerView, "known">;
  readonly #attachments: () => readonly Attached[];

  constructor(view: Pick<ContainerView, "known">, attachments: () => readonly Attached[]) {
    this.#view = view;
    this.#attachments = attachments;
  }

  containers(): ReadonlyMap<Id, ContainerMetadata | null> {
    const all = [...this.#view.known()];
    const byKey = new Map(all.flatMap((one) => attachmentKeysOf(one).map((key) => [key, one])));
    const sidecars = Map.groupBy(all.filter(isSidecar), (one) => namespaceOwnerOf(one, all));
    const found = new Map<Id, ContainerMetadata | null>();
    for (const { container: key, interfaces } of this.#attachments()) {
      const container = byKey.get(key ?? "");
      if (container === undefined && key?.startsWith(CONTAINER_PREFIX)) continue;
      const metadata = container ? describe(container, sidecars.get(container) ?? []) : null;
      for (const { endpointId } of interfaces) found.set(endpointId, metadata);
    }
    return found;
  }

  find(matches: Parameters<MetadataSource["find"]>[0]): readonly LocalContainer[] {
    const all = [...this.#view.known()];
    const found = all.filter((one) => matches(labelsAndMountsOf(one)));
    if (found.length === 0) return [];
    const attached = new Map(this.#attachments().map((one) => [one.container, one.interfaces]));
    return found.map((container) => {
      const owner = namespaceOwnerOf(container, all);
      return {
        ...labelsAndMountsOf(container),
        name: container.Name.slice(1),
        image: container.Config.Image ?? "",
        createdAtMs: timeOf(container.Created),
        isSidecar: isSidecar(container),
        isRunning: ["running", "paused"].includes(container.State.Status ?? ""),
        usesHostNetwork: owner.HostConfig.NetworkMode === "host",
        networkIds: attachmentKeysOf(owner).flatMap((key) => attached.get(key) ?? [])
          .map(({ networkId }) => networkId),
      };
    });
  }
}

function labelsAndMountsOf(container: DockerContainer): Pick<LocalContainer, "labels" | "mounts"> {
  return outlines.getOrInsertComputed(container, ({ Config, Mounts }) => ({
    labels: Config.Labels ?? {},
    mounts: (Mounts ?? []).map(({ Source = "" }) => Source.replace(/^\/var\/run\//, "/run/")),
  }));
}

function attachmentKeysOf({ NetworkSettings }: DockerContainer): readonly string[] {
  return Object.values(NetworkSettings.Networks ?? {}).filter(({ EndpointID }) => EndpointID !== "")
    .map(({ EndpointID }) => CONTAINER_PREFIX + EndpointID);
}

function isSidecar({ HostConfig }: DockerContainer): boolean {
  return HostConfig.NetworkMode?.startsWith("container:") === true;
}

/** The container itself, unless it is a sidecar. A sidecar refers to that container by its name or its ID. */
function namespaceOwnerOf(
  container: DockerContainer,
  all: readonly DockerContainer[],
): DockerContainer {
  if (!isSidecar(container)) return container;
  const reference = container.HostConfig.NetworkMode?.slice("container:".length) ?? "";
  const owner = all.find(({ Name }) => Name === `/${reference}`) ??
    all.find(({ Id }) => Id.startsWith(reference));
  return owner === undefined
    ? container
    : namespaceOwnerOf(owner, all.filter((one) => one !== container));
}

/** It returns the same object until the container or one of its sidecars changes. */
function describe(
  container: DockerContainer,
  sidecars: readonly DockerContainer[],
): ContainerMetadata {
  const last = described.get(container);
  if (
    last?.sidecars.length === sidecars.length &&
    last.sidecars.every((one, at) => one === sidecars[at])
  ) {
    return last.metadata;
  }
  const ordered = sidecars.toSorted((one, other) => one.Id < other.Id ? -1 : 1);
  const metadata = {
    ...metadataOf(container),
    ...(sidecars.length > 0 && { sidecars: ordered.map(sidecarOf) }),
  };
  described.set(container, { sidecars, metadata });
  return metadata;
}

function sidecarOf(container: DockerContainer): SidecarMetadata {
  const trouble = troubleOf(container.State);
  return { ...metadataOf(container), ...(trouble && { trouble }) };
}

function troubleOf({ Status, Health }: DockerContainer["State"]): SidecarMetadata["trouble"] {
  if (Status === "paused") return "paused";
  if (Status !== "running") return "stopped";
  return (["starting", "unhealthy"] as const).find((health) => health === Health?.Status);
}

function metadataOf(
  { Id, Name, Created, Image, State, Config }: DockerContainer,
): ContainerMetadata {
  // Compose exposes `80/tcp` as `80`.
  const ports = Object.keys(Config.ExposedPorts ?? {})
    .map((port) => port.includes("/") ? port.toLowerCase() : `${port}/tcp`)
    .filter((port) => LISTING_SYNTAX.port.test(port));
  return {
    containerId: Id,
    // The leader does the same, and the digests must agree.
    name: oneLine(Name.slice(1)),
    image: oneLine(Config.Image ?? ""),
    createdAtMs: timeOf(Created),
    ports: [...new Set(ports)].sort(),
    labels: Config.Labels ?? {},
    details: {
      imageId: Image ?? "",
      startedAtMs: timeOf(State.StartedAt),
      hasHealthCheck: Boolean(State.Health),
    },
  };
}

function timeOf(text: string | undefined): number {
  return Math.max(0, Date.parse(text ?? "") || 0);
}
