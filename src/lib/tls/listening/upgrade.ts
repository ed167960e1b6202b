import { type IncomingMessage, STATUS_CODES } from "node:http";
import type { TLSSocket } from "node:tls";
import type { Bytes } from "../../../base/mod.ts";
import type { PeerIdentity } from "../../ca/mod.ts";
import { headersOf } from "../dialing/dial_exchange.ts";
import { clockFault, httpDate, OUTDATED_HEADER } from "../outdated.ts";
import type { Guest } from "./guest.ts";

/** Callbacks of a {@linkcode ByteStream}. */
export interface ByteReceiver {
  /** Called when bytes have arrived. */
  onData(bytes: Bytes): void;
  /** Called when the stream has ended, for any reason. It is the last call. */
  onClose(): void;
}

/**
 * A connection that has switched from HTTP to a different protocol (RFC 9110 section 7.8). It carries bytes
 * both ways, between two ends that have proved their identities. It ends by itself when the other end's
 * certificate expires.
 *
 * Reading has no back-pressure, and writing does not show whether the other end reads. So the writer needs a
 * window that the reader opens.
 */
export class ByteStream {
  /** The identity of the other end. */
  readonly peer: PeerIdentity;
  /** Headers of the request that began it. */
  readonly headers: Headers;
  /** Address of the other end, for log lines. */
  readonly address: string;
  readonly #socket: TLSSocket;
  #receiver: ByteReceiver | null = null;
  /** Bytes that arrived before there was a receiver. */
  #early: Bytes[] = [];
  #isClosed = false;

  /** Takes over the socket; `head` holds the bytes that have been read from it already. */
  constructor(
    socket: TLSSocket,
    head: Uint8Array,
    about: {
      readonly peer: PeerIdentity;
      readonly headers: Headers;
      readonly address: string;
    },
  ) {
    this.peer = about.peer;
    this.headers = about.headers;
    this.address = about.address;
    this.#socket = socket;
    socket.setNoDelay(true);
    if (head.length > 0) this.#early.push(new Uint8Array(head));
    socket.on("data", (part: Uint8Array) => {
      // The runtime may reuse its buffer.
      const bytes = new Uint8Array(part);
      if (this.#receiver === null) this.#early.push(bytes);
      else if (!this.#isClosed) this.#receiver.onData(bytes);
    });
    socket.on("error", () => {});
    socket.once("end", () => socket.destroy());
    socket.once("close", () => this.#closed());
    if (socket.destroyed) this.#closed();
  }

  /** Passes all bytes to `receiver`, including those that have arrived already. Call it once. */
  start(receiver: ByteReceiver): void {
    this.#receiver = receiver;
    for (const bytes of this.#early) if (!this.#isClosed) receiver.onData(bytes);
    this.#early = [];
    if (this.#isClosed) receiver.onClose();
  }

  /** Writes bytes. After the end it does nothing. */
  write(bytes: Uint8Array): void {
    if (!this.#isClosed && !this.#socket.destroyed) this.#socket.write(bytes);
  }

  /** Number of written bytes that the kernel has not taken yet. */
  get unwrittenBytes(): number {
    return this.#socket.writableLength;
  }

  /** Ends the stream, without waiting for unwritten bytes. */
  close(): void {
    this.#socket.destroy();
  }

  #closed(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#receiver?.onClose();
  }
}

/** A protocol that members speak on the cluster's port instead of HTTP. */
export interface Upgrade {
  /** Its name in the `Upgrade` header, as `agent-raft/1`. */
  readonly protocol: string;
  /** Whether workers may speak it, too. By default only managers may. */
  readonly isForWorkers?: boolean;
  /** Receives a stream that a member has opened. To refuse the stream, close it. */
  accept(stream: ByteStream): void;
}

/** Gives a member its stream, or returns why not. The request is answered either way. */
export function answerUpgrade(
  { socket, peer, standing }: Guest,
  incoming: IncomingMessage,
  head: Uint8Array,
  { offers, nowMs }: { readonly offers: readonly Upgrade[]; readonly nowMs: number },
): string | null {
  const date = httpDate(nowMs);
  const identity = standing === "outdated" ? peer.outdated : peer.identity;
  const offered = offers.find(({ protocol }) => asksFor(incoming, protocol));
  // Otherwise a worker could write anything to the log.
  const roles = offered?.isForWorkers ? ["manager", "worker"] : ["manager"];
  if (
    (standing !== "member" && standing !== "outdated") || !identity ||
    !roles.includes(identity.role)
  ) {
    refuse(socket, 403, date);
    return "Refused an upgrade: only managers may have one";
  }
  const isOutdated = standing === "outdated" || incoming.headers[OUTDATED_HEADER] !== undefined;
  const fault = isOutdated ? clockFault(incoming.headers.date, nowMs) : null;
  if (fault !== null) {
    refuse(socket, 403, date);
    return `Refused an upgrade: one of the two managers finds a certificate expired or not yet valid, and ${fault}`;
  }
  if (offered === undefined) {
    refuse(socket, 426, date);
    return "Refused an upgrade: this manager does not speak that protocol, or is stopping";
  }
  const headers = headersOf(incoming.headers);
  const stream = new ByteStream(socket, head, { peer: identity, headers, address: peer.address });
  // `accept` may close the stream at once, which would drop an answer that is not written yet.
  socket.write(
    `HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ${offered.protocol}\r\n\r\n`,
    () => offered.accept(stream),
  );
  return null;
}

function refuse(socket: TLSSocket, status: 403 | 426, date: string): void {
  socket.on("error", () => {});
  socket.end(
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nDate: ${date}\r\nConnection: close\r\n` +
      "Content-Length: 0\r\n\r\n",
    () => socket.destroy(),
  );
}

/** Whether a request asks for this protocol (RFC 9110 section 7.8: names are compared without case). */
export function asksFor(incoming: IncomingMessage, protocol: string): boolean {
  return incoming.headers.upgrade?.toLowerCase() === protocol.toLowerCase();
}
