/**
 * Implements the ports that `kernel` and `host` declare for this machine. They are thin adapters over `sys`,
 * so that neither folder has to know how a namespace is opened or a process is watched.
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
