/**
 * The API that managers serve on the control port, implemented on top of a {@linkcode Control}. The caller's identity
 * comes from the connection, and is passed in with each request. Start with `cluster_app.ts`, and then `routes/`.
 *
 * No response contains a network's secret or a token's secret, with two exceptions: a backup contains them in encrypted
 * form, and the response that creates a token contains its secret.
 *
 * ```ts
 * import type { Logger, Principal } from "../../base/mod.ts";
 * import { type Control, createClusterApp } from "./mod.ts";
 *
 * function serve(control: Control, logger: Logger, principal: Principal): Promise<Response> {
 *   const app = createClusterApp(control, { logger, agentVersion: "0.1.0" });
 *   const request = new Request("https://manager/v1/networks", {
 *     method: "POST",
 *     headers: { "content-type": "application/json", "idempotency-key": "shop-1" },
 *     body: JSON.stringify({ name: "shop" }),
 *   });
 *   return app.fetch(request, { principal, address: "192.0.2.7:50000" });
 * }
 * ```
 *
 * @module
 */
export { type ClusterApp, clusterAppRoutes, createClusterApp, type Peer } from "./cluster_app.ts";
export type * from "./control.ts";
