import type { Clock, Id, Random } from "../../base/mod.ts";
import type { HostTarget, Projection } from "../../model/mod.ts";
import type { NewestProjection } from "../leader/newest_projection.ts";
import type { Overlay, Workloads } from "../ports.ts";
import type { WantedEndpoint } from "./attachment_draft.ts";
import type { AttachmentStore } from "./attachment_store.ts";
import type { RequestKey } from "./once_by_request.ts";

/** Ports and callbacks of `Attachments`. */
export interface AttachmentsOptions {
  /** Throws when the host cannot hold this many attachments. */
  readonly requireResources: (attachments: number) => void;
  readonly store: AttachmentStore;
  readonly projection: NewestProjection;
  readonly workloads: Workloads;
  readonly overlay: Overlay;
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
  /** Whether the stream from the leader is up. Then a late projection is waited for; absent: it is not. */
  readonly isConnected?: () => boolean;
  /** The projection as the kernel should have it; absent: as it is. */
  readonly amend?: (projection: Projection) => Projection;
  /** Whether a workload that ends now has its endpoints held; absent: never. */
  readonly holdsEndpoints?: () => boolean;
  /** Something has changed that the leader should know. */
  readonly onChange: () => void;
  /** Sends a report now; resolves when it was accepted or has failed. */
  readonly tellLeader: () => Promise<void>;
}

/** Identifies a request over all its tries; `signal` aborts this try. */
export interface AttachOrigin extends RequestKey {
  readonly signal: AbortSignal;
  readonly ignoresReserved?: boolean;
  /** Present when the workload is the host itself. */
  readonly host?: HostTarget;
}
