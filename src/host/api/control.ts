import type { Id } from "../../base/mod.ts";
import type {
  AddressChoice,
  AdvertisedAddresses,
  Attachment,
  AttachRequest,
  DockerStatus,
  FollowOptions,
  HostInterface,
  HostInterfaceRequest,
  HostStatus,
  KubernetesRequest,
  KubernetesStatus,
  ManagerAddress,
  OfflineOutlook,
  Projection,
  Trace,
  TraceRequest,
} from "../../model/mod.ts";
import type { PlanView } from "../../protocol/schema/mod.ts";

/** An open response that represents a workload. */
export interface Lease {
  /** Settles when the attachment has ended, for any reason. Then the response ends too. */
  readonly ended: Promise<void>;
  /**
   * The client has closed the response. This only triggers a check: the endpoint is deleted when no process is
   * left in the namespace. May be called several times.
   */
  close(): void;
}

/** The functions of a host behind its unix socket. Methods may throw or reject with a {@linkcode PortError}. */
export interface HostControl {
  /** Draws an id for a request. */
  newId(): Id;
  /** Makes endpoints and interfaces, all or none, and resolves when they are in the kernel. */
  attach(request: AttachRequest): Promise<Attachment>;
  /** The lease of an attachment that has just been made with `lease: true`. */
  openLease(id: Id): Lease;
  /** In the order of their ids. */
  attachments(): readonly Attachment[];
  /** Rejects with `not-found` when there is no such attachment. */
  detach(id: Id): Promise<void>;
  /** This host's own interfaces. `network` is an id or a name. */
  readonly interfaces: {
    /** Ordered by the names of their networks. */
    list(): readonly HostInterface[];
    /** Makes or changes one, and resolves when it is in the kernel. */
    attach(
      network: string,
      request: HostInterfaceRequest,
      signal: AbortSignal,
    ): Promise<HostInterface>;
    /** Rejects with `not-found` when there is none, and with `in-use` while it has pods. */
    detach(network: string): Promise<void>;
  };
  /** This host's Docker. Both choices hold after a restart, too. */
  readonly docker: {
    /** Rejects with `not-found` when this host may not join one of these networks. None: all that it may join. */
    enable(networks: readonly string[]): Promise<DockerStatus>;
    /** Rejects with `in-use` while containers are on the networks. */
    disable(): Promise<DockerStatus>;
  };
  /** This host as a node of Kubernetes. Both choices hold after a restart, too. */
  readonly kubernetes: {
    /** What the host has now. */
    status(): KubernetesStatus;
    /** Rejects with `in-use` while the pods are on a different network. */
    enable(request: KubernetesRequest, signal: AbortSignal): Promise<KubernetesStatus>;
    /** Rejects with `in-use` while pods run, unless it is forced. */
    disable(options: { readonly force: boolean }): Promise<KubernetesStatus>;
  };
  /** Resolves when the device is cut off and the block is on disk. Rejects with `not-found` on any host but its device host. */
  blockDevice(network: string, device: string, signal: AbortSignal): Promise<void>;
  /** What the reconciler would change in the kernel now. */
  plan(): Promise<PlanView>;
  /** What would not come back after a boot without the managers. */
  offlineOutlook(signal: AbortSignal): Promise<OfflineOutlook>;
  /** Sends a probe from a workload of this host, and asks no other host. */
  trace(request: TraceRequest): Promise<Trace>;
  /** State of this host. */
  status(): HostStatus | Promise<HostStatus>;
  /**
   * Makes this host use the manager at this address from now on, also after a restart. Rejects with
   * `invalid-value` when it is not an address, and with `unavailable` when no manager of this host's cluster
   * answers there. Then nothing has changed.
   */
  follow(address: string, options: FollowOptions): Promise<ManagerAddress>;
  /** Gives this node different addresses. Rejects with `invalid-value` or `node-copied`; then nothing changes. */
  advertise(choice: AddressChoice): Promise<AdvertisedAddresses>;
  /** The newest projection from a leader; null when none has arrived. */
  projection(): Projection | null;
  /**
   * Sends the request to the leader with the node's own certificate, and returns the answer. The length of the
   * body is already checked. A write without `Idempotency-Key` and `Agent-Request` gets an `Agent-Request`, so
   * that it can be retried when an answer is lost.
   */
  forward(request: Request): Promise<Response>;
}
