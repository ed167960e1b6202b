/**
 * Connections between namespaces, in TCP or UDP and in both families, whose messages a test sends one by one. All sockets are
 * of this process. Servers send each message back.
 *
 * @module
 */
import assert from "node:assert/strict";
import { IpAddress } from "../../../src/base/mod.ts";
import { pause, waitFor } from "../cluster/wait.ts";
import { inside, LATE_MS, SocketError } from "./sockets.ts";

const AF = { 4: 2, 6: 10 } as const;
const SOCK = { tcp: 1, udp: 2 } as const;
const SOCK_NONBLOCK_CLOEXEC = 0o4000 | 0o2000000;
const MSG_NOSIGNAL = 0x4000;
const [SOL_SOCKET, SO_REUSEADDR, SO_LINGER] = [1, 2, 13];
const MESSAGE_BYTES = 8;

const { symbols: libc } = Deno.dlopen("libc.so.6", {
  accept4: { parameters: ["i32", "pointer", "pointer", "i32"], result: "i32" },
  bind: { parameters: ["i32", "buffer", "u32"], result: "i32" },
  close: { parameters: ["i32"], result: "i32" },
  connect: { parameters: ["i32", "buffer", "u32"], result: "i32" },
  listen: { parameters: ["i32", "i32"], result: "i32" },
  recvfrom: { parameters: ["i32", "buffer", "usize", "i32", "buffer", "buffer"], result: "i32" },
  sendto: { parameters: ["i32", "buffer", "usize", "i32", "buffer", "u32"], result: "i32" },
  setsockopt: { parameters: ["i32", "i32", "i32", "buffer", "u32"], result: "i32" },
  shutdown: { parameters: ["i32", "i32"], result: "i32" },
  socket: { parameters: ["i32", "i32", "i32"], result: "i32" },
});

/** A workload or a host. */
export interface Party {
  readonly name: string;
  /** Path of its network namespace. */
  readonly netns: string;
}

/** What a connection goes to. */
export interface TalkOptions {
  /** By default `tcp`. */
  readonly protocol?: "tcp" | "udp";
  /** Size of a datagram. */
  readonly bytes?: number;
  /** By default the kernel chooses. */
  readonly source?: { readonly ip: string; readonly port: number };
  /** Where the server listens, if the address is translated on the way. */
  readonly server?: { readonly ip: string; readonly port: number };
}

/** One connection. */
export interface Talk {
  readonly name: string;
  /** Messages that the server has got. */
  arrived: number;
  /** Messages that the client has got. */
  heard: number;
  /** Whether the client's socket has reported an ICMP error or a reset. */
  isRefused: boolean;
  /** Sends a message from the client, as soon as it is connected. */
  say(): void;
  /** Sends a message from the server, unasked. One of the client must have arrived before. */
  sayBack(): void;
  /** The client sends its FIN, and goes on listening. */
  closeHalf(): void;
}

interface OpenTalk extends Talk {
  readonly fd: number;
  readonly message: Uint8Array<ArrayBuffer>;
  isWaiting: boolean;
}

const ECONNREFUSED = 111;
const SHUT_WR = 1;

/** Closes all its sockets when it is disposed. */
export class Talks implements Disposable {
  readonly #talks: OpenTalk[] = [];
  readonly #servers = new Set<string>();
  readonly #listeners: number[] = [];
  /** Sockets on which servers receive, with the size to read at once. */
  readonly #receivers = new Map<number, number>();
  readonly #buffer = new Uint8Array(1 << 16);

  /** Begins a connection, and makes its server if there is none. `to` null: nothing listens. */
  open(from: Party, to: Party | null, ip: string, port: number, options: TalkOptions = {}): Talk {
    const { protocol = "tcp", bytes = MESSAGE_BYTES, source, server = { ip, port } } = options;
    if (to !== null) this.#serve(to, protocol, server);
    const fd = openSocket(from, protocol, ip, source);
    const address = socketAddress(ip, port);
    libc.connect(fd, address, address.length);
    const message = new Uint8Array(bytes);
    new DataView(message.buffer).setUint32(0, this.#talks.length);
    const talk: OpenTalk = {
      name: `${from.name} to ${to?.name} at ${ip}, ${port}/${protocol}`,
      ...{ fd, message, arrived: 0, heard: 0, isRefused: false, isWaiting: false },
      say: () => void (talk.isWaiting = !send(fd, message)),
      sayBack: () => assert.fail(`nothing has arrived of ${talk.name}`),
      closeHalf: () => void libc.shutdown(fd, SHUT_WR),
    };
    this.#talks.push(talk);
    return talk;
  }

  /** Sends a message on each. Those of `pass` must be answered, and none of `stop` may arrive. */
  async expect(
    { pass = [], stop = [] }: { readonly pass?: readonly Talk[]; readonly stop?: readonly Talk[] },
  ): Promise<void> {
    this.pump();
    const [toStop, toPass] = [stop, pass].map((talks) => talks.map((talk) => [talk, { ...talk }]));
    for (const talk of [...stop, ...pass]) talk.say();
    for (const [talk, before] of toPass) {
      await this.until(talk.name, () => talk.heard > before.heard);
    }
    if (stop.length === 0) return;
    await pause(LATE_MS);
    this.pump();
    const leaks = toStop.filter(([talk, before]) => talk.arrived > before.arrived);
    assert.deepEqual(leaks.map(([{ name }]) => name), [], "these must not arrive");
  }

  /** Moves messages until a condition holds. */
  async until(what: string, condition: () => boolean): Promise<void> {
    await waitFor(what, () => {
      this.pump();
      this.pump();
      return condition();
    }, 30_000);
  }

  /** Accepts, receives and answers what has come. */
  pump(): void {
    for (const talk of this.#talks) if (talk.isWaiting) talk.say();
    for (const listener of this.#listeners) {
      for (let fd; (fd = libc.accept4(listener, null, null, SOCK_NONBLOCK_CLOEXEC)) >= 0;) {
        this.#receivers.set(fd, MESSAGE_BYTES);
      }
    }
    for (const [fd, size] of this.#receivers) while (this.#answer(fd, size));
    for (const talk of this.#talks) {
      const size = BigInt(talk.message.length);
      let length;
      while ((length = libc.recvfrom(talk.fd, this.#buffer, size, 0, null, null)) > 0) {
        if (length === talk.message.length) talk.heard++;
      }
      talk.isRefused ||= length < 0 && new SocketError("").errno === ECONNREFUSED;
    }
  }

  [Symbol.dispose](): void {
    const sockets = [...this.#talks.map(({ fd }) => fd), ...this.#receivers.keys()];
    for (const fd of [...sockets, ...this.#listeners]) libc.close(fd);
  }

  #serve(to: Party, protocol: "tcp" | "udp", at: { ip: string; port: number }): void {
    const key = `${to.netns} ${protocol} ${at.ip} ${at.port}`;
    if (this.#servers.has(key)) return;
    this.#servers.add(key);
    const fd = openSocket(to, protocol, at.ip, at);
    if (protocol === "udp") return void this.#receivers.set(fd, this.#buffer.length);
    libc.listen(fd, 1024);
    this.#listeners.push(fd);
  }

  #answer(fd: number, size: number): boolean {
    const peer = new Uint8Array(28);
    const peerBytes = Uint32Array.of(peer.length);
    if (libc.recvfrom(fd, this.#buffer, BigInt(size), 0, peer, peerBytes) <= 0) return false;
    const talk = this.#talks[new DataView(this.#buffer.buffer).getUint32(0)];
    talk.arrived++;
    talk.sayBack = () => void send(fd, talk.message, peerBytes[0] === 0 ? null : peer);
    talk.sayBack();
    return true;
  }
}

function send(
  fd: number,
  message: Uint8Array<ArrayBuffer>,
  to: Uint8Array<ArrayBuffer> | null = null,
) {
  return libc.sendto(fd, message, BigInt(message.length), MSG_NOSIGNAL, to, to?.length ?? 0) >= 0;
}

/** A socket of the family of `ip`. When it is closed, it sends a reset and nothing later. */
function openSocket(
  { netns }: Party,
  protocol: "tcp" | "udp",
  ip: string,
  own?: { readonly ip: string; readonly port: number },
): number {
  const family = AF[IpAddress.parse(ip).family];
  const fd = inside(netns, () => libc.socket(family, SOCK[protocol] | SOCK_NONBLOCK_CLOEXEC, 0));
  // With this option, a UDP port that the kernel chooses may be that of a different client, which then gets the answers of both.
  if (own !== undefined) libc.setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, Int32Array.of(1), 4);
  libc.setsockopt(fd, SOL_SOCKET, SO_LINGER, Int32Array.of(1, 0), 8);
  const address = own && socketAddress(own.ip, own.port);
  if (address !== undefined && libc.bind(fd, address, address.length) < 0) {
    throw new SocketError(`the port ${own?.port} of ${own?.ip}`);
  }
  return fd;
}

/** struct sockaddr_in or sockaddr_in6. */
function socketAddress(ip: string, port: number): Uint8Array<ArrayBuffer> {
  const address = IpAddress.parse(ip);
  const bytes = new Uint8Array(address.family === 4 ? 16 : 28);
  const view = new DataView(bytes.buffer);
  view.setUint16(0, AF[address.family], true);
  view.setUint16(2, port);
  bytes.set(address.toBytes(), address.family === 4 ? 4 : 8);
  return bytes;
}
