import { connect, type Socket } from "node:net";
import { Duplex } from "node:stream";
import { type Cancel, type Clock, messageOf, type SocketAddress } from "../../../base/mod.ts";
import { TlsDialError } from "./dial_error.ts";
import type { Proxy } from "./proxy_setting.ts";

/** How long a proxy may take to accept the connection before the direct way is tried, too. */
const PROXY_LEAD_MS = 1_000;
/** How long it may take in all. A join waits longer, so its error names the proxy. */
const PROXY_MS = 8_000;
/** How long the direct way may take after the proxy has failed. Behind a proxy it is usually silent. */
const DIRECT_MS = 1_500;
/** Maximum length of the proxy's answer. */
const MAX_ANSWER_BYTES = 16 * 1024;
/** How long the connection may be silent before the kernel probes it. */
const PROBE_AFTER_MS = 20_000;

/**
 * A TCP connection to a server by `CONNECT` (RFC 9110 section 9.3.6). If the proxy is not there or refuses, the server is
 * dialled directly: a laptop may have left the proxy's network. If that fails too, the error is about the proxy.
 */
export class ProxyTunnel extends Duplex {
  readonly #server: SocketAddress;
  readonly #clock: Clock;
  readonly #sockets: Socket[] = [];
  readonly #cancels: Cancel[] = [];
  #open: Socket | null = null;
  /** The write that waits for that. */
  #held: ((socket: Socket) => void) | null = null;
  #direct: Socket | null = null;
  #failure: TlsDialError | null = null;

  constructor(server: SocketAddress, proxy: Proxy, clock: Clock) {
    super();
    this.#server = server;
    this.#clock = clock;
    this.#ask(proxy);
  }

  override _read(): void {}

  override _write(bytes: Uint8Array, _: string, done: (error?: Error | null) => void): void {
    if (this.#open !== null) this.#open.write(bytes, done);
    else this.#held = (socket) => socket.write(bytes, done);
  }

  override _final(done: () => void): void {
    if (this.#open === null) done();
    else this.#open.end(done);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#endAllBut(null);
    done(error);
  }

  #ask({ server: at, authorization }: Proxy): void {
    const { address } = this.#server;
    const socket = this.#dial(at);
    const fail = (why: string): void => this.#proxyFailed(socket, `the proxy ${at.address} ${why}`);
    const cancelLead = this.#clock.schedule(PROXY_LEAD_MS, () => this.#dialDirectly());
    this.#cancels.push(cancelLead, this.#clock.schedule(PROXY_MS, () => fail("gives no answer")));
    socket.once("connect", () => {
      cancelLead();
      const login = authorization === null ? "" : `Proxy-Authorization: ${authorization}\r\n`;
      socket.write(`CONNECT ${address} HTTP/1.1\r\nHost: ${address}\r\n${login}\r\n`);
    });
    let answer = "";
    // A TLS server says nothing first, so no byte follows the answer.
    const read = (part: Uint8Array): void => {
      answer += new TextDecoder().decode(part);
      if (!/\n\r?\n/.test(answer) && answer.length <= MAX_ANSWER_BYTES) return;
      socket.off("data", read);
      const [, status] = /^HTTP\/1\.[01] (\d{3})/.exec(answer) ?? [];
      if (status?.startsWith("2")) this.#use(socket);
      else fail(refusalOf(status, this.#server));
    };
    socket.on("data", read);
    socket.on("error", (error) => fail(`is not reached (${messageOf(error)}): check HTTPS_PROXY`));
    socket.once("close", () => fail("has ended the connection without an answer"));
  }

  #proxyFailed(socket: Socket, why: string): void {
    if (this.#open !== null || this.#failure !== null || this.destroyed) return;
    const { address } = this.#server;
    const failure = new TlsDialError("unreachable", address, `Cannot talk to ${address}: ${why}`);
    this.#failure = failure;
    socket.destroy();
    this.#cancels.push(this.#clock.schedule(DIRECT_MS, () => this.destroy(failure)));
    if (this.#dialDirectly().destroyed) this.destroy(failure);
  }

  #dialDirectly(): Socket {
    if (this.#direct !== null) return this.#direct;
    const socket = this.#direct = this.#dial(this.#server);
    socket.once("connect", () => this.#use(socket));
    socket.on("error", () => {
      if (this.#open === null && this.#failure !== null) this.destroy(this.#failure);
    });
    return socket;
  }

  #dial({ host, port }: SocketAddress): Socket {
    const socket = connect({ host, port });
    this.#sockets.push(socket);
    return socket;
  }

  #use(socket: Socket): void {
    if (this.#open !== null || this.destroyed) return;
    this.#open = socket;
    this.#endAllBut(socket);
    socket.setNoDelay(true).setKeepAlive(true, PROBE_AFTER_MS);
    // The runtime may reuse its buffer.
    socket.on("data", (part: Uint8Array) => this.push(new Uint8Array(part)));
    socket.on("error", (error) => this.destroy(error));
    socket.once("end", () => this.push(null));
    this.#held?.(socket);
  }

  #endAllBut(kept: Socket | null): void {
    for (const cancel of this.#cancels) cancel();
    for (const socket of this.#sockets) if (socket !== kept) socket.destroy();
  }
}

function refusalOf(status: string | undefined, { port }: SocketAddress): string {
  if (status === undefined) return "does not speak HTTP: check HTTPS_PROXY";
  if (status === "407" || status === "401") {
    return `wants a different user or password (${status}): give them in HTTPS_PROXY`;
  }
  if (status.startsWith("5")) return `does not reach it (${status})`;
  const advice = port === 443 ? "" : ". Many allow only port 443: forward that to the manager";
  return `refuses the connection (${status})${advice}`;
}
