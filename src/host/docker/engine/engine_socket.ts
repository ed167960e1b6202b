/**
 * One request to dockerd. A container's start and end take more than a dozen, and `node:http` needs seven times the CPU time for each.
 *
 * It speaks HTTP/1.0, so the body of a response is never chunked and ends with the connection (RFC 9112, sections 6.1 and 9.3).
 */
import { type Bytes, concatBytes, encodeUtf8 } from "../../../base/mod.ts";

const READ_BYTES = 16 * 1024;

/** A request to the Engine API. */
export interface EngineRequest {
  readonly method: "HEAD" | "GET" | "POST" | "DELETE";
  /** With its query, escaped. */
  readonly path: string;
  /** Sent as JSON. */
  readonly body?: object | undefined;
  /** Closes the connection, and rejects the request with its reason. */
  readonly signal: AbortSignal;
}

/** A complete response. */
export interface EngineResponse {
  readonly status: number;
  readonly body: string;
  /** @param name in lower case */
  header(name: string): string | undefined;
}

/** Sends a request on a new connection to this Unix socket. */
export async function sendRequest(socket: string, request: EngineRequest): Promise<EngineResponse> {
  const { method, signal } = request;
  let unsent = encodeRequest(request);
  using connection = await Deno.connect({ transport: "unix", path: socket });
  const close = (): void => connection.close();
  signal.throwIfAborted();
  signal.addEventListener("abort", close);
  try {
    while (unsent.length > 0) unsent = unsent.subarray(await connection.write(unsent));
    return decodeResponse(await readToEnd(connection), method);
  } catch (error) {
    throw signal.aborted ? signal.reason : error;
  } finally {
    signal.removeEventListener("abort", close);
  }
}

function encodeRequest({ method, path, body }: EngineRequest): Bytes {
  if (/[^!-~]/.test(path)) throw new TypeError(`The path ${JSON.stringify(path)} is not escaped`);
  const content = encodeUtf8(body === undefined ? "" : JSON.stringify(body));
  const head = `${method} ${path} HTTP/1.0\r\nHost: localhost\r\n` +
    `Content-Type: application/json\r\nContent-Length: ${content.length}\r\n\r\n`;
  return concatBytes(encodeUtf8(head), content);
}

async function readToEnd(connection: Deno.Conn): Promise<Bytes> {
  const buffer = new Uint8Array(READ_BYTES);
  const parts: Bytes[] = [];
  for (;;) {
    const count = await connection.read(buffer);
    if (count === null) return concatBytes(...parts);
    parts.push(buffer.slice(0, count));
  }
}

function decodeResponse(bytes: Bytes, method: EngineRequest["method"]): EngineResponse {
  const text = new TextDecoder().decode(bytes);
  const [head = "", status] = /^HTTP\/1\.[01] (\d{3}).*?\r\n\r\n/s.exec(text) ?? [];
  const header = (name: string): string | undefined =>
    head.split("\r\n").find((line) => line.toLowerCase().startsWith(`${name}:`))
      ?.slice(name.length + 1).trim();
  // Without a length, a truncated body fails as JSON. An empty one would read as "does not exist".
  const minimumBytes = Number(header("content-length") ?? (method === "GET" ? 1 : 0));
  if (status === undefined || (method !== "HEAD" && bytes.length - head.length < minimumBytes)) {
    throw new Error("dockerd closed the connection before its response was complete");
  }
  return { status: Number(status), body: text.slice(head.length), header };
}
