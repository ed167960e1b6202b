import type { IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import { TLSSocket } from "node:tls";
import type { Clock } from "../../../base/mod.ts";
import type { PeerIdentity } from "../../ca/mod.ts";
import { asksFor, ByteStream } from "../listening/upgrade.ts";
import { clockFault, httpDate, OUTDATED_HEADER } from "../outdated.ts";
import { closedError, REQUEST_TIMEOUT, requestTimeoutError, TlsDialError } from "./dial_error.ts";
import { type DialWay, headersOf } from "./dial_exchange.ts";
import type { DialRequest } from "./dial_types.ts";

/** Options of `Dialer.openUpgrade`. */
export interface UpgradeRequest
  extends Pick<DialRequest, "address" | "route" | "path" | "headers" | "signal" | "timeoutMs"> {
  /** The protocol's name in the `Upgrade` header. */
  readonly protocol: string;
  /** Whether to accept a manager whose certificate is outside its validity period, if the clocks agree. */
  readonly acceptsOutdated?: (peer: PeerIdentity) => boolean;
}

/** The connection that {@linkcode exchangeUpgrade} uses. */
interface UpgradeWay extends DialWay {
  readonly clock: Clock;
  /** Whether the manager's certificate is outside its validity period, and accepted if the clocks agree. */
  readonly isOutdated: boolean;
}

/** Asks the manager to switch from HTTP to the protocol, and waits until it has agreed. */
export function exchangeUpgrade(request: UpgradeRequest, way: UpgradeWay): Promise<ByteStream> {
  const { address, path, protocol } = request;
  const { server: { host, port }, servername, agent, links, deadline, clock } = way;
  const given = {
    ...request.headers,
    date: httpDate(clock.nowMs()),
    ...(way.isOutdated && { [OUTDATED_HEADER]: "yes" }),
  };
  return new Promise((resolve, reject) => {
    const headers = { ...given, host: servername, connection: "Upgrade", upgrade: protocol };
    const sent = httpsRequest({ agent, host, port, method: "GET", path, headers });
    deadline.onEnd((error) => {
      sent.destroy(error);
      reject(error);
    });
    sent.on("error", reject);
    sent.once("response", (message) => {
      const { statusCode = 0, headers: { date } } = message;
      message.destroy();
      if (statusCode === REQUEST_TIMEOUT) return reject(requestTimeoutError(address));
      const fault = statusCode === 403 ? clockFault(date, clock.nowMs()) : null;
      reject(
        fault === null ? refusedError(address, protocol, statusCode) : clockError(address, fault),
      );
    });
    sent.once("upgrade", (message: IncomingMessage, socket: unknown, head: Uint8Array) => {
      const link = socket instanceof TLSSocket ? links.get(socket) : undefined;
      if (link === undefined) return reject(closedError(address));
      if (!asksFor(message, protocol)) {
        link.socket.destroy();
        return reject(refusedError(address, protocol, message.statusCode ?? 0));
      }
      resolve(
        new ByteStream(link.socket, head, {
          peer: link.peer,
          headers: headersOf(message.headers),
          address,
        }),
      );
    });
    sent.once("close", () => reject(closedError(address)));
    sent.end();
  });
}

function clockError(address: string, fault: string): TlsDialError {
  return new TlsDialError(
    "clock",
    address,
    `Cannot talk to the manager at ${address}: ${fault}. Correct whichever clock is wrong`,
  );
}

function refusedError(address: string, protocol: string, status: number): TlsDialError {
  const why = status === 403
    ? "it does not regard this host as a manager: was it removed, or demoted?"
    : "it runs a different version of the agent, or is stopping";
  return new TlsDialError(
    "protocol",
    address,
    `Cannot speak ${protocol} with ${address}: it answered ${status}, so ${why}`,
  );
}
