import { Buffer } from "node:buffer";
import { request as httpsRequest } from "node:https";
import { TLSSocket } from "node:tls";
import {
  type Bytes,
  type Clock,
  decodeBase64url,
  decodeUtf8,
  parseNamedAddress,
} from "../../../base/mod.ts";
import type { ReplacedRoot } from "../../../model/mod.ts";
import type { ShownRoots } from "../../ca/mod.ts";
import { Deadline, type DialStage } from "../deadline.ts";
import { presentedCertificate } from "../listening/guest.ts";
import {
  closedError,
  connectionError,
  inHandshake,
  protocolError,
  type TlsDialError,
  tooLargeError,
} from "./dial_error.ts";
import { blameProxy, wayTo } from "./proxy.ts";

/** Options of {@linkcode fetchRootUnverified}. */
export interface RootFetchOptions {
  /** `192.0.2.1:7443` or `[2001:db8::1]:7443`. */
  readonly address: string;
  /** How long to wait until the answer is complete. */
  readonly timeoutMs: number;
  /** For the timeout. */
  readonly clock: Clock;
  /** Aborts the exchange. */
  readonly signal?: AbortSignal;
}

/** The answer of an unverified server. */
export interface UnverifiedRoot {
  /** The HTTP status. */
  readonly status: number;
  /** The body of its answer, at most 192 KiB. */
  readonly body: Bytes;
  /** DER of the certificate that the server showed. */
  readonly serverCertificate: Bytes;
}

/** Maximum size of the answer. It has room for 32 replaced roots of 1 KiB, each with its cross-certificate. */
const MAX_BODY_BYTES = 192 * 1024;

/**
 * Asks a server for its root certificate, without trusting it: the request is `GET /v1/ca` and holds no
 * secret. Trust the answer only after its hash has been compared with the pin of a token.
 *
 * @throws {TlsDialError} when there is no complete answer; the signal's reason when it aborts
 */
export function fetchRootUnverified(options: RootFetchOptions): Promise<UnverifiedRoot> {
  const { address } = options;
  const server = parseNamedAddress(address);
  let stage: DialStage = "connecting";
  const deadline = new Deadline({ ...options, stage: () => stage });
  const explain = (error: TlsDialError) =>
    stage === "handshake" ? inHandshake(address, error) : error;
  return new Promise<UnverifiedRoot>((resolve, reject) => {
    const sent = httpsRequest({
      ...wayTo(server),
      method: "GET",
      path: "/v1/ca",
      agent: false,
      minVersion: "TLSv1.3",
      rejectUnauthorized: false,
      // No name is known yet; an IP address is not sent as one (RFC 6066 section 3).
      servername: "",
    });
    sent.once("socket", (socket) => {
      if (socket.connecting) socket.once("connect", () => stage = "handshake");
      socket.once("secureConnect", () => stage = "established");
    });
    deadline.onEnd((error) => {
      sent.destroy(error);
      reject(error);
    });
    sent.on("error", (cause) => {
      reject(blameProxy(explain(connectionError(address, cause) ?? protocolError(address, cause))));
    });
    sent.once("response", (message) => {
      const parts: Uint8Array[] = [];
      let length = 0;
      const { socket } = message;
      const certificate = socket instanceof TLSSocket ? presentedCertificate(socket) : null;
      message.on("data", (part: Uint8Array) => {
        parts.push(part);
        length += part.length;
        if (length <= MAX_BODY_BYTES) return;
        reject(tooLargeError(address, MAX_BODY_BYTES));
        sent.destroy();
      });
      message.on("error", (cause) => reject(closedError(address, cause)));
      message.once("end", () => {
        if (certificate === null) return reject(closedError(address));
        const body = new Uint8Array(Buffer.concat(parts));
        resolve({ status: message.statusCode ?? 0, body, serverCertificate: certificate });
      });
    });
    sent.once("close", () => reject(explain(closedError(address))));
    sent.end();
  }).finally(() => deadline.cancel());
}

/** Decodes the answer to `GET /v1/ca`; null when it is something else. */
export function decodeShownRoots(body: Bytes): ShownRoots | null {
  try {
    const { roots, replaced = [] } = JSON.parse(decodeUtf8(body)) as {
      readonly roots: readonly string[];
      readonly replaced?: readonly ReplacedRoot[];
    };
    return {
      roots: roots.map((root) => decodeBase64url(String(root))),
      replaced: replaced.map(({ root, crossCertificate }) => ({
        root: decodeBase64url(String(root)),
        crossCertificate: decodeBase64url(String(crossCertificate)),
      })),
    };
  } catch {
    return null;
  }
}
