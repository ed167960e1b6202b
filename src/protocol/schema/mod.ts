/**
 * The shapes of the API's requests and answers. This entry has only their types, so a client loads nothing by it.
 * A route imports its schemas from the file of their noun: a worker then builds only those that it serves.
 *
 * A shape that only the API has is declared here, with the words for `/openapi.json`, and its type is inferred. A shape
 * with a type in `model` takes its words from the comments there. See `shape.ts`.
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
