import { encodeUtf8 } from "../../base/mod.ts";

/** An answer with one line of JSON. It names its length, so that the listener can send it in one piece. */
export function jsonResponse(value: unknown, status: number, headers: Headers): Response {
  const body = encodeUtf8(`${JSON.stringify(value)}\n`);
  headers.set("content-length", `${body.length}`);
  return new Response(body, { status, headers });
}
