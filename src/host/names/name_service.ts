import { createServer, type Socket } from "node:net";
import { type Bytes, type Cancel, type Id, keepAccepting } from "../../base/mod.ts";
import type { NameService, Namespace } from "../../kernel/mod.ts";
import { listenTcp, type LocalAddress, systemClock, type Watcher } from "../../lib/sys/mod.ts";
import { DNS_PORT } from "../../protocol/mod.ts";
import { own } from "../machine/mod.ts";
import { MessageReader, withLength } from "./dns_stream.ts";
import type { DnsTransport } from "./server/message.ts";
import type { DnsReply, NameServer } from "./server/name_server.ts";

/** Maximum number of TCP connections to one network's name server. */
const CONNECTIONS = 64;
/** The same for one workload. */
const CONNECTIONS_OF_ONE = 8;
/** Maximum number of TCP connections from all laptops and phones of a network, which share one address. */
const CONNECTIONS_OF_DEVICES = 40;
/** How long a TCP connection may be silent. */
const IDLE_MS = 5_000;

/** Connects a name server with sockets in the sandboxes of this host. */
export class MachineNameService implements NameService {
  readonly #watcher: Watcher;
  readonly #server: NameServer;

  /** `watcher` reports datagrams. */
  constructor(watcher: Watcher, server: NameServer) {
    this.#watcher = watcher;
    this.#server = server;
  }

  /** Answers at this address of a sandbox, by UDP and TCP. @throws {SyscallError} */
  open(sandbox: Namespace, networkId: Id, ip: string): Cancel {
    const address = { namespace: own(sandbox), ip, port: DNS_PORT };
    return serveDns(
      this.#watcher,
      address,
      (message, transport, ip) => this.#server.answer(message, { networkId, ip, transport }),
      (ip) =>
        this.#server.isSharedClient(networkId, ip) ? CONNECTIONS_OF_DEVICES : CONNECTIONS_OF_ONE,
    );
  }
}

/** The reply to a message from the address `ip`; null when it deserves none. */
type Answer = (message: Bytes, transport: DnsTransport, ip: string) => DnsReply;

/** Answers DNS at an address, by UDP and TCP. @throws {SyscallError} */
export function serveDns(
  watcher: Watcher,
  address: LocalAddress,
  answer: Answer,
  maxConnectionsOf: (ip: string) => number = () => CONNECTIONS_OF_ONE,
): Cancel {
  const datagrams = watcher.openDatagrams(address, (datagram, from) => {
    const reply = answer(datagram, "udp", from.host);
    if (reply instanceof Promise) void reply.then((late) => datagrams.send(late, from));
    else if (reply !== null) datagrams.send(reply, from);
  });
  let fd: number;
  try {
    fd = listenTcp(address);
  } catch (error) {
    datagrams.close();
    throw error;
  }
  const sockets = new Set<Socket>();
  const listener = createServer((socket) => {
    const others = [...sockets].filter((other) => workloadOf(other) === workloadOf(socket));
    if (others.length >= maxConnectionsOf(socket.remoteAddress ?? "")) return void socket.destroy();
    sockets.add(socket);
    socket.on("close", () => sockets.delete(socket));
    void serveConnection(socket, answer);
  });
  listener.maxConnections = CONNECTIONS;
  // A connection that could not be accepted: the client asks again.
  listener.on("error", () => {});
  listener.listen({ fd });
  const stopWaking = keepAccepting(systemClock, listener, CONNECTIONS);
  return () => {
    stopWaking();
    datagrams.close();
    listener.close();
    for (const socket of sockets) socket.destroy();
  };
}

/** All loopback addresses belong to the one container in which the server listens. */
function workloadOf({ remoteAddress = "" }: Socket): string {
  return remoteAddress.startsWith("127.") ? "loopback" : remoteAddress;
}

async function serveConnection(socket: Socket, answer: Answer): Promise<void> {
  const ip = socket.remoteAddress ?? "";
  const reader = new MessageReader();
  // An error ends the loop below; without a listener it would end the process.
  socket.on("error", () => {});
  socket.on("timeout", () => socket.destroy()).setTimeout(IDLE_MS);
  try {
    // One message after the other: a client that does not read its answers is not read from either.
    for await (const part of socket) {
      for (const message of reader.push(part)) {
        // A client that waits for a slow server is not idle.
        socket.setTimeout(0);
        const reply = await answer(message, "tcp", ip);
        if (reply === null || socket.destroyed) return;
        socket.setTimeout(IDLE_MS);
        await new Promise((resolve) => socket.write(withLength(reply), resolve));
        // A write can end at once. Thousands of queued questions would then hold the thread for seconds.
        await new Promise((resolve) => setTimeout(resolve, 0));
        if (socket.destroyed) return;
      }
    }
  } catch {
    // The client has broken the connection.
  } finally {
    socket.destroy();
  }
}
