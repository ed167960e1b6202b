import type { TLSSocket } from "node:tls";
import { type Bytes, type Clock, decodeUtf8, parseSocketAddress } from "../base/mod.ts";
import {
  digestOfRoots,
  managerServerName,
  type PeerIdentity,
  PeerVerifier,
  type Trust,
} from "../ca/mod.ts";
import { ByteQueue } from "./byte_queue.ts";
import { ConnectionTable } from "./connection_table.ts";
import { Deadline } from "./deadline.ts";
import { type Begun, exchangeHeaders, headersOf, readBody } from "./dial_exchange.ts";
import { DialTurns } from "./dial_turns.ts";
import { diagnose } from "./diagnose.ts";
import { closedError, tooLargeError } from "./dial_error.ts";
import { isUnknownRoot, LaterRoots } from "./later_roots.ts";
import { outdatedPeerOf } from "./outdated.ts";
import { exchangeUpgrade, type UpgradeRequest } from "./dial_upgrade.ts";
import { type TlsIdentity } from "./peer.ts";
import type { ByteStream } from "./upgrade.ts";
import {
  type Connecting,
  type DialedConnection,
  VerifiedAgent,
  verifyManager,
} from "./verified_agent.ts";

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
}

/** One request to a manager. */
export interface DialRequest {
  /** `192.0.2.1:7443` or `[2001:db8::1]:7443`; never a name, because the certificate proves the identity. */
  readonly address: string;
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
   * {@linkcode Dialer.openStream} until its headers are there. 10 s by default.
   */
  readonly timeoutMs?: number;
  /** Whether to make a connection, with a full handshake, for this request alone. */
  readonly freshConnection?: boolean;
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
  /** Ends the connection. */
  close(): void;
}

/** The beginning of an answer, with status and headers as `fetch` would give them. */
interface Answer extends Begun {
  readonly status: number;
  readonly headers: Headers;
}

const DEFAULT_TIMEOUT_MS = 10_000;
const DEFAULT_MAX_RESPONSE_BYTES = 4 * 1024 * 1024;
/**
 * How long an unused connection stays open. The listener waits longer, so that it does not end a connection
 * just when it is used again.
 */
const IDLE_TIMEOUT_MS = 30_000;

/** Makes requests to managers of one cluster. */
export class Dialer {
  readonly #clock: Clock;
  readonly #screen: DialerOptions["screen"];
  readonly #verifier: PeerVerifier;
  readonly #links: ConnectionTable<DialedConnection>;
  #identity: TlsIdentity | null;
  #trust: Trust;
  #laterRoots: LaterRoots;
  readonly #onLaterRoots: DialerOptions["onLaterRoots"];
  #asking = new AbortController();
  readonly #connecting = new Map<TLSSocket, Connecting>();
  readonly #turns = new DialTurns();
  #pooled: VerifiedAgent;

  /**
   * Makes no connection yet.
   *
   * @throws {RootRejectedError} when `trust` is broken
   */
  constructor(options: DialerOptions) {
    this.#clock = options.clock;
    this.#screen = options.screen;
    this.#identity = options.identity;
    this.#trust = options.trust;
    this.#laterRoots = new LaterRoots(options.trust, options.clock);
    this.#onLaterRoots = options.onLaterRoots;
    this.#verifier = new PeerVerifier(options.trust);
    this.#links = new ConnectionTable(options.clock, () => this.#closeIdle());
    this.#pooled = this.#newAgent("keep");
  }

  /** Shows this certificate on new connections. Requests under way finish on theirs. */
  setIdentity(identity: TlsIdentity): void {
    this.#identity = identity;
    this.replacePool();
  }

  /** Trusts only these roots from now on, and ends connections to servers that they do not cover. */
  setTrust(trust: Trust): void {
    this.#useTrust(trust);
    this.#laterRoots = new LaterRoots(trust, this.#clock);
  }

  #useTrust(trust: Trust): void {
    this.#verifier.setTrust(trust);
    this.#trust = trust;
    this.replacePool();
    const nowMs = this.#clock.nowMs();
    for (const { socket, server, certificate } of this.#links.values()) {
      const peer = verifyManager(server.address, certificate, this.#verifier, nowMs);
      if (peer instanceof Error) socket.destroy();
    }
  }

  /**
   * Sends a request and reads the answer, whatever its status.
   *
   * @throws {TlsDialError} when there is no complete answer; the signal's reason when it aborts
   */
  request(request: DialRequest): Promise<DialResponse> {
    return this.#withLaterRoots(() => this.#request(request));
  }

  async #request(request: DialRequest): Promise<DialResponse> {
    const { address, freshConnection = false } = request;
    const deadline = this.#deadlineOf(request);
    const agent = freshConnection ? this.#newAgent("once") : null;
    try {
      const { message, status, headers, peer } = await (agent === null
        ? this.#turns.inTurn(address, deadline, (onConnected) =>
          this.#send(request, this.#pooled, deadline, onConnected))
        : this.#send(request, agent, deadline));
      const limit = request.maxResponseBytes ?? DEFAULT_MAX_RESPONSE_BYTES;
      const body = await readBody(message, limit, address, deadline);
      const text = () =>
        decodeUtf8(body);
      return {
        status,
        headers,
        body,
        peer,
        text,
        json: () =>
          JSON.parse(text()),
      };
    } finally {
      deadline.cancel();
      agent?.closeConnecting();
    }
  }

  /**
   * Like {@linkcode Dialer.request}, but on its own connection, and without waiting for the body.
   *
   * @throws {TlsDialError} when no answer begins; the signal's reason when it aborts
   */
  openStream(request: DialRequest): Promise<DialStream> {
    return this.#withLaterRoots(() => this.#openStream(request));
  }

  async #openStream(request: DialRequest): Promise<DialStream> {
    const agent = this.#newAgent("once");
    const deadline = this.#deadlineOf(request);
    let answer: Answer;
    try {
      answer = await this.#send(request, agent, deadline);
    } catch (error) {
      deadline.cancel();
      agent.closeConnecting();
      throw error;
    }
    deadline.cancelTimer();
    const { message, status, headers, peer } = answer;
    const limit = request.maxResponseBytes ?? DEFAULT_MAX_RESPONSE_BYTES;
    const chunks = new ByteQueue();
    const finish = (error: Error | null) => {
      deadline.cancel();
      chunks.end(error);
      message.destroy();
    };
    deadline.onEnd(finish);
    message.on("data", (part: Uint8Array) => {
      chunks.push(new Uint8Array(part));
      if (chunks.lengthBytes > limit) finish(tooLargeError(request.address, limit));
    });
    message.on("end", () => finish(null));
    message.on("error", (cause) => finish(closedError(request.address, cause)));
    message.on("close", () => finish(closedError(request.address)));
    if (message.destroyed) finish(closedError(request.address));
    return { status, headers, peer, chunks, close: () => finish(null) };
  }

  /**
   * Switches from HTTP to a different protocol, on its own connection with a full handshake.
   *
   * @throws {TlsDialError} with code `protocol` when the manager does not agree; otherwise as
   * {@linkcode Dialer.request}
   */
  async openUpgrade(request: UpgradeRequest): Promise<ByteStream> {
    try {
      return await this.#withLaterRoots(() => this.#openUpgrade(request, null));
    } catch (error) {
      const outdated = outdatedPeerOf(error);
      if (outdated === null || request.acceptsOutdated?.(outdated) !== true) throw error;
      return await this.#openUpgrade(request, outdated);
    }
  }

  async #openUpgrade(
    request: UpgradeRequest,
    outdated: PeerIdentity | null,
  ): Promise<ByteStream> {
    const agent = this.#newAgent("once", outdated);
    const deadline = this.#deadlineOf(request);
    const server = parseSocketAddress(request.address);
    const servername = managerServerName(this.#trust.clusterId);
    try {
      return await exchangeUpgrade(request, {
        server,
        servername,
        agent,
        links: this.#links,
        deadline,
        clock: this.#clock,
        isOutdated: outdated !== null,
      });
    } catch (cause) {
      agent.closeConnecting();
      if (deadline.error !== null) throw deadline.error;
      throw await diagnose(server, servername, this.#verifier, this.#clock, cause);
    } finally {
      deadline.cancel();
    }
  }

  /** Ends every connection; requests under way fail. */
  closeAll(): void {
    for (const socket of [...this.#connecting.keys()]) socket.destroy();
    this.#links.closeAll();
    this.#turns.closeAll();
    this.#asking.abort();
    this.#asking = new AbortController();
  }

  /** Asks a server for later roots, if the options allow them. Resolves with whether it has shown any. */
  async askForRoots(address: string): Promise<boolean> {
    if (this.#onLaterRoots === undefined) return false;
    if (!await this.#laterRoots.ask(address, this.#asking.signal)) return false;
    const { trust } = this.#laterRoots;
    // Several requests may have asked at once, and each change of roots costs the pool its connections.
    if (digestOfRoots(trust.roots) === digestOfRoots(this.#trust.roots)) return true;
    this.#useTrust(trust);
    this.#onLaterRoots(this.#trust);
    return true;
  }

  /** A second try is safe: a server that is not trusted has got no byte of the request. */
  async #withLaterRoots<Result>(dial: () => Promise<Result>): Promise<Result> {
    const { signal } = this.#asking;
    try {
      return await dial();
    } catch (error) {
      if (!isUnknownRoot(error) || signal.aborted || !await this.askForRoots(error.address)) {
        throw error;
      }
      return await dial();
    }
  }

  #deadlineOf(
    request: Pick<DialRequest, "address" | "signal" | "timeoutMs">,
  ): Deadline {
    const { address, signal, timeoutMs = DEFAULT_TIMEOUT_MS } = request;
    const isConnected = () => {
      const dialled = parseSocketAddress(address).address;
      return ![...this.#connecting].some(([socket, to]) =>
        to.address === dialled && socket.connecting
      );
    };
    return new Deadline({
      clock: this.#clock,
      address,
      timeoutMs,
      isConnected,
      ...(signal && { signal }),
    });
  }

  #newAgent(pooling: "keep" | "once", outdated: PeerIdentity | null = null): VerifiedAgent {
    return new VerifiedAgent({
      identity: this.#identity,
      trust: this.#trust,
      verifier: this.#verifier,
      screen: this.#screen,
      clock: this.#clock,
      links: this.#links,
      connecting: this.#connecting,
      outdated,
      pooling,
    });
  }

  /** Makes new connections for the next requests. Requests under way finish on theirs. */
  replacePool(): void {
    const old = this.#pooled;
    this.#pooled = this.#newAgent("keep");
    old.retire();
  }

  #closeIdle(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const { socket, idleSinceMs } of this.#links.values()) {
      if (idleSinceMs !== null && nowMs - idleSinceMs >= IDLE_TIMEOUT_MS) socket.destroy();
    }
  }

  async #send(
    request: DialRequest,
    agent: VerifiedAgent,
    deadline: Deadline,
    onConnected?: () => void,
  ): Promise<Answer> {
    const server = parseSocketAddress(request.address);
    const servername = managerServerName(this.#trust.clusterId);
    try {
      const links = this.#links;
      const begun = await exchangeHeaders(
        request,
        server,
        servername,
        agent,
        links,
        deadline,
        onConnected,
      );
      const { statusCode = 0, headers } = begun.message;
      return { ...begun, status: statusCode, headers: headersOf(headers) };
    } catch (cause) {
      if (deadline.error !== null) throw deadline.error;
      throw await diagnose(server, servername, this.#verifier, this.#clock, cause);
    }
  }
}
