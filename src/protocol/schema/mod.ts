/**
 * The schemas of API requests and responses. This module exports only their types, so importing it loads no code. A
 * route imports its schemas from the file for its resource, so that a worker builds only the schemas that it serves.
 * Start with `shape.ts`.
 *
 * A schema that only the API uses is declared here with its descriptions for `/openapi.json`, and its type is inferred.
 * A schema for a type in `model` takes its descriptions from that type's comments.
 *
 * ```ts
 * import type { NetworkRequest } from "./mod.ts";
 *
 * const request: NetworkRequest = { name: "shop", encrypted: true };
 * ```
 *
 * @module
 */
export type * from "./authority.ts";
export type * from "./check.ts";
export type * from "./cluster.ts";
export type * from "./devices/device.ts";
export type * from "./endpoint.ts";
export type * from "./event.ts";
export type * from "./host.ts";
export type * from "./network.ts";
export type * from "./node.ts";
export type * from "./operator.ts";
export type { Page } from "./parts.ts";
export type { PathsView } from "./path.ts";
export type { RouteRequest, RouteView } from "./route.ts";
export type * from "./rule.ts";
export type { RecordRequest, RecordView } from "./records/record.ts";
export type { DrainView, ReplicaView, ServiceRequest, ServiceView } from "./service.ts";
export type * from "./spec.ts";
export type { ConnectionsView } from "./connections/connections.ts";
export type {
  ApprovalRequest,
  ApprovedHost,
  SiteConversion,
  SiteDetails,
  SiteRequest,
  SiteSummary,
  SiteView,
  WaitingHostView,
} from "./site.ts";
export type {
  ProgramPart,
  RolloutPatch,
  RolloutRequest,
  RolloutView,
  UpgradeView,
  UploadView,
  WithdrawalView,
} from "./releases/rollout.ts";
