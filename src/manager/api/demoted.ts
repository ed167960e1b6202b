import { formatPrincipal } from "../../base/mod.ts";
import {
  ApiProblem,
  bodyLimitBytesAt,
  isMarked,
  isPortError,
  parseRequestMark,
  problemResponse,
  readJson,
} from "../../protocol/http/mod.ts";
import type { ClusterContext } from "./cluster_context.ts";

/** Paths whose answers have no secret that is newer than the request. */
const REPEATABLE = /^\/v1\/(cluster$|(networks|endpoints|nodes|tokens)(\/|$))/;

/**
 * Serves a request. If a worker repeats a write that it has made as a manager, it gets the first answer and not
 * 403: that would tell its client that nothing was done.
 */
export async function serveDespiteDemotion(
  request: Request,
  context: ClusterContext,
  serve: (request: Request, context: ClusterContext) => Promise<Response>,
): Promise<Response> {
  const { principal, control } = context;
  const mayBeRepeat = principal.kind === "node" && principal.role === "worker" && isMarked(request);
  if (!mayBeRepeat) return await serve(request, context);
  const response = await serve(request.clone(), context);
  if (response.status !== 403) return response;
  const manager = { ...principal, role: "manager" } as const;
  const url = new URL(request.url);
  try {
    // The hash of a request without a body is made with null.
    const body = await readJson(request.clone(), bodyLimitBytesAt(url.pathname)).catch(() => null);
    const { requestId, bodyHash } = parseRequestMark(request, url, body);
    const name = { principal: formatPrincipal(manager), requestId: requestId ?? "", bodyHash };
    const record = (await control.leader().read()).state.answered(name);
    if (record?.principal !== name.principal || record.bodyHash !== bodyHash) return response;
    if (REPEATABLE.test(url.pathname)) {
      return await serve(request, { ...context, principal: manager, answered: record.outcome });
    }
    const detail =
      "This host handled the request before it was demoted. Check the result on a manager";
    return problemResponse(new ApiProblem("request-expired", detail));
  } catch (error) {
    if (!isPortError(error)) throw error;
    return problemResponse(error);
  }
}
