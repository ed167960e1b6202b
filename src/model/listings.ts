/** A network can share the labels of its containers. Its listing is then sent to the hosts that may read it. */
import type { Id, Table } from "../base/mod.ts";

/** What a proxy needs to know about a container. The labels can hold secrets: never put them into a view, an event or a log. */
export interface ContainerMetadata {
  /** The runtime's ID, in hexadecimal. */
  readonly containerId: string;
  /** The runtime's name, without a leading slash. Containers on different hosts can have the same. */
  readonly name: string;
  /** The image, as the container's creator named it. */
  readonly image: string;
  /** When the container was created, by its host's clock. */
  readonly createdAtMs: number;
  /** The exposed ports, such as `80/tcp`. */
  readonly ports: readonly string[];
  /** The labels that the network shares. */
  readonly labels: Readonly<Record<string, string>>;
  /** Absent: its host or the cluster is of release 0.9.0. */
  readonly details?: ContainerDetails | undefined;
  /** The containers that use its network namespace, and so its addresses. Ordered by ID. */
  readonly sidecars?: readonly SidecarMetadata[] | undefined;
}

/** What only an inspection of a container shows. */
export interface ContainerDetails {
  /** The image's digest, such as `sha256:…`. Empty: unknown. */
  readonly imageId: string;
  /** When the container was last started, by its host's clock. */
  readonly startedAtMs: number;
  /** Whether the runtime checks its health. */
  readonly hasHealthCheck: boolean;
}

/** A container without an endpoint of its own. Verdicts belong to endpoints, so its state travels here. */
export interface SidecarMetadata extends Omit<ContainerMetadata, "sidecars"> {
  /** Why it cannot serve. Absent: it can. */
  readonly trouble?: "starting" | "unhealthy" | "paused" | "stopped" | undefined;
}

/** The container of an endpoint, as a reader gets it. A kept place still has its last container. */
export interface ProjectedContainer {
  /** The endpoint's. */
  readonly id: Id;
  /** The endpoint's node. Absent: the leader is of release 0.9.0. */
  readonly nodeId?: Id;
  /** The name of the endpoint's node. */
  readonly hostname: string;
  /** What that node has published. */
  readonly metadata: ContainerMetadata;
}

/** The containers of one network. */
export interface ProjectedListing {
  /** The network. */
  readonly networkId: Id;
  /** Ordered by id. */
  readonly containers: Table<ProjectedContainer>;
}

/** Tells a host which metadata the cluster has for one of its endpoints, so that the host can correct it. */
export interface PublishedContainer {
  /** The endpoint's. */
  readonly id: Id;
  /** The `metadataDigest`. */
  readonly digest: string;
  /** The endpoint's network. Absent, like the next two fields: the leader is of release 0.9.0. */
  readonly networkId?: Id;
  /** The container that the metadata describes. */
  readonly containerId?: string;
  /** The `routingDigest`, by which the host recognizes a replacement of that container. */
  readonly routingDigest?: string;
}

/** Says that a container has the same shared labels as an earlier one of its host, whose metadata the cluster has. */
export interface Succession {
  /** The new container's ID. */
  readonly workloadId: string;
  /** The earlier container's ID. */
  readonly predecessorId: string;
}

/** A change of an endpoint's metadata. */
export interface MetadataChange {
  /** The endpoint's. */
  readonly id: Id;
  /** Null removes it. */
  readonly metadata: ContainerMetadata | null;
}

/** The commands for listings. */
export interface ListingCommands {
  /** A host's word about its containers. It ignores the endpoints of other hosts, and those on networks that share no labels. */
  readonly "containers.publish": {
    readonly nodeId: Id;
    readonly containers: readonly MetadataChange[];
  };
}
