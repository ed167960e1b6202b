import type { ProjectedEncryption, ProjectedNetwork, Projection } from "../../model/mod.ts";

/** Body of `POST /v1/self/managers`. */
export interface FollowRequest {
  /** A manager's address: `192.0.2.1`, or with a port. */
  readonly address: string;
  /** Whether to follow a manager of an earlier generation of the cluster, too. */
  readonly force?: boolean | undefined;
  /** Pin of that manager's root, if this host does not trust it: 52 characters of base32. */
  readonly root?: string | undefined;
}

/** Body of `POST /v1/self/docker`. */
export interface DockerRequest {
  /** Names of the networks that Docker gets; none: all that this host may join, also later ones. */
  readonly networks?: readonly string[] | undefined;
}

/** Answer of `GET /v1/plan`: empty when the kernel is as it should be. */
export interface PlanView {
  /** One line for each operation, for people. */
  readonly operations: readonly string[];
}

/** How a network is encrypted, without its secrets. */
export interface ShownEncryption extends Omit<ProjectedEncryption, "epochs"> {
  /** Newest first. */
  readonly epochs: readonly number[];
}

/** A network as a member sees it. */
export interface ShownNetwork extends Omit<ProjectedNetwork, "encryption"> {
  /** Null when its packets are not encrypted. */
  readonly encryption: ShownEncryption | null;
}

/** Answer of `GET /v1/self/projection`: this host's projection, without the secrets. */
export interface ProjectionView extends Omit<Projection, "networks"> {
  /** Ordered by id. */
  readonly networks: readonly ShownNetwork[];
}
