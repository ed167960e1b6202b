import type { Clock } from "../../base/mod.ts";
import type { Trust } from "../../lib/ca/mod.ts";
import { Dialer, type DialRequest, type DialResponse, TlsDialError } from "../../lib/tls/mod.ts";
import { followRedirects, JoinError, ManagerRoutes } from "../../protocol/trust/mod.ts";

/** How long a manager may take to answer. A repeated join may have a stopped agent to start afterwards. */
const TIMEOUT_MS = 5_000;

/**
 * Sends a request to the leader without a certificate, because managers refuse that of a former member.
 *
 * @param request its `address` is that of any manager
 * @throws {JoinError} `no-answer` or `not-verified`
 */
export async function askLeaderAnonymously(
  request: DialRequest,
  { trust, clock }: { readonly trust: Trust; readonly clock: Clock },
): Promise<DialResponse> {
  const routes = new ManagerRoutes(() => []);
  const dialer = new Dialer({
    identity: null,
    trust,
    clock,
    onLaterRoots: () => {},
    routeOf: (address) => routes.routeOf(address),
  });
  try {
    return await followRedirects(request.address, {
      ask: (address) => dialer.request({ ...request, address, timeoutMs: TIMEOUT_MS }),
      redirectIn: (answer) => routes.redirectIn(answer),
    });
  } catch (cause) {
    if (!(cause instanceof TlsDialError)) throw cause;
    const isDistrusted = cause.code === "clock" || cause.code === "peer-rejected";
    throw new JoinError(isDistrusted ? "not-verified" : "no-answer", cause.message, { cause });
  } finally {
    dialer.closeAll();
  }
}
