import { isId, type Json, jsonDigest } from "../../base/mod.ts";
import { Header } from "../mod.ts";
import { ApiProblem } from "./problem.ts";

/** Identifies a request, so that a retry is recognized. */
export interface RequestMark {
  /** The sender that gave the request its id, and so may retry it; null: none. */
  readonly by: "client" | "forwarder" | null;
  readonly requestId: string | null;
  /** Steady time at which the forwarder drew the id. */
  readonly from: number | null;
  /** Digest of all that says what to do: method, path, query, `If-Match` and body. Empty for GET, and where no id counts. */
  readonly bodyHash: string;
}

/** Whether the sender has given the request an id. */
export function isMarked({ headers }: Request): boolean {
  return headers.has(Header.idempotencyKey) || headers.has(Header.request);
}

/**
 * Reads the id of a request.
 *
 * @param body undefined: the route does not recognize a retry by its id, so it needs no digest
 * @throws {ApiProblem} 400 when a header is malformed
 */
export function parseRequestMark(request: Request, url: URL, body: Json | undefined): RequestMark {
  const bodyHash = request.method === "GET" || body === undefined ? "" : jsonDigest({
    method: request.method,
    path: url.pathname,
    query: Object.fromEntries(url.searchParams),
    ifMatch: request.headers.get("if-match"),
    body,
  });
  const key = request.headers.get(Header.idempotencyKey);
  if (key !== null) {
    if (!/^[\x21-\x7e]{1,64}$/.test(key)) {
      throw new ApiProblem(
        "invalid-parameter",
        "Idempotency-Key must be 1 to 64 visible ASCII characters",
        { in: "header", field: "Idempotency-Key" },
      );
    }
    return { by: "client", requestId: key, from: null, bodyHash };
  }
  const drawn = request.headers.get(Header.request);
  if (drawn === null) return { by: null, requestId: null, from: null, bodyHash };
  const match = /^([a-z2-7]{26});from=(0|[1-9][0-9]{0,14})$/.exec(drawn);
  const [, requestId, from] = match ?? [];
  if (requestId === undefined || from === undefined || !isId(requestId)) {
    throw new ApiProblem(
      "invalid-parameter",
      "Agent-Request must be a 26-character ID and a time: <id>;from=<ms>",
      { in: "header", field: "Agent-Request" },
    );
  }
  return { by: "forwarder", requestId, from: Number(from), bodyHash };
}
