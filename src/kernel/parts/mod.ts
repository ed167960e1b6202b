/**
 * The reconciliation steps (`KernelPart`) that span several folders of `kernel`. A part that concerns only one feature
 * lives in that feature's folder. Start with `../host_kernel.ts`, which orders all parts.
 *
 * ```ts
 * import type { Clock } from "../../base/mod.ts";
 * import type { KernelPart } from "../round/mod.ts";
 * import { RefusalPart } from "./mod.ts";
 *
 * const example = (clock: Clock): KernelPart => new RefusalPart(clock, () => []);
 * ```
 *
 * @module
 */
export { DropPart } from "./drop_part.ts";
export { EndpointPart } from "./endpoint_part.ts";
export { FarMembersPart } from "./far_members_part.ts";
export { FarPart } from "./far_part.ts";
export { GatewayPart } from "./gateway_part.ts";
export { HostNamespacePart } from "./host_namespace_part.ts";
export { IpsecPart } from "./ipsec_part.ts";
export { NamePart, type NameService } from "./name_part.ts";
export { NetworkPart } from "./network_part.ts";
export { RefusalPart } from "./refusal_part.ts";
export { SubnetPart } from "./subnet_part.ts";
export { TrackingPart } from "./tracking_part.ts";
export { LazyDevicePart } from "./lazy_device_part.ts";
export { type ConnectionsAccess, LazyConnectionsPart } from "./lazy_connections_part.ts";
