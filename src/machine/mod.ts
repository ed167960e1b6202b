/**
 * Implements the ports that `overlay` and `node` declare for this machine. They are thin adapters over `sys`,
 * so that neither folder has to know how a namespace is opened or a file is made durable.
 *
 * ```ts
 * import { Watcher } from "../sys/mod.ts";
 * import { MachineHost, MachineWorkloads, StateFiles } from "./mod.ts";
 *
 * const watcher = new Watcher();
 * const workloads = new MachineWorkloads(watcher);
 * const host = new MachineHost(watcher, workloads);
 * const files = new StateFiles("/var/lib/agent");
 * ```
 *
 * @module
 */
export { MachineHost } from "./host.ts";
export { MachineNameService } from "./name_service.ts";
export { hostResolver } from "./host_resolver.ts";
export { StateFiles } from "./files.ts";
export { RunDirectory } from "./run_files.ts";
export { MachineWorkloads } from "./workloads.ts";
export { DockerResolvers } from "./docker_resolvers.ts";
