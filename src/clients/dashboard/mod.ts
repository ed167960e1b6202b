/**
 * `agent dashboard`: a read-only web page about the cluster, served on 127.0.0.1 by a separate process. Start with
 * `lookout.ts`, which polls the API:
 *
 * ```text
 * API ─► lookout.ts ─► Sight ─► summarize.ts ─► Summary ─► app.ts ─► page/
 * ```
 *
 * Guarantees:
 * - The API is read only while a page is open. Objects are fetched as lists, never with one request each.
 * - The browser receives a summary of bounded size, with its text already formatted. Searches run in this process.
 * - Only the browser that first opened the link gets a summary. `app.ts` enforces this.
 *
 * `page/` runs in the browser and has its own compiler options. `scripts/build` embeds it in `assets.ts`.
 *
 * ```ts
 * import { type DashboardSource, serveDashboard } from "./mod.ts";
 *
 * async function example(source: DashboardSource): Promise<void> {
 *   const { link, ended } = await serveDashboard(source, 7480);
 *   console.log(link);
 *   await ended;
 * }
 * ```
 *
 * @module
 */
export type { DashboardSource } from "./lookout.ts";
export { type RunningDashboard, serveDashboard } from "./serve.ts";
