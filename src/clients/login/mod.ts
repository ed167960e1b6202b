/**
 * An operator's machine: it logs in to clusters, and sends requests to their leaders. It needs no root and no agent.
 *
 * - The key is made here, and is never sent.
 * - The secret of a token goes only to a manager that the token's pin vouches for.
 * - Managers are recognized by their keys, as nodes recognize them.
 * - A request is repeated until a leader answers it, and is done once.
 * - Certificate, roots and the managers' addresses are renewed when they no longer work, and once an hour.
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
