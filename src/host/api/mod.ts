/**
 * The API that every host serves on its unix socket, to its own root. It answers what concerns this host, and forwards
 * all other requests to the leader. A locked manager serves only {@linkcode createLockedApp}.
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
