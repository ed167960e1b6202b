import type { Id } from "../../base/mod.ts";
import type { ContainerMetadata } from "../../model/mod.ts";

/** A path of this host that a running container mounts. */
export interface ContainerMount {
  /** The container's name. */
  readonly container: string;
  /** The path on this host. */
  readonly source: string;
}

/** What a container runtime has said about this host's containers. It answers from memory. */
export interface MetadataSource {
  /**
   * The metadata of each endpoint's container, with all its labels. Null: the workload is not the runtime's. An endpoint is
   * missing while it has no workload, or the runtime has not answered.
   */
  containers(): ReadonlyMap<Id, ContainerMetadata | null>;
  /** The mounts whose source passes the test. */
  mounts(matches: (source: string) => boolean): readonly ContainerMount[];
}
