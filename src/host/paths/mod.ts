/**
 * Maintains this host's paths to hosts in other sites. It runs the path discovery of `lib/paths` on the outer tunnel's
 * UDP port, and writes the results into that tunnel (`carrier` in the code). Start with `host_paths.ts`.
 *
 * Guarantees:
 * - A host opens no socket unless it has a peer in another site, or is a relay in a cluster with several sites.
 * - Paths that a previous process left in the kernel remain until another path responds.
 * - Entries that disappear from the kernel are restored.
 * - Packets pass through this process only on the TCP fallback, and they are already encrypted.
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
