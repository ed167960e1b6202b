/**
 * Combines the node's projection (its share of the cluster's state) with its local attachments into the kernel's
 * desired state. The code is pure. Start with `build_desired.ts`.
 *
 * ```ts
 * import type { Projection } from "../../model/mod.ts";
 * import { buildDesired } from "./mod.ts";
 *
 * const example = (projection: Projection) => buildDesired(projection, []).networks;
 * ```
 *
 * @module
 */
export { buildDesired } from "./build_desired.ts";
export { deviceEndpointsOf } from "./build_devices.ts";
