/**
 * Implements the interfaces that `kernel` and `host` declare for the local machine. They are thin adapters over `sys`,
 * so neither folder needs to know how to open a namespace or watch a process. Start with `host.ts`.
 *
 * ```ts
 * import { Watcher } from "../../lib/sys/mod.ts";
 * import { MachineHost, MachineWorkloads } from "./mod.ts";
 *
 * const watcher = new Watcher();
 * const host = new MachineHost(watcher, new MachineWorkloads(watcher));
 * ```
 *
 * @module
 */
export { HeapRest } from "./heap_rest.ts";
export { MachineHost, own } from "./host.ts";
export { hasLeftGateway } from "./left_gateway.ts";
export { LimitWatch } from "./limit_watch.ts";
export { withHost } from "./with_host.ts";
export { MachineWorkloads } from "./workloads.ts";
export { readResources, requireRoom, requireSpareDescriptors } from "./resources.ts";
export { hardwareMarks, readMachineClaims } from "./claims.ts";
export { settleStore, StoreExchange } from "./store_exchange.ts";
