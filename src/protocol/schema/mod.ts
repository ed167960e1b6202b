/**
 * The shapes of the API's requests and answers. This entry has only their types, so a client loads nothing by it.
 * A route imports its schemas from the file of their noun: a worker then builds only those that it serves.
 *
 * ```ts
 * import type { NetworkRequest } from "./mod.ts";
 *
 * const request: NetworkRequest = { name: "shop", encrypted: true };
 * ```
 *
 * @module
 */
export type { AuthorityView, PendingRenewal, RootRotationRequest } from "./authority_types.ts";
export type { EventQuery, EventsView, EventView } from "./event_types.ts";
export type { PlanView, ProjectionView } from "./host_types.ts";
export type { OperatorCreated, OperatorRequest, OperatorView } from "./operator_types.ts";
export type {
  AllowedNodesRequest,
  AutolockView,
  BackupView,
  CaReply,
  CheckDigestView,
  ClusterPatch,
  ClusterView,
  EncryptionView,
  EndpointRequest,
  EndpointView,
  ManagersView,
  ManagerView,
  NetworkCheckView,
  NetworkPatch,
  NetworkRequest,
  NetworkView,
  NodePatch,
  NodeView,
  Page,
  TokenCreated,
  TokenRequest,
  TokenView,
  TrafficView,
} from "./types.ts";
