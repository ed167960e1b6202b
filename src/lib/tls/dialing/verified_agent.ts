import { Agent } from "node:https";
import type { Duplex } from "node:stream";
import type { ClientRequest } from "node:http";
import {
  connect,
  type ConnectionOptions,
  createSecureContext,
  type SecureContext,
  TLSSocket,
} from "node:tls";
import {
  type Bytes,
  type Cancel,
  type Clock,
  scheduleTimeout,
  type SocketAddress,
  socketAddress,
} from "../../../base/mod.ts";
import {
  certificateToPem,
  managerServerName,
  type PeerIdentity,
  PeerRejectedError,
  type PeerVerifier,
  type Trust,
} from "../../ca/mod.ts";
import { type DialStage, silenceError } from "../deadline.ts";
import type { ConnectionTable, OpenConnection } from "../listening/connection_table.ts";
import { presentedCertificate } from "../listening/guest.ts";
import { OUTDATED_FOR_MS, outdatedPeerOf } from "../outdated.ts";
import type { TlsIdentity } from "../peer.ts";
import {
  closedError,
  inHandshake,
  notManagerError,
  rejectionError,
  TlsDialError,
} from "./dial_error.ts";
import type { DialerOptions } from "./dial_types.ts";
import { wayTo } from "./proxy.ts";

/** A connection to a manager. */
export interface DialedConnection extends OpenConnection {
  readonly certificate: Bytes;
  readonly peer: PeerIdentity;
  readonly server: SocketAddress;
  readonly agent: VerifiedAgent;
  /** How long the TCP handshake took. */
  readonly connectMs: number;
  /** When it became idle, as monotonic time; `null` while it is in use. */
  idleSinceMs: number | null;
}

/** A connection that is still being made. */
export interface Connecting {
  readonly agent: VerifiedAgent;
  readonly address: string;
  stage: DialStage;
}

/** Options of {@linkcode VerifiedAgent}. */
export interface VerifiedAgentOptions {
  readonly identity: TlsIdentity | null;
  readonly trust: () => Trust;
  /** Verifies against {@linkcode VerifiedAgentOptions.trust}. */
  readonly verifier: PeerVerifier;
  readonly screen: DialerOptions["screen"];
  readonly slackMs: DialerOptions["slackMs"];
  readonly clock: Clock;
  readonly links: ConnectionTable<DialedConnection>;
  readonly connecting: Map<TLSSocket, Connecting>;
  /** A manager to accept although its certificate is outside its validity period; null if there is none. */
  readonly outdated: PeerIdentity | null;
  /** Whether connections are kept for the next request. */
  readonly pooling: "keep" | "once";
  /** The host at this address has accepted a TCP connection. */
  readonly onAccepted: (address: string) => void;
  /** A kept connection to this address has become free. */
  readonly onIdle: (address: string) => void;
}

interface Target {
  readonly host?: unknown;
  readonly port?: unknown;
}

type SocketCallback = (error: Error | null, socket: Duplex) => void;

const CONNECT_TIMEOUT_MS = 10_000;
/**
 * How long a stream may be silent before the kernel probes it. A host only reads its stream, so nothing else would
 * show that a router has forgotten it.
 */
const PROBE_AFTER_MS = 3_000;
/** Maximum number of connections to one listener. It accepts twice as many of a member, streams included. */
export const MAX_POOLED_PER_ADDRESS = 32;

/**
 * Gives `node:https` a connection only after its server is verified as a manager, so that no byte of a
 * request can leave earlier. Both the runtime and `ca` have to accept the certificate: the runtime alone
 * would accept one whose issuer only has the right name.
 */
export class VerifiedAgent extends Agent {
  readonly #options: VerifiedAgentOptions;
  #isRetired = false;

  constructor(options: VerifiedAgentOptions) {
    const isPooled = options.pooling === "keep";
    super({ keepAlive: isPooled, maxSockets: isPooled ? MAX_POOLED_PER_ADDRESS : Infinity });
    this.#options = options;
    // Not a method: the declared types lack the documented form, which passes its socket to the callback
    // later and returns nothing.
    Object.assign(this, {
      createConnection: (target: Target, callback: SocketCallback) =>
        this.#connect(socketAddress(String(target.host), Number(target.port)), callback),
    });
  }

  /** Called by the base class after a request. Returns whether to keep the connection. */
  override keepSocketAlive(socket: Duplex): boolean {
    const link = socket instanceof TLSSocket ? this.#options.links.get(socket) : undefined;
    if (link === undefined || this.#isRetired) return false;
    link.idleSinceMs = this.#options.clock.monotonicMs();
    this.#options.onIdle(link.server.address);
    return true;
  }

  /**
   * Hides from the runtime that a connection was used before. Otherwise, when it breaks or the request is
   * aborted, the runtime would send the request a second time, although the server may have seen it
   * (denoland/deno#36786). Only the caller decides whether to repeat a request.
   */
  override reuseSocket(socket: Duplex, request: ClientRequest): void {
    super.reuseSocket(socket, request);
    request.reusedSocket = false;
    const link = socket instanceof TLSSocket ? this.#options.links.get(socket) : undefined;
    if (link !== undefined) link.idleSinceMs = null;
  }

  /** Ends unused connections at once, and the others after their request. */
  retire(): void {
    this.#isRetired = true;
    for (const sockets of Object.values(this.freeSockets)) {
      for (const socket of sockets ?? []) socket.destroy();
    }
  }

  /** Ends connections that this agent is still making. */
  closeConnecting(): void {
    for (const [socket, { agent }] of this.#options.connecting) {
      if (agent === this) socket.destroy();
    }
  }

  #connect(server: SocketAddress, callback: SocketCallback): void {
    const { clock, links, connecting } = this.#options;
    const { address } = server;
    const socket = connect(this.#connectionOptions(server));
    const beganMs = clock.monotonicMs();
    let connectMs = Infinity;
    const attempt: Connecting = { agent: this, address, stage: "connecting" };
    connecting.set(socket, attempt);
    let cancel: Cancel = () => {};
    const settle = (error: Error | null) => {
      if (!connecting.delete(socket)) return;
      cancel();
      if (error !== null) socket.destroy();
      callback(error, socket);
    };
    const timeoutMs = CONNECT_TIMEOUT_MS + (this.#options.slackMs?.() ?? 0);
    const onTimeout = () => settle(silenceError(address, timeoutMs, attempt.stage));
    cancel = scheduleTimeout(clock, timeoutMs, onTimeout);
    const fail = (error: Error) =>
      settle(attempt.stage === "handshake" ? inHandshake(address, error) : error);
    // Never removed: without it, an error on an idle connection would be unhandled.
    socket.on("error", fail);
    socket.once("connect", () => {
      attempt.stage = "handshake";
      connectMs = clock.monotonicMs() - beganMs;
      this.#options.onAccepted(address);
    });
    socket.once("close", () => fail(closedError(address)));
    socket.once("secureConnect", async () => {
      attempt.stage = "established";
      const certificate = presentedCertificate(socket) ?? new Uint8Array();
      const peer = this.#verify(address, certificate);
      if (peer instanceof Error) return settle(peer);
      const refusal = await this.#options.screen?.(peer, address) ?? null;
      if (refusal !== null) {
        return settle(
          new TlsDialError("peer-rejected", address, `Cannot trust ${address}: ${refusal}`),
        );
      }
      // The runtime would let a request wait on a socket that is gone.
      if (socket.destroyed) return settle(closedError(address));
      // The roots may have changed meanwhile.
      const again = this.#verify(address, certificate);
      if (again instanceof Error) return settle(again);
      if (this.#options.pooling === "once") socket.setKeepAlive(true, PROBE_AFTER_MS);
      const { notAfterMs } = peer;
      const link = { socket, server, agent: this, certificate, peer, notAfterMs, connectMs };
      links.add({ ...link, idleSinceMs: null });
      settle(null);
    });
  }

  #connectionOptions(server: SocketAddress): ConnectionOptions {
    const { identity, outdated } = this.#options;
    const trust = this.#options.trust();
    return {
      ...wayTo(server),
      servername: managerServerName(trust.clusterId),
      secureContext: contextOf(trust, identity),
      // The runtime cannot ignore the dates alone.
      rejectUnauthorized: outdated === null,
      checkServerIdentity: (_name, certificate) => {
        const peer = this.#verify(server.address, new Uint8Array(certificate.raw));
        return peer instanceof Error ? peer : undefined;
      },
    };
  }

  #verify(address: string, certificate: Bytes): PeerIdentity | TlsDialError {
    const { verifier, clock, outdated } = this.#options;
    const nowMs = clock.nowMs();
    const verdict = verifyManager(address, certificate, verifier, nowMs);
    if (outdated === null || outdatedPeerOf(verdict)?.fingerprint !== outdated.fingerprint) {
      return verdict;
    }
    return { ...outdated, notAfterMs: nowMs + OUTDATED_FOR_MS };
  }
}

/** The last context of each set of roots. To make one takes a third of the time of a handshake. */
const contexts = new WeakMap<Trust, { identity: TlsIdentity | null; context: SecureContext }>();

function contextOf(trust: Trust, identity: TlsIdentity | null): SecureContext {
  const known = contexts.get(trust);
  if (known?.identity === identity) return known.context;
  const context = createSecureContext({
    minVersion: "TLSv1.3",
    ca: trust.roots.map((root) => certificateToPem(root)),
    ...(identity !== null && { key: identity.privateKeyPem, cert: identity.certificatePem }),
  });
  contexts.set(trust, { identity, context });
  return context;
}

/** The server's identity, or why it must not be asked. */
export function verifyManager(
  address: string,
  certificate: Bytes,
  verifier: PeerVerifier,
  nowMs: number,
): PeerIdentity | TlsDialError {
  try {
    const peer = verifier.verify(certificate, nowMs);
    return peer.role === "manager" ? peer : notManagerError(address, peer.role);
  } catch (error) {
    if (error instanceof PeerRejectedError) return rejectionError(address, error);
    throw error;
  }
}
