/**
 * Prepares the network namespaces that `agent exec` and `agent netns add` create for workloads. Those commands are short-lived, so
 * this folder imports no Node.js module.
 *
 * ```ts
 * import { namedWorkload } from "./mod.ts";
 *
 * const example = () => namedWorkload("web").create(); // /run/netns/web, and /etc/netns/web
 * ```
 *
 * @module
 */
export { namedWorkload, prepareWorkload } from "./workload_namespace.ts";
