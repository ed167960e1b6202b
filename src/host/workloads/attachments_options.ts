import type { Clock, Id, Random } from "../../base/mod.ts";
import type { AttachmentRequest, HostTarget } from "../../model/mod.ts";
import type { HostAgentOptions } from "../host_agent_options.ts";
import type { NewestProjection } from "../leader/newest_projection.ts";
import type { ConnectionState, MergedProjection, Overlay, Workloads } from "../ports.ts";
import type { Spare } from "./spares/spare.ts";
import type { WantedEndpoint } from "../leader/leader_requests.ts";
import type { AttachmentRecords } from "./attachment_records.ts";
import type { RequestKey } from "./once_by_request.ts";

/** The host's desired state, as its workloads need it. */
export interface DesiredPort {
  readonly leader: NewestProjection;
  readonly merged: MergedProjection | null;
  readonly connection: ConnectionState;
  /** `fault`: why the projection is not on the disk. `outdatedFault`: the same, if a restart could bring back a right. */
  readonly kept: { readonly fault: string | null; readonly outdatedFault: string | null };
  readonly peers: {
    /** The addresses of the peers that do not answer. */
    probe(signal: AbortSignal): Promise<readonly string[]>;
    /** Whether a peer has answered recently and after that moment, while one of the two hosts has no leader. */
    answersOffline(nodeId: Id, sinceMs: number): boolean;
  };
  /** The addresses of the peers on a network that may know an endpoint of this host by a name that it no longer has. */
  unconfirmedOn(networkId: Id): readonly string[];
  /** The workloads have changed: the kernel gets that. */
  changed(): void;
}

/** The spare endpoints of this host. */
export interface SpareSource {
  /** Whether a new workload takes them now, and does not ask the leader first. */
  readonly areLent: boolean;
  /** Whether the leader has this endpoint as a spare. */
  isUnclaimed(endpointId: Id): boolean;
  /** One for each wanted endpoint. They are free again unless a record has them by the next change. Throws as `createEndpoints`. */
  lend(wanted: readonly WantedEndpoint[], request: AttachmentRequest): readonly Spare[];
}

/** Ports and callbacks of `Attachments`. */
export interface AttachmentsOptions extends Pick<HostAgentOptions, "awaitNewPaths"> {
  /** Throws when the host cannot hold this many attachments. */
  readonly requireResources: (attachments: number) => void;
  readonly records: AttachmentRecords;
  readonly desired: Pick<DesiredPort, "merged" | "connection" | "kept" | "peers">;
  readonly projection: NewestProjection;
  readonly workloads: Workloads;
  readonly overlay: Pick<Overlay, "settled" | "devices">;
  readonly clock: Clock;
  readonly random: Random;
  /**
   * Has the leader create endpoints on this node, all or none. Returns the ids of their networks, in order.
   * Throws a {@linkcode HostError}: `unavailable` when it is unknown whether they were created, any other
   * code when the leader refuses.
   */
  readonly createEndpoints: (
    wanted: readonly WantedEndpoint[],
    signal: AbortSignal,
  ) => Promise<readonly Id[]>;
  /** Resolves when a leader has answered a request that changes nothing. Throws as `createEndpoints`. */
  readonly reachLeader: (signal: AbortSignal) => Promise<unknown>;
  /** Something has changed that the kernel should have. */
  readonly refresh: () => void;
  readonly spares: SpareSource;
  /** Something has changed that the leader should know. */
  readonly onChange: () => void;
  /** Sends a report now; resolves when it was accepted or has failed. */
  readonly tellLeader: () => Promise<void>;
}

/** What Docker's driver knows of a container that starts. */
export interface ContainerOrigin {
  /** Its name in Docker; absent: unknown. */
  readonly owner?: string | undefined;
  /** The names of the containers that start together with it, and that Docker does not tell apart. */
  readonly together?: readonly string[];
}

/** Identifies a request over all its tries; `signal` aborts this try. */
export interface AttachOrigin extends RequestKey, ContainerOrigin {
  readonly signal: AbortSignal;
  readonly ignoresReserved?: boolean;
  /** Present when the workload is the host itself. */
  readonly host?: HostTarget;
}
