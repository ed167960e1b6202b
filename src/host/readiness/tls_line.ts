import { Duplex } from "node:stream";
import { connect, type TLSSocket } from "node:tls";
import { type Bytes, messageOf } from "../../base/mod.ts";
import type { ClientSocket } from "../../lib/sys/mod.ts";

/** The server speaks no TLS, or refuses the handshake. */
export class TlsFailure extends Error {}

/** What the runtime's errors mean here. Its TLS is rustls, which has no old ciphers, and reads the certificate to check the handshake. */
const LIMITS: readonly (readonly [error: RegExp, meaning: string])[] = [
  [
    /^(?!received fatal alert).*(certificate|signature)/i,
    "the check cannot read the certificate: RSA keys below 2048 bits, RSA-PSS keys and " +
    "unknown critical extensions are not supported",
  ],
  [
    /HandshakeFailure|ProtocolVersion|InsufficientSecurity|incompatible/i,
    "the server refused the handshake: the check needs TLS 1.3, or TLS 1.2 with GCM or " +
    "ChaCha20 and without P-521",
  ],
];

function failureOf(error: unknown): TlsFailure {
  const message = messageOf(error);
  return new TlsFailure(LIMITS.find(([known]) => known.test(message))?.[1] ?? message);
}

/**
 * TLS on a socket that was opened in a different namespace. It trusts any issuer: a check asks whether a workload of this
 * host works, and not who it is.
 */
export class TlsLine implements Disposable {
  readonly #socket: ClientSocket;
  readonly #wire: Duplex;
  readonly #tls: TLSSocket;
  readonly #received: Bytes[] = [];
  #failure: unknown = null;

  /** @param host a name for the handshake, perhaps with a port */
  constructor(socket: ClientSocket, host: string | undefined) {
    this.#socket = socket;
    this.#wire = new Duplex({
      read: () => {},
      write: (bytes: Uint8Array, _encoding, done) => {
        try {
          socket.send(new Uint8Array(bytes));
        } catch (error) {
          this.#failure ??= error;
        }
        done();
      },
    });
    // RFC 6066, section 3, allows no address.
    const [servername = ""] = host?.split(":") ?? [];
    this.#tls = connect({
      socket: this.#wire,
      rejectUnauthorized: false,
      ...(/[^\d.]/.test(servername) && { servername }),
    });
    this.#tls.on("data", (bytes: Uint8Array) => this.#received.push(new Uint8Array(bytes)));
    this.#tls.on("end", () => this.#received.push(new Uint8Array()));
    this.#tls.on("error", (error) => this.#failure ??= failureOf(error));
  }

  /** It leaves after the handshake. */
  send(bytes: Bytes): void {
    this.#tls.write(bytes);
  }

  /** As {@linkcode ClientSocket.receive}. The handshake goes on only by these calls. @throws {TlsFailure | SyscallError} */
  receive(): Bytes | null {
    const next = this.#received.shift();
    if (next !== undefined) return next;
    if (this.#failure !== null) throw this.#failure;
    try {
      const bytes = this.#socket.receive();
      if (bytes !== null) this.#wire.push(bytes.length > 0 ? bytes : null);
    } catch (error) {
      this.#failure = error;
    }
    return null;
  }

  /** For `using`. The socket stays open. */
  [Symbol.dispose](): void {
    this.#tls.destroy();
    this.#wire.destroy();
  }
}
