/**
 * The network plugin for Podman, containerd and other runtimes. One program speaks two protocols: CNI 0.3.0 to
 * 1.1.0, and that of netavark's plugins. It is a client of the agent of its host.
 *
 * Contract:
 * - one interface of a container is one attachment, which the plugin finds again by its `container`;
 * - the plugin has no state, and changes nothing in the kernel. In Docker, it changes only Nomad's restart policy;
 * - results and errors go to stdout, in the form of the protocol;
 * - {@linkcode CniFiles} replaces and removes only files that it has written.
 *
 * ```ts
 * import { type PluginHost, runPlugin } from "./mod.ts";
 *
 * async function example(host: PluginHost, input: string) {
 *   const { exitCode, output } = await runPlugin({ args: [], env: { CNI_COMMAND: "STATUS" }, input }, host);
 * }
 * ```
 *
 * @module
 */
export { findNetwork } from "./container.ts";
export { CniFiles } from "./files.ts";
export { runPlugin } from "./plugin.ts";
export type * from "./ports.ts";
