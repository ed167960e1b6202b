/**
 * The API that every host serves to its own root user on a Unix socket. It answers requests about this host, and
 * forwards all others to the leader. A locked manager serves only {@linkcode createLockedApp}. Start with
 * `host_app.ts`.
 *
 * ```ts
 * import type { HostApp } from "./mod.ts";
 *
 * const example = (app: HostApp) => app.fetch(new Request("http://agent/v1/self"));
 * ```
 *
 * @module
 */
export { createHostApp, type HostApp } from "./host_app.ts";
export { createLockedApp } from "./locked_app.ts";
export { listenForScrapes } from "./metrics_listener.ts";
