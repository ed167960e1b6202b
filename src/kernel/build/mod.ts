/**
 * Joins a projection with this host's attachments into what its kernel should have. Pure.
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
