import { connect, type Socket } from "node:net";
import { Duplex } from "node:stream";
import { type Cancel, type Clock, messageOf, type SocketAddress } from "../../../base/mod.ts";
import { TlsDialError } from "./dial_error.ts";
import type { ProxyLogin } from "./proxy_login.ts";
import type { Proxy } from "./proxy_setting.ts";

/** How long a proxy may take to answer before the direct way is tried, too. */
const PROXY_LEAD_MS = 1_000;
/** How long a proxy that was late gets no such lead. A join makes many connections, one after the other. */
const LATE_FOR_MS = 60_000;
/** How long it may take in all. A join waits longer, so its error names the proxy. */
const PROXY_MS = 8_000;
/** How long the direct way may take after the proxy has failed. Behind a proxy it is usually silent. */
const DIRECT_MS = 1_500;
/** Maximum length of the proxy's answer. */
const MAX_ANSWER_BYTES = 16 * 1024;
/** How long the connection may be silent before the kernel probes it. */
const PROBE_AFTER_MS = 20_000;

const IS_LATE = "timed out";

/** What the connections to one server have met. Each tunnel reads and updates it. */
export interface TunnelHistory {
  /** How the last one was made; null: not at all. */
  way: "proxy" | "direct" | null;
  /** Completes the words "the proxy"; null: it has made the last connection. */
  problem: string | null;
  /** When the proxy last used up its lead, as monotonic time. */
  lateAtMs: number;
  /** Whether a stranger, such as a firewall, accepts direct connections. Then a slow proxy is the better way. */
  isDirectFalse: boolean;
}

/** Options of {@linkcode ProxyTunnel}. */
export interface TunnelOptions {
  readonly proxy: Proxy;
  readonly login: ProxyLogin;
  readonly history: TunnelHistory;
  readonly clock: Clock;
  /** The proxy or the server has accepted a TCP connection. */
  readonly onConnected?: (() => void) | undefined;
}

/**
 * A TCP connection to a server by `CONNECT` (RFC 9110 section 9.3.6). If the proxy is absent, slow or refuses, the server is
 * dialled directly: a laptop may have left the proxy's network. If that fails too, the error is about the proxy.
 */
export class ProxyTunnel extends Duplex {
  readonly #server: SocketAddress;
  readonly #options: TunnelOptions;
  readonly #sockets: Socket[] = [];
  readonly #cancels: Cancel[] = [];
  #open: Socket | null = null;
  /** The write that waits for that. */
  #held: ((socket: Socket) => void) | null = null;
  #direct: Socket | null = null;
  #failure: TlsDialError | null = null;

  constructor(server: SocketAddress, options: TunnelOptions) {
    super();
    this.#server = server;
    this.#options = options;
    const { pausedBy } = options.login;
    if (pausedBy === null) this.#ask();
    else this.#proxyFailed(pausedBy);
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

  #ask(): void {
    const { proxy, login, history, clock } = this.#options;
    const socket = this.#dial(proxy.server);
    const fail = (why: string): void => {
      if (this.#open !== socket) socket.destroy();
      this.#proxyFailed(why);
    };
    const wasLate = clock.monotonicMs() - history.lateAtMs < LATE_FOR_MS;
    if (wasLate && !history.isDirectFalse) this.#dialDirectly();
    this.#cancels.push(
      clock.schedule(PROXY_LEAD_MS, () => {
        if (this.#failure !== null) return;
        Object.assign(history, { way: null, problem: IS_LATE, lateAtMs: clock.monotonicMs() });
        if (socket.connecting || !history.isDirectFalse) this.#dialDirectly();
      }),
      clock.schedule(PROXY_MS, () => fail("did not respond")),
    );
    const request = (headers: string): void => {
      const { address } = this.#server;
      if (login.pausedBy !== null) fail(login.pausedBy);
      else socket.write(`CONNECT ${address} HTTP/1.1\r\nHost: ${address}\r\n${headers}\r\n`);
    };
    socket.once("connect", () => {
      if (proxy.authorization === null) return request("");
      const header = `Proxy-Authorization: ${proxy.authorization}\r\n`;
      this.#cancels.push(login.awaitTurn(() => request(header)));
    });
    let answer = "";
    // A TLS server says nothing first, so no byte follows the answer.
    const read = (part: Uint8Array): void => {
      answer += new TextDecoder().decode(part);
      if (!/\n\r?\n/.test(answer) && answer.length <= MAX_ANSWER_BYTES) return;
      socket.off("data", read);
      const [, status] = /^HTTP\/1\.[01] (\d{3})/.exec(answer) ?? [];
      if (status === undefined) return fail(`does not speak HTTP. Check ${proxy.origin}`);
      const ofLogin = loginRefusalOf(status, answer, proxy);
      if (proxy.authorization !== null) login.answered(ofLogin);
      if (status.startsWith("2")) this.#use(socket);
      else fail(ofLogin ?? refusalOf(status, this.#server));
    };
    socket.on("data", read);
    socket.on(
      "error",
      (error) => fail(`is unreachable (${messageOf(error)}). Check ${proxy.origin}`),
    );
    socket.once("close", () => fail("closed the connection without responding"));
  }

  #proxyFailed(problem: string): void {
    if (this.#open !== null || this.#failure !== null || this.destroyed) return;
    const [{ address }, { proxy, history, clock }] = [this.#server, this.#options];
    Object.assign(history, { way: null, problem });
    const message = `Cannot talk to ${address}: the proxy ${proxy.server.address} ${problem}`;
    const failure = this.#failure = new TlsDialError("unreachable", address, message);
    this.#cancels.push(clock.schedule(DIRECT_MS, () => this.destroy(failure)));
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
    socket.once("connect", () => this.#options.onConnected?.());
    return socket;
  }

  #use(socket: Socket): void {
    if (this.#open !== null || this.destroyed) return;
    this.#open = socket;
    this.#endAllBut(socket);
    const { history } = this.#options;
    history.way = socket === this.#direct ? "direct" : "proxy";
    history.problem = history.way === "proxy" ? null : history.problem ?? IS_LATE;
    if (history.way === "direct") {
      this.#judgeDirect(socket);
    }
    socket.setNoDelay(true).setKeepAlive(true, PROBE_AFTER_MS);
    // The runtime may reuse its buffer.
    socket.on("data", (part: Uint8Array) => this.push(new Uint8Array(part)));
    socket.on("error", (error) => this.destroy(error));
    socket.once("end", () => this.push(null));
    this.#held?.(socket);
  }

  /** A firewall may accept each connection, and then end it or stay silent. */
  #judgeDirect(socket: Socket): void {
    const { history, clock } = this.#options;
    let hasAnswered = false;
    const doubt = (): void => void (history.isDirectFalse ||= !hasAnswered);
    this.#cancels.push(clock.schedule(DIRECT_MS, doubt));
    socket.once("end", doubt).once("error", doubt).once("data", () => {
      hasAnswered = true;
      history.isDirectFalse = false;
    });
  }

  #endAllBut(kept: Socket | null): void {
    for (const cancel of this.#cancels) cancel();
    for (const socket of this.#sockets) if (socket !== kept) socket.destroy();
  }
}

/** Null if the answer is not about the login. */
function loginRefusalOf(status: string, answer: string, { origin }: Proxy): string | null {
  if (status !== "407" && status !== "401") return null;
  // One header may have several challenges, each a scheme with parameters (RFC 9110 section 11.6.1).
  const schemes = [...answer.matchAll(/^(?:proxy|www)-authenticate:(.*)/gim)]
    .flatMap(([, value = ""]) => value.replace(/"(\\.|[^"\\])*"/g, "").split(","))
    .flatMap((part) => /^\s*([\w-]{1,20})(?:\s*$|\s+[^=\s])/.exec(part)?.[1] ?? []);
  return schemes.length === 0 || schemes.some((scheme) => scheme.toLowerCase() === "basic")
    ? `requires a different user or password (${status}). Set them in ${origin}`
    : `offers only ${schemes.slice(0, 4).join(" and ")}, but the agent supports only Basic ` +
      "authentication. Ask for an exception, or use a local proxy that logs in for the agent";
}

function refusalOf(status: string, { port }: SocketAddress): string {
  if (status.startsWith("5")) return `cannot reach it (${status})`;
  const advice = port === 443
    ? ""
    : ". Many proxies allow only port 443, so try forwarding that port to the manager";
  return `refused the connection (${status})${advice}`;
}
