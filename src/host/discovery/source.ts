import type { Id } from "../../base/mod.ts";
import type { ContainerMetadata } from "../../model/mod.ts";

/** A container of this host. */
export interface LocalContainer {
  readonly name: string;
  readonly image: string;
  readonly createdAtMs: number;
  /** Whether it has a process, even a paused one. */
  readonly isRunning: boolean;
  /** All of them, also those that no network shares. */
  readonly labels: ContainerMetadata["labels"];
  /** The paths of this host that it mounts. */
  readonly mounts: readonly string[];
  /** Whether it uses the host's own network namespace. */
  readonly usesHostNetwork: boolean;
  /** Whether it uses the network namespace of another container. */
  readonly isSidecar: boolean;
  /** The cluster's networks that it is on. A sidecar is on those of the container whose namespace it uses. */
  readonly networkIds: readonly Id[];
}

/** What a container runtime has said about this host's containers. It answers from memory. */
export interface MetadataSource {
  /**
   * The metadata of each endpoint's container, with all its labels. Null: the workload is not the runtime's. An endpoint is
   * missing while it has no workload, or the runtime has not answered.
   */
  containers(): ReadonlyMap<Id, ContainerMetadata | null>;
  /** The containers whose labels or mounts pass the test, also stopped ones. */
  find(
    matches: (container: Pick<LocalContainer, "labels" | "mounts">) => boolean,
  ): readonly LocalContainer[];
}
