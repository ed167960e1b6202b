/**
 * Keeps this host's paths to hosts of other sites: runs the search of `lib/paths` on the carrier's port, and writes what
 * it finds into the carrier.
 *
 * Contract:
 * - A host that has no peer in a different site, and is no relay of a cluster with several sites, has no socket.
 * - The paths that an earlier process has left in the kernel stay until a different way answers.
 * - Entries that the kernel loses are written again.
 * - Only packets that go by TCP pass through this process, and they are ESP.
 *
 * ```ts
 * import { HostPaths, type HostPathsOptions } from "./mod.ts";
 *
 * function example(options: HostPathsOptions) {
 *   const paths = new HostPaths(options);
 *   paths.update(); // after each projection, and each round of the kernel
 *   return paths.list();
 * }
 * ```
 *
 * @module
 */
export { HostPaths, type HostPathsOptions, type PathsAgent } from "./host_paths.ts";
