/**
 * `agent dashboard`: a page about the cluster, served on 127.0.0.1 by a process of its own. It only reads.
 *
 * ```text
 * API ─► lookout.ts ─► Sight ─► summarize.ts ─► Summary ─► app.ts ─► page/
 * ```
 *
 * Contract:
 * - The API is read only while a page asks. Lists are read whole, never with a request for each object.
 * - The browser gets a summary of bounded size, already in words. Searching happens in this process.
 * - Only the browser that first opened the link gets a summary. `app.ts` has the rules.
 *
 * `page/` runs in the browser, and has its own compiler options. `scripts/build` puts it into `assets.ts`.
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
