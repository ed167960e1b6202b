import type { Bytes, Clock, Id } from "../../../base/mod.ts";
import type { PeerIdentity, Trust } from "../../ca/mod.ts";
import type { TlsIdentity } from "../peer.ts";
import type { LookUp } from "./look_up.ts";

/** All addresses at which one manager may answer. */
export interface DialRoute {
  /** The manager; null: any manager of the cluster will do. */
  readonly id: Id | null;
  /** IP addresses or names, with a port. */
  readonly addresses: readonly string[];
  /** Whether this is a different known manager. An unknown one is dialled if the wanted one is not found. */
  readonly isOther?: (id: Id) => boolean;
}

/** Keeps, beyond this process, the IP address and port at which a name has led to a manager. Neither function throws. */
export interface AddressMemory {
  /** Undefined: none is known. */
  recall(manager: string): string | undefined;
  /** Replaces the earlier one. */
  keep(manager: string, address: string): void;
}

/** Options of {@linkcode Dialer}. */
export interface DialerOptions {
  /** `null`: show no certificate (when joining). */
  readonly identity: TlsIdentity | null;
  /** The cluster whose certificates it trusts. */
  readonly trust: Trust;
  /** For dates, timeouts and idle times. */
  readonly clock: Clock;
  /**
   * Decides about each server that has a manager's certificate, before it gets a byte of a request. Resolves
   * with the reason to refuse it, or null; never rejects. By default the certificate is enough.
   */
  readonly screen?: (peer: PeerIdentity, address: string) => Promise<string | null>;
  /**
   * Lets it reach managers after root rotations that it has missed. It then also trusts the cross-signed successors
   * of its roots, until the next {@linkcode Dialer.setTrust}. It calls this function with all that it trusts.
   */
  readonly onLaterRoots?: (trust: Trust) => void;
  /** The route of the manager that is known under this address; null: only this address is dialled. */
  readonly routeOf?: (address: string) => DialRoute | null;
  /** Its address is tried beside the others: the name server may be down. */
  readonly memory?: AddressMemory;
  /** Further time for each search and handshake, because the line is slow; 0 by default. */
  readonly slackMs?: (() => number) | undefined;
  /** Resolves names; by default the C library does. */
  readonly lookUp?: LookUp;
}

/** One request to a manager. */
export interface DialRequest {
  /** `192.0.2.1:7443`, `[2001:db8::1]:7443` or `manager.example.com:7443`. The certificate proves the identity. */
  readonly address: string;
  /** Replaces what {@linkcode DialerOptions.routeOf} says of the address. */
  readonly route?: DialRoute | null;
  /** `GET`, `POST`, … */
  readonly method: string;
  /** With its query, from the first `/`. */
  readonly path: string;
  /** Without `host` and `content-length`, which are added. */
  readonly headers?: Readonly<Record<string, string>>;
  /** Sent whole. */
  readonly body?: Uint8Array;
  /** Aborts the request or the stream. */
  readonly signal?: AbortSignal;
  /**
   * How long to wait: for {@linkcode Dialer.request} until the answer is complete, for
   * {@linkcode Dialer.openStream} until its headers are there. 10 s by default. A search among several addresses
   * comes before that, and may take as long.
   */
  readonly timeoutMs?: number;
  /** Whether to make a connection, with a full handshake, for this request alone. */
  readonly freshConnection?: boolean;
  /** Turns on TCP keepalives after this idle time, for a request that the server holds. */
  readonly probeAfterMs?: number;
  /**
   * Maximum size of the answer, 4 MiB by default. A longer one is cut off. For a stream: maximum size of
   * unread data.
   */
  readonly maxResponseBytes?: number;
}

/** A complete answer. */
export interface DialResponse {
  /** The HTTP status, whatever it is. */
  readonly status: number;
  /** Its headers. */
  readonly headers: Headers;
  /** The whole body. */
  readonly body: Bytes;
  /** The manager that answered. */
  readonly peer: PeerIdentity;
  /** How long the TCP handshake of its connection took. The manager's kernel answers that, however busy the manager is. */
  readonly connectMs?: number;
  /**
   * The body as text.
   *
   * @throws {TypeError} when the body is not UTF-8
   */
  text(): string;
  /**
   * The body parsed as JSON, not validated.
   *
   * @throws {TypeError | SyntaxError} when the body is not UTF-8, or not JSON
   */
  json(): unknown;
}

/** An answer whose body is still arriving. */
export interface DialStream {
  /** The HTTP status, whatever it is. */
  readonly status: number;
  /** Its headers. */
  readonly headers: Headers;
  /** The manager that answers. */
  readonly peer: PeerIdentity;
  /**
   * The body in pieces as they arrive; it can be read once. It ends when the server ends it or after
   * {@linkcode DialStream.close}, and throws {@linkcode TlsDialError} when the connection breaks.
   */
  readonly chunks: AsyncIterable<Bytes>;
  /** Sets how long the connection may be silent before the kernel probes it; at first 3 s. */
  probeAfter(silenceMs: number): void;
  /** Ends the connection. */
  close(): void;
}
