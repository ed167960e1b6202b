/**
 * Logs an operator's machine in to a cluster, and sends its requests to the leader. It needs neither root nor an agent.
 * Start with `logins.ts`.
 *
 * Guarantees:
 * - The private key is generated locally and is never sent.
 * - A token's secret is sent only to a manager whose certificate matches the token's pin.
 * - Managers are identified by their keys, in the same way that nodes identify them.
 * - A request is retried until a leader answers, and takes effect only once.
 * - The certificate, the root CAs and the managers' addresses are refreshed hourly, and whenever they stop working.
 *
 * ```ts
 * import { Logins } from "./mod.ts";
 *
 * const logins = new Logins("/home/alice/.config/agent");
 * await logins.logIn("default", "192.0.2.1", "AGTOP-1-…");
 * const { status } = await logins.open("default").send({ method: "GET", path: "/v1/nodes" });
 * ```
 *
 * @module
 */
export { LoginError } from "./login_error.ts";
export { Logins } from "./logins.ts";
export type { LoginFacts, LoginSession, OperatorCall } from "./session.ts";
