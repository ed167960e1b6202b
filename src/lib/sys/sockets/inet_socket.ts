import { type Bytes, IpAddress, type SocketAddress, socketAddress } from "../../../base/mod.ts";
import {
  AF_INET,
  EINPROGRESS,
  MSG_DONTWAIT,
  SO_REUSEADDR,
  SOCK_CLOEXEC,
  SOCK_DGRAM,
  SOCK_NONBLOCK,
  SOCK_STREAM,
  SOL_SOCKET,
} from "../constants.ts";
import { closeDescriptor } from "../descriptor.ts";
import { check, SyscallError } from "../errors.ts";
import { ffiBytes, libc } from "../libc.ts";
import { inNamespace, type NetworkNamespace } from "../namespaces/namespace.ts";
import { setSocketOption } from "./netlink_socket.ts";

/** An IPv4 address of a namespace, and a port. */
export interface LocalAddress {
  /** The namespace that has the address. */
  readonly namespace: NetworkNamespace;
  /** The address. */
  readonly ip: string;
  /** 1 … 65535, or 0 for any free port. */
  readonly port: number;
}

/** Callback for received datagrams. */
export type DatagramListener = (datagram: Bytes, from: SocketAddress) => void;

/** Sends datagrams from an address, and ends receiving them there. */
export interface DatagramChannel {
  /** Sends one datagram; drops it if the socket is closed or the kernel refuses it. UDP may lose any datagram. */
  send(datagram: Uint8Array, to: SocketAddress): void;
  /** Closing it again does nothing. */
  close(): void;
}

/** struct sockaddr_in: u16 family, u16be port, 4 bytes address, 8 bytes padding. */
const SOCKADDR_IN_BYTES = 16;
/** Maximum number of connections that wait to be accepted. */
const BACKLOG = 64;
/** Longer than any datagram. All sockets share it, because receiving is synchronous. */
const receiveBuffer = new Uint8Array(64 * 1024);
const senderAddress = new Uint8Array(SOCKADDR_IN_BYTES);
const senderLength = new Uint32Array(1);

/** A UDP socket at an address of a namespace. */
export class UdpSocket {
  readonly fd: number;

  /** @throws {SyscallError} `EADDRNOTAVAIL` when the namespace does not have the address */
  constructor(address: LocalAddress) {
    this.fd = openBound(address, SOCK_DGRAM);
  }

  /** The next queued datagram, or null. */
  receive(): { readonly datagram: Bytes; readonly from: SocketAddress } | null {
    const { length } = receiveBuffer;
    senderLength[0] = SOCKADDR_IN_BYTES;
    const got = libc.recvfrom(
      this.fd,
      receiveBuffer,
      BigInt(length),
      MSG_DONTWAIT,
      senderAddress,
      senderLength,
    );
    // Errors are about earlier datagrams, such as one that was sent to a closed port.
    if (got === -1) return null;
    const port = new DataView(senderAddress.buffer).getUint16(2);
    const ip = IpAddress.fromBytes(senderAddress.subarray(4, 8));
    return { datagram: receiveBuffer.slice(0, got), from: socketAddress(`${ip}`, port) };
  }

  /** As {@linkcode DatagramChannel.send} while the socket is open. */
  send(datagram: Uint8Array, { host, port }: SocketAddress): void {
    const bytes = ffiBytes(datagram);
    const to = encodeAddress(host, port);
    libc.sendto(this.fd, bytes, BigInt(bytes.length), MSG_DONTWAIT, to, to.length);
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

function openBound({ namespace, ip, port }: LocalAddress, type: number): number {
  const flags = type | SOCK_CLOEXEC | SOCK_NONBLOCK;
  const fd = inNamespace(namespace, () => check(libc.socket(AF_INET, flags, 0), "socket", "inet"));
  try {
    // Connections of an earlier process may still be in the state TIME_WAIT.
    if (type === SOCK_STREAM) setSocketOption(fd, SOL_SOCKET, SO_REUSEADDR, 1, "SO_REUSEADDR");
    check(libc.bind(fd, encodeAddress(ip, port), SOCKADDR_IN_BYTES), "bind", `${ip}:${port}`);
    return fd;
  } catch (error) {
    closeDescriptor(fd);
    throw error;
  }
}

function encodeAddress(ip: string, port: number): Bytes {
  const address = new Uint8Array(SOCKADDR_IN_BYTES);
  const view = new DataView(address.buffer);
  view.setUint16(0, AF_INET, true);
  view.setUint16(2, port);
  address.set(IpAddress.parse(ip).toBytes(), 4);
  return address;
}
