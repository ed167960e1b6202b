/** What the plan gets, and the actions that it returns. */
import type { Id } from "../../../base/mod.ts";
import type {
  Attachment,
  ContainerPort,
  EndpointNames,
  JoinableNetwork,
  NetworkExistence,
  ProjectedNetwork,
  WorkloadIdentity,
} from "../../../model/mod.ts";
import type { DockerContainer, DockerNetwork, EndpointSettings } from "../engine/objects.ts";
import type { RecordContent } from "../record/entries.ts";

/** What this host knows of the cluster. */
export interface ClusterKnowledge {
  /** `offline`: `networks` has only those with an endpoint on this host. `unknown`: it may be out of date. */
  readonly link: "leader" | "offline" | "unknown";
  /** The networks that this host may join. */
  readonly networks: readonly JoinableNetwork[];
  /** What the leader has said about the networks on record that its list omits. `present` means that this host is not allowed. */
  readonly withdrawn: ReadonlyMap<Id, NetworkExistence>;
  /** The names of the stopped containers that have a kept place. */
  readonly keptContainers: readonly string[];
  /** Whether any container may start without a leader, on a spare endpoint. */
  readonly lendsSpares: boolean;
}

/** What the kernel and dockerd's configuration showed at the last change. */
export interface HostFacts {
  /** The bridge of Docker's gateway network. */
  readonly gatewayBridge: string;
  /** Why that bridge provides no egress, with the remedy. */
  readonly egressFault: string | undefined;
  /** By the path of a container's namespace. */
  readonly ports: ReadonlyMap<string, readonly ContainerPort[]>;
  /** The options that dockerd gives each new bridge network. */
  readonly bridgeDefaults: Readonly<Record<string, string>>;
  /** Whether dockerd tells the driver which container asks for an address. */
  readonly namesContainers: boolean;
}

/** What is wanted, and what is there. */
export interface DockerScene {
  readonly record: RecordContent;
  /** Names of the cluster networks that Docker gets; none: all that this host may join. */
  readonly chosen: readonly string[];
  readonly cluster: ClusterKnowledge;
  readonly host: HostFacts;
  readonly networks: readonly DockerNetwork[];
  readonly containers: readonly DockerContainer[];
  /** Whether `containers` has all that dockerd has. */
  readonly isComplete: boolean;
  /** The attachments that were made for Docker. */
  readonly attachments: readonly Attachment[];
  /** Docker's IDs of their endpoints. */
  readonly attached: ReadonlySet<string>;
  /** The cluster networks that a user is creating through Docker right now. */
  readonly making: readonly Id[];
  /** The agent's run directory, below which containers mount its sockets. */
  readonly runDirectory: string;
  /** A network on which this host has an endpoint. */
  projected(networkId: Id): ProjectedNetwork | undefined;
  /** Whether the driver refuses containers on the Docker network with this ID. */
  isRefused(dockerId: string): boolean;
}

/** A step for one container. `network` is Docker's name. */
export type ContainerAction =
  & { readonly container: DockerContainer }
  & (
    | { readonly kind: "connect"; readonly network: string; readonly settings: EndpointSettings }
    /** The network stays wanted. */
    | { readonly kind: "disconnect"; readonly network: string }
    /** The network is disconnected for good. */
    | { readonly kind: "forget"; readonly network: string }
    | { readonly kind: "start" | "restore-ports" }
  );

/** One step towards what is wanted. */
export type DockerAction =
  | ContainerAction
  /** `accepts`: the Docker network replaces one that was allowed to lead to this cluster network. */
  | {
    readonly kind: "create-network";
    readonly network: string;
    readonly settings: object;
    readonly accepts?: Id;
  }
  | { readonly kind: "delete-network"; readonly network: string; readonly dockerId: string }
  | {
    readonly kind: "rename";
    readonly attachment: Attachment;
    /** Docker's name of the container. */
    readonly owner: string;
    readonly names: EndpointNames & WorkloadIdentity;
  }
  /** Ends an attachment that no container has. */
  | { readonly kind: "release"; readonly attachment: Attachment }
  /** Ends the kept places of removed containers. */
  | { readonly kind: "end-places"; readonly names: readonly string[] };
