/**
 * The API that managers serve on the control port. It needs a {@linkcode Control}. The caller's identity comes from the
 * connection, and is passed in beside the request.
 *
 * Secrets of networks are in no answer except a backup, where they are sealed. The same holds for secrets of
 * tokens, except that the answer to the creation of a token has its secret.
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
