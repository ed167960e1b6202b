import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import { TLSSocket } from "node:tls";
import type { SocketAddress } from "../../../base/mod.ts";
import type { Deadline } from "../deadline.ts";
import type { ConnectionTable } from "../listening/connection_table.ts";
import { closedError, REQUEST_TIMEOUT, requestTimeoutError } from "./dial_error.ts";
import type { DialRequest, DialResponse } from "./dial_types.ts";
import type { DialedConnection, VerifiedAgent } from "./verified_agent.ts";

/** How an exchange gets its connection, and how long it may take. */
export interface DialWay {
  readonly server: SocketAddress;
  readonly servername: string;
  readonly agent: VerifiedAgent;
  readonly links: ConnectionTable<DialedConnection>;
  readonly deadline: Deadline;
}

/** An answer of which only the headers have been read, and the manager that sent it. */
export interface Begun extends Pick<DialResponse, "status" | "headers" | "peer" | "connectMs"> {
  readonly message: IncomingMessage;
}

/** Sends all of a request and waits for the headers of its answer. */
export function exchangeHeaders(
  request: DialRequest,
  { server: { host, port }, servername, agent, links, deadline }: DialWay,
  onConnected: () => void = () => {},
): Promise<Begun> {
  const { method, path, body, probeAfterMs } = request;
  return new Promise((resolve, reject) => {
    const length = body === undefined ? {} : { "content-length": String(body.length) };
    const headers = { ...request.headers, ...length, host: servername };
    const sent = httpsRequest({ agent, host, port, method, path, headers });
    deadline.onEnd((error) => {
      sent.destroy(error);
      reject(error);
    });
    const onClose = (): void => reject(closedError(request.address));
    sent.on("error", reject);
    sent.once("socket", onConnected);
    if (probeAfterMs !== undefined) {
      sent.once("socket", (socket) => socket.setKeepAlive(true, probeAfterMs));
    }
    sent.once("response", (message) => {
      sent.off("close", onClose);
      const { socket, statusCode: status = 0 } = message;
      const link = socket instanceof TLSSocket ? links.get(socket) : undefined;
      if (link === undefined) return reject(closedError(request.address));
      if (status === REQUEST_TIMEOUT) {
        link.socket.destroy();
        return reject(requestTimeoutError(request.address));
      }
      const { peer, connectMs } = link;
      resolve({ message, status, headers: headersOf(message.headers), peer, connectMs });
    });
    sent.once("close", onClose);
    sent.end(body);
  });
}

/** The headers as `fetch` would give them. */
export function headersOf(incoming: IncomingHttpHeaders): Headers {
  const headers = new Headers();
  for (const [name, value] of Object.entries(incoming)) {
    for (const one of Array.isArray(value) ? value : [value ?? ""]) headers.append(name, one);
  }
  return headers;
}
