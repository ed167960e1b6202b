/**
 * Manages each network's namespace and its workloads' interfaces. Start with `plan.ts`, which compares them with the
 * desired state. `apply.ts` makes the changes.
 *
 * Guarantees:
 * - Planning is pure, and returns an empty plan when nothing differs.
 * - Only objects with our alias are changed or removed.
 *
 * ```ts
 * import type { Sandboxes } from "./mod.ts";
 *
 * const isOpen = (sandboxes: Sandboxes): boolean => sandboxes.get("agent-shop") !== null;
 * ```
 *
 * @module
 */
export {
  endpointRoutes,
  formatRouteChanges,
  isEndpointRoute,
  isMulticastRoute,
  multicastRoutes,
  planRouteChanges,
  routeRequests,
} from "./endpoint_routes.ts";
export { type EndpointKind, type EndpointReport, Endpoints } from "./endpoints.ts";
export { LiveSandbox } from "./live_sandbox.ts";
export { linkNamed, type Sandbox } from "./model.ts";
export { formatOperation, formatTarget } from "./operation.ts";
export { deviceOf, planSandbox, type SandboxPlan } from "./plan.ts";
export { describeHolder, findPortHolders } from "./port_holder.ts";
export { previewSandbox } from "./preview.ts";
export { SandboxApplier, type SandboxFailures } from "./sandbox_applier.ts";
export { SandboxTablePart } from "./sandbox_table_part.ts";
export { Sandboxes } from "./sandboxes.ts";
export { type NetworkTraffic, readTraffic } from "./traffic.ts";
export { inTarget } from "./workload.ts";
