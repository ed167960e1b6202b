import type { Bytes, IpAddress } from "../../../base/mod.ts";
import {
  EAGAIN,
  EINPROGRESS,
  IPPROTO_ICMP,
  IPPROTO_TCP,
  MSG_NOSIGNAL,
  SHUT_WR,
  SO_LINGER,
  SOCK_CLOEXEC,
  SOCK_DGRAM,
  SOCK_NONBLOCK,
  SOCK_RAW,
  SOCK_STREAM,
  SOL_SOCKET,
  TCP_ESTABLISHED,
  TCP_FIN_WAIT2,
  TCP_INFO,
  TCP_QUEUE_SEQ,
  TCP_REPAIR,
  TCP_REPAIR_QUEUE,
  TCP_SEND_QUEUE,
} from "../constants.ts";
import { closeDescriptor } from "../descriptor.ts";
import { check } from "../errors.ts";
import { lastErrno, libc } from "../libc.ts";
import { inNamespace, type NetworkNamespace } from "../namespaces/namespace.ts";
import { encodeAddress, SOCKADDRS } from "./inet_socket.ts";
import { setSocketOption } from "./socket_options.ts";

/** Where a {@linkcode ClientSocket} connects to. */
export interface ClientTarget {
  /** The transport. `icmp` opens a raw IPv4 socket, which receives packets with their IP header. */
  readonly protocol: "tcp" | "udp" | "icmp";
  /** Of either family. */
  readonly address: IpAddress;
  /** 1 … 65535; 0 for ICMP. */
  readonly port: number;
  /** The sequence number of the SYN, not 0. It needs `CAP_NET_ADMIN`. Absent: the kernel chooses it. */
  readonly firstSequence?: number;
}

const SOCKET_TYPES = { tcp: SOCK_STREAM, udp: SOCK_DGRAM, icmp: SOCK_RAW } as const;

/** Maximum number of bytes that one call receives. */
const RECEIVED_BYTES = 16_384;

/** A socket as a client in a namespace opens it. No call waits. */
export class ClientSocket implements Disposable {
  #fd: number;

  /** Begins to connect. @throws {SyscallError} without a free port, `EADDRNOTAVAIL` for TCP and `EAGAIN` for UDP */
  constructor(
    namespace: NetworkNamespace,
    { protocol, address, port, firstSequence }: ClientTarget,
  ) {
    const type = SOCKET_TYPES[protocol] | SOCK_CLOEXEC | SOCK_NONBLOCK;
    const { domain } = SOCKADDRS[address.family];
    this.#fd = inNamespace(
      namespace,
      () =>
        check(
          libc.socket(domain, type, protocol === "icmp" ? IPPROTO_ICMP : 0),
          "socket",
          protocol,
        ),
    );
    try {
      if (firstSequence !== undefined) this.#beginAt(firstSequence);
      const peer = encodeAddress(`${address}`, port);
      const result = libc.connect(this.#fd, peer, peer.length);
      if (lastErrno() !== EINPROGRESS) check(result, "connect", `${address}`);
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Sends a datagram. @throws {SyscallError} */
  send(bytes: Bytes): void {
    check(libc.send(this.#fd, bytes, BigInt(bytes.length), MSG_NOSIGNAL), "send");
  }

  /** Null: nothing has come. Empty: the peer has closed. @throws {SyscallError} when the connection has failed */
  receive(): Bytes | null {
    const bytes = new Uint8Array(RECEIVED_BYTES);
    const count = libc.recvfrom(this.#fd, bytes, BigInt(bytes.length), 0, null, null);
    if (count === -1 && lastErrno() === EAGAIN) return null;
    return bytes.subarray(0, check(count, "recvfrom"));
  }

  /** The state of TCP (RFC 9293, section 3.3.2). @throws {SyscallError} */
  tcpState(): "established" | "fin-wait-2" | "other" {
    // The state is the first byte of `struct tcp_info`.
    const [info, length] = [new Uint8Array(1), new Uint8Array(Uint32Array.of(1).buffer)];
    check(libc.getsockopt(this.#fd, IPPROTO_TCP, TCP_INFO, info, length), "getsockopt", "TCP_INFO");
    if (info[0] === TCP_ESTABLISHED) return "established";
    return info[0] === TCP_FIN_WAIT2 ? "fin-wait-2" : "other";
  }

  /** Sends a FIN. If the connection has just failed, {@linkcode ClientSocket.receive} says why. */
  finish(): void {
    libc.shutdown(this.#fd, SHUT_WR);
  }

  /** Closes it by a reset, so that the kernel repeats no packet afterwards. */
  abort(): void {
    const linger = new Uint8Array(Int32Array.of(1, 0).buffer);
    libc.setsockopt(this.#fd, SOL_SOCKET, SO_LINGER, linger, linger.length);
    this.close();
  }

  /** Closing it again does nothing. */
  close(): void {
    if (this.#fd !== -1) closeDescriptor(this.#fd);
    this.#fd = -1;
  }

  /** For `using`. */
  [Symbol.dispose](): void {
    this.close();
  }

  /** `tcp_v4_connect` and `tcp_v6_connect` keep a number that is set. Outside repair mode, the handshake is an ordinary one. */
  #beginAt(sequence: number): void {
    setSocketOption(this.#fd, IPPROTO_TCP, TCP_REPAIR, 1, "TCP_REPAIR");
    setSocketOption(this.#fd, IPPROTO_TCP, TCP_REPAIR_QUEUE, TCP_SEND_QUEUE, "TCP_REPAIR_QUEUE");
    setSocketOption(this.#fd, IPPROTO_TCP, TCP_QUEUE_SEQ, sequence, "TCP_QUEUE_SEQ");
    setSocketOption(this.#fd, IPPROTO_TCP, TCP_REPAIR, 0, "TCP_REPAIR");
  }
}
