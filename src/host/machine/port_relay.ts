/** Passes what clients send to a port of one namespace on to an address that this process reaches, and the answers back. */
import { createSocket, type RemoteInfo, type Socket } from "node:dgram";
import type { Cancel, Clock } from "../../base/mod.ts";
import type { HeldPort, RelayedPort } from "../../kernel/mod.ts";

/** Maximum number of TCP connections, or of UDP clients, at one port. */
const MAX_OF_PORT = 1024;
/** Maximum number of them at all ports together. They share descriptors and memory with the rest of the agent. */
const MAX_OF_HOST = 4096;
/** Maximum number of bytes that wait in one direction of a connection. */
const BUFFER_BYTES = 16_384;
/** How long a UDP client is kept at least without a datagram. It is that of conntrack. */
const IDLE_MS = 120_000;
/** How long to wait after a connection could not be accepted. */
const PAUSE_MS = 100;

/** Runs a function whose sockets belong to the clients' namespace. */
export type InNamespace = <Result>(open: () => Result) => Result;

/** The relayed ports of a host. */
export class PortRelays {
  readonly #clock: Pick<Clock, "schedule">;
  readonly #limits: { readonly ofPort: number; readonly ofHost: number };
  /** The clients of each port. */
  readonly #clients = new Set<{ readonly size: number }>();

  constructor(
    clock: Pick<Clock, "schedule">,
    limits = { ofPort: MAX_OF_PORT, ofHost: MAX_OF_HOST },
  ) {
    this.#clock = clock;
    this.#limits = limits;
  }

  /** Closing it ends its connections. @throws when it cannot listen */
  open(port: RelayedPort, inside: InNamespace): HeldPort {
    return port.protocol === "tcp" ? this.#openTcp(port, inside) : this.#openUdp(port, inside);
  }

  #hasRoom({ size }: { readonly size: number }): boolean {
    const all = this.#clients.values().reduce((sum, one) => sum + one.size, 0);
    return size < this.#limits.ofPort && all < this.#limits.ofHost;
  }

  #openTcp({ from, to, port }: RelayedPort, inside: InNamespace): HeldPort {
    const listener = inside(() => Deno.listen({ hostname: from, port }));
    const clients = new Set<AbortController>();
    this.#clients.add(clients);
    const accept = async () => {
      while (this.#clients.has(clients)) {
        const client = await listener.accept().catch(() => null);
        if (client !== null && this.#clients.has(clients) && this.#hasRoom(clients)) {
          const end = new AbortController();
          clients.add(end);
          void relayConnection(client, { hostname: to, port }, end).then(() => clients.delete(end));
        } else if (client !== null) client.close();
        // The process may have no descriptor left.
        else if (this.#clients.has(clients)) {
          await new Promise<void>((resolve) => this.#clock.schedule(PAUSE_MS, resolve));
        }
      }
    };
    void accept();
    return {
      close: () => {
        this.#clients.delete(clients);
        listener.close();
        for (const end of clients) end.abort();
      },
    };
  }

  #openUdp({ from, to, port }: RelayedPort, inside: InNamespace): HeldPort {
    const listener = inside(() => bindAtOnce(from, port));
    /** By address and port. The one that has been silent longest is first. */
    const clients = new Map<string, UdpClient>();
    this.#clients.add(clients);
    const forget = (key: string) => {
      clients.get(key)?.close();
      clients.delete(key);
    };
    listener.on("message", (datagram, sender) => {
      const key = `${sender.address} ${sender.port}`;
      if (!clients.has(key) && !this.#hasRoom(clients)) {
        const [oldest] = clients.keys();
        if (oldest === undefined) return;
        forget(oldest);
      }
      const client = clients.get(key) ??
        new UdpClient(listener, sender, { address: to, port }, this.#clock, () => forget(key));
      clients.delete(key);
      clients.set(key, client);
      client.pass(datagram);
    });
    return {
      close: () => {
        this.#clients.delete(clients);
        for (const key of clients.keys()) forget(key);
        listener.close();
      },
    };
  }
}

/** Resolves when both directions have ended, one has failed, or `end` is aborted. */
async function relayConnection(
  client: Deno.TcpConn,
  target: Deno.ConnectOptions,
  end: AbortController,
): Promise<void> {
  const { signal } = end;
  const own = (connection: Deno.TcpConn) => {
    if (signal.aborted) connection.close();
    else signal.addEventListener("abort", () => connection.close());
    connection.setNoDelay(true);
    // Else a peer that has vanished would keep its place for ever.
    connection.setKeepAlive(true);
    return connection;
  };
  try {
    own(client);
    const server = own(await Deno.connect({ ...target, signal }));
    await Promise.all([copy(client, server), copy(server, client)]);
  } catch {
    // The other end learns of it by the close.
  } finally {
    end.abort();
  }
}

async function copy(from: Deno.TcpConn, to: Deno.TcpConn): Promise<void> {
  const buffer = new Uint8Array(BUFFER_BYTES);
  for (let size = await from.read(buffer); size !== null; size = await from.read(buffer)) {
    for (let at = 0; at < size;) at += await to.write(buffer.subarray(at, size));
  }
  await to.closeWrite();
}

/** The socket is made after the lookup of its address, which is in a later turn unless this one answers at once. */
function bindAtOnce(address: string, port: number): Socket {
  const socket = createSocket({
    type: "udp6",
    lookup: (name, _options, done) => done(null, name, 6),
  });
  let failure: unknown;
  // Later errors are lost datagrams.
  socket.on("error", (error) => failure = error);
  socket.bind(port, address);
  try {
    socket.address();
    return socket;
  } catch (error) {
    socket.close();
    throw failure ?? error;
  }
}

type Peer = Pick<RemoteInfo, "address" | "port">;

/** A client with a socket of its own, by which the server tells it from others. */
class UdpClient {
  readonly #socket = createSocket("udp4");
  readonly #server: Peer;
  #isIdle = false;
  #cancel: Cancel;

  constructor(
    listener: Socket,
    client: Peer,
    server: Peer,
    clock: Pick<Clock, "schedule">,
    onIdle: () => void,
  ) {
    this.#server = server;
    this.#socket.on("error", () => {});
    this.#socket.on("message", (datagram, { address, port }) => {
      if (address !== server.address || port !== server.port) return;
      this.#isIdle = false;
      listener.send(datagram, client.port, client.address);
    });
    const check = () => {
      if (this.#isIdle) return onIdle();
      this.#isIdle = true;
      this.#cancel = clock.schedule(IDLE_MS, check);
    };
    this.#cancel = clock.schedule(IDLE_MS, check);
  }

  pass(datagram: Uint8Array): void {
    this.#isIdle = false;
    this.#socket.send(datagram, this.#server.port, this.#server.address);
  }

  close(): void {
    this.#cancel();
    this.#socket.close();
  }
}
