import { type Bytes, IpAddress, type SocketAddress, socketAddress } from "../../../base/mod.ts";
import {
  AF_INET,
  AF_INET6,
  EAGAIN,
  EINPROGRESS,
  ENOBUFS,
  MSG_DONTWAIT,
  SO_MARK,
  SO_REUSEADDR,
  SOCK_CLOEXEC,
  SOCK_DGRAM,
  SOCK_NONBLOCK,
  SOCK_STREAM,
  SOL_SOCKET,
} from "../constants.ts";
import { closeDescriptor } from "../descriptor.ts";
import { check, isErrno, SyscallError } from "../errors.ts";
import { ffiBytes, lastErrno, libc } from "../libc.ts";
import { inNamespace, type NetworkNamespace } from "../namespaces/namespace.ts";
import { BATCH_DATAGRAMS, DatagramBatch, SOCKADDR_IN_BYTES } from "./datagram_batch.ts";
import { setBufferSize, setSocketOption } from "./socket_options.ts";

/** An IPv4 address of a namespace, and a port. */
export interface LocalAddress {
  /** The namespace that has the address; null: that of this process. */
  readonly namespace: NetworkNamespace | null;
  /** The address. */
  readonly ip: string;
  /** 1 … 65535, or 0 for any free port. */
  readonly port: number;
  /** The mark of the packets that are sent from it, for rules of nftables. */
  readonly mark?: number;
}

/** Callback for received datagrams. */
export type DatagramListener = (datagram: Bytes, from: SocketAddress) => void;

/** Sends datagrams from an address, and ends receiving them there. */
export interface DatagramChannel {
  /** Sends one datagram; false if the socket is closed or there is no route. UDP may lose any datagram. */
  send(datagram: Uint8Array, to: SocketAddress): boolean;
  /** Closing it again does nothing. */
  close(): void;
}

/** The layouts of `struct sockaddr_in` and `struct sockaddr_in6`. */
export const SOCKADDRS = {
  4: { domain: AF_INET, bytes: SOCKADDR_IN_BYTES, addressAt: 4, addressEnd: 8 },
  6: { domain: AF_INET6, bytes: 28, addressAt: 8, addressEnd: 24 },
} as const;

/** Maximum number of connections that wait to be accepted. */
const BACKLOG = 64;
/** Maximum size of the queue of a UDP socket: room for a burst of some 5,000 short datagrams. */
const QUEUE_BYTES = 2 << 20;
/** Maximum number of senders whose addresses are kept as text. */
const KNOWN_PEERS = 256;

/** All sockets share them, because receiving is synchronous. Made when needed: most commands open no socket. */
let batches: { readonly incoming: DatagramBatch; readonly outgoing: DatagramBatch } | undefined;

/** A UDP socket at an address of a namespace. */
export class UdpSocket {
  readonly fd: number;
  /** By their IPv4 addresses. */
  readonly #hosts = new Map<number, string>();
  /** While a listener runs: the sender of its datagram. */
  #sender: SocketAddress | null = null;
  /** The place of that datagram in its batch. */
  #slot = 0;
  #isClosed = false;

  /** @throws {SyscallError} `EADDRNOTAVAIL` when the namespace does not have the address */
  constructor(address: LocalAddress) {
    this.fd = openBound(address, SOCK_DGRAM);
  }

  /**
   * Calls `listener` for a batch of queued datagrams. Its replies to their senders leave in one system call, too.
   *
   * @returns whether more may be queued
   */
  receive(listener: DatagramListener): boolean {
    batches ??= { incoming: new DatagramBatch(), outgoing: new DatagramBatch() };
    const { incoming, outgoing } = batches;
    // Errors are about earlier datagrams, such as one that was sent to a closed port.
    const count = Math.max(0, incoming.receive(this.fd));
    for (this.#slot = 0; this.#slot < count && !this.#isClosed; this.#slot++) {
      const { ip, port } = incoming.sender(this.#slot);
      this.#sender = socketAddress(this.#hostOf(ip), port);
      listener(incoming.datagram(this.#slot), this.#sender);
    }
    this.#sender = null;
    outgoing.flush(this.fd);
    return count === BATCH_DATAGRAMS && !this.#isClosed;
  }

  /** As {@linkcode DatagramChannel.send}. */
  send(datagram: Uint8Array, to: SocketAddress): boolean {
    if (this.#isClosed) return false;
    if (to === this.#sender && batches !== undefined) {
      batches.outgoing.queue(this.fd, datagram, batches.incoming, this.#slot);
      return true;
    }
    const bytes = ffiBytes(datagram);
    const address = encodeAddress(to.host, to.port);
    const sent = libc.sendto(
      this.fd,
      bytes,
      BigInt(bytes.length),
      MSG_DONTWAIT,
      address,
      address.length,
    );
    return sent !== -1 || [EAGAIN, ENOBUFS].includes(lastErrno());
  }

  /** Sends what is queued, and nothing afterwards. Call it before the descriptor is closed. */
  end(): void {
    if (this.#sender !== null) batches?.outgoing.flush(this.fd);
    this.#isClosed = true;
  }

  #hostOf(ip: number): string {
    let host = this.#hosts.get(ip);
    if (host === undefined) {
      if (this.#hosts.size >= KNOWN_PEERS) this.#hosts.clear();
      host = [24, 16, 8, 0].map((shift) => ip >>> shift & 255).join(".");
      this.#hosts.set(ip, host);
    }
    return host;
  }
}

/**
 * Listens for TCP connections at an address of a namespace.
 *
 * @returns a descriptor for `listen({ fd })` of a `node:net` server, which closes it
 * @throws {SyscallError} `EADDRNOTAVAIL` when the namespace does not have the address
 */
export function listenTcp(address: LocalAddress): number {
  const fd = openBound(address, SOCK_STREAM);
  try {
    check(libc.listen(fd, BACKLOG), "listen", `${address.ip}:${address.port}`);
    return fd;
  } catch (error) {
    closeDescriptor(fd);
    throw error;
  }
}

/**
 * Begins a TCP connection from an address of a namespace.
 *
 * @returns a descriptor for `new Socket({ fd })` of `node:net`, which closes it and reports a later failure
 * @throws {SyscallError}
 */
export function connectTcp(from: LocalAddress, { host, port, address }: SocketAddress): number {
  const fd = openBound(from, SOCK_STREAM);
  try {
    check(libc.connect(fd, encodeAddress(host, port), SOCKADDR_IN_BYTES), "connect", address);
  } catch (error) {
    if (error instanceof SyscallError && error.errno === EINPROGRESS) return fd;
    closeDescriptor(fd);
    throw error;
  }
  return fd;
}

function openBound({ namespace, ip, port, mark }: LocalAddress, type: number): number {
  const flags = type | SOCK_CLOEXEC | SOCK_NONBLOCK;
  const open = () => check(libc.socket(AF_INET, flags, 0), "socket", "inet");
  const fd = namespace === null ? open() : inNamespace(namespace, open);
  try {
    // Connections of an earlier process may still be in the state TIME_WAIT.
    if (type === SOCK_STREAM) setSocketOption(fd, SOL_SOCKET, SO_REUSEADDR, 1, "SO_REUSEADDR");
    else enlargeQueue(fd);
    if (mark !== undefined) setSocketOption(fd, SOL_SOCKET, SO_MARK, mark, "SO_MARK");
    check(libc.bind(fd, encodeAddress(ip, port), SOCKADDR_IN_BYTES), "bind", `${ip}:${port}`);
    return fd;
  } catch (error) {
    closeDescriptor(fd);
    throw error;
  }
}

/** Gives a socket room for a burst. */
export function enlargeQueue(fd: number, bytes = QUEUE_BYTES): void {
  try {
    setBufferSize(fd, "receive", bytes);
  } catch (error) {
    // A plain user keeps the usual size.
    if (!isErrno(error, "EPERM")) throw error;
  }
}

/** `struct sockaddr_in` or `struct sockaddr_in6`. */
export function encodeAddress(ip: string, port: number): Bytes {
  const parsed = IpAddress.parse(ip);
  const { domain, bytes, addressAt } = SOCKADDRS[parsed.family];
  const address = new Uint8Array(bytes);
  const view = new DataView(address.buffer);
  view.setUint16(0, domain, true);
  view.setUint16(2, port);
  address.set(parsed.toBytes(), addressAt);
  return address;
}
