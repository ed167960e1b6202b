/**
 * The network plugin for Podman, containerd and other runtimes. It implements both CNI (0.3.0 to 1.1.0) and netavark's
 * plugin protocol, as a client of the local agent. Start with `plugin.ts`.
 *
 * Guarantees:
 * - Each container interface is one attachment, which the plugin looks up by its `container` field.
 * - The plugin keeps no state and changes nothing in the kernel. In Docker, it changes only Nomad's restart policy.
 * - Results and errors go to stdout, in the protocol's format.
 * - {@linkcode CniFiles} replaces and removes only files that it wrote.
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
