import { connect, createServer, isIP, type Socket } from "node:net";
import { type Clock, scheduleTimeout, type SocketAddress } from "../../base/mod.ts";

/** How long to wait for a connection, and for what is sent over it. A lost SYN is repeated after a second. */
const PATIENCE_MS = 2_000;

/** Where a connection has arrived. `unknown`: nothing has accepted it. */
export type Whither = "here" | "elsewhere" | "unknown";

/** The IP addresses of a name, or the address itself; empty: it has none. Asks the C library, so /etc/hosts counts. */
export async function lookUp(host: string): Promise<readonly string[]> {
  if (isIP(host) !== 0) return [host];
  const { lookup } = await import("node:dns/promises");
  const found = await lookup(host, { all: true }).catch(() => []);
  return found.map(({ address }) => address);
}

/** Whether anything accepts a TCP connection there. */
export async function knock(target: SocketAddress, clock: Clock): Promise<boolean> {
  const socket = await open(target, clock);
  socket?.destroy();
  return socket !== null;
}

/**
 * Listens at this port of all addresses, as a manager does, and tells for each target whether a connection to it arrives there. Many NATs do not lead a host
 * back to itself (RFC 5382 section 7.2), so `unknown` does not speak against a target.
 *
 * @param mark text that no other caller sends
 * @throws when the port is in use
 */
export async function leadsHere(
  port: number,
  targets: readonly SocketAddress[],
  { mark, clock }: { readonly mark: string; readonly clock: Clock },
): Promise<readonly Whither[]> {
  const shown = await showMark(port, mark);
  try {
    return await Promise.all(targets.map((target) => whither(target, mark, clock)));
  } finally {
    await shown.close();
  }
}

/** A listener that sends a mark to each caller. */
export interface ShownMark {
  /** Resolves when the port is free again. */
  close(): Promise<void>;
}

/** Listens at a port of all addresses. @throws when that is not possible */
export async function showMark(
  port: number,
  mark: string,
): Promise<ShownMark> {
  const accepted = new Set<Socket>();
  const server = createServer((socket) => {
    accepted.add(socket);
    socket.on("error", () => {}).on("close", () => accepted.delete(socket));
    socket.end(mark, () => socket.destroy());
  });
  await new Promise<void>((resolve, reject) => {
    server.on("error", reject).listen(port, resolve);
  });
  return {
    close: () => {
      for (const socket of accepted) socket.destroy();
      return new Promise((resolve) => server.close(() => resolve()));
    },
  };
}

/** Whether a connection to the target arrives at the listener that shows this mark. */
export async function whither(target: SocketAddress, mark: string, clock: Clock): Promise<Whither> {
  const socket = await open(target, clock);
  if (socket === null) return "unknown";
  return await greetingOf(socket, mark.length, clock) === mark ? "here" : "elsewhere";
}

function open({ host, port }: SocketAddress, clock: Clock): Promise<Socket | null> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    const fail = () => {
      cancel();
      socket.destroy();
      resolve(null);
    };
    const cancel = scheduleTimeout(clock, PATIENCE_MS, fail);
    socket.on("error", fail).on("connect", () => {
      cancel();
      resolve(socket);
    });
  });
}

/** What the server sends unasked, until that has `length` characters. Closes the socket. */
function greetingOf(socket: Socket, length: number, clock: Clock): Promise<string> {
  return new Promise((resolve) => {
    let text = "";
    const cancel = scheduleTimeout(clock, PATIENCE_MS, () => socket.destroy());
    socket.on("data", (bytes: Uint8Array) => {
      text += new TextDecoder().decode(bytes);
      if (text.length >= length) socket.destroy();
    }).on("close", () => {
      cancel();
      resolve(text);
    });
  });
}
