import type { Bytes } from "../../../base/mod.ts";
import { OverrunError, type Transport } from "../../netlink/mod.ts";
import {
  AF_NETLINK,
  EMSGSIZE,
  NETLINK_ADD_MEMBERSHIP,
  NETLINK_CAP_ACK,
  NETLINK_EXT_ACK,
  NETLINK_GENERIC,
  NETLINK_GET_STRICT_CHK,
  NETLINK_NETFILTER,
  NETLINK_ROUTE,
  NETLINK_XFRM,
  SOCK_CLOEXEC,
  SOCK_RAW,
  SOL_NETLINK,
} from "../constants.ts";
import { closeDescriptor } from "../descriptor.ts";
import { check, isErrno, SyscallError } from "../errors.ts";
import { ffiBytes, libc, pinnedBytes } from "../libc.ts";
import { inNamespace, type NetworkNamespace } from "../namespaces/namespace.ts";
import { type Datagram, receiveDatagrams, visitDatagrams } from "./netlink_receiver.ts";
import { setBufferSize, setSocketOption } from "./socket_options.ts";

/** `route`: links, addresses, routes, neighbours. `xfrm`: IPsec. `netfilter`: nf_tables. `generic`: WireGuard. */
export type NetlinkFamily = "route" | "xfrm" | "netfilter" | "generic";

const PROTOCOLS: Readonly<Record<NetlinkFamily, number>> = {
  route: NETLINK_ROUTE,
  xfrm: NETLINK_XFRM,
  netfilter: NETLINK_NETFILTER,
  generic: NETLINK_GENERIC,
};

/** Family and namespace of a netlink socket. */
export interface NetlinkSocketOptions {
  /** The netlink family. */
  readonly family: NetlinkFamily;
  /** Its network namespace; by default that of this thread. */
  readonly namespace?: NetworkNamespace;
}

/**
 * Size of the send and receive buffers. It holds 16,000 acks, or a burst of thousands of notifications; the
 * default holds 256 acks. The kernel takes memory only for queued datagrams.
 */
const SOCKET_BUFFER_BYTES = 8 << 20;

/** struct sockaddr_nl: u16 family, u16 zero, u32 port ID, u32 groups. */
const SOCKADDR_NL_BYTES = 12;
/** Maximum length of arrays that V8 keeps in its heap, and so may move (`typed_array_max_size_in_heap`). */
const MOVED_BYTES = 64;
const NOTHING: readonly Datagram[] = [];

/** One netlink socket, for `src/lib/netlink`. */
export class NetlinkSocket implements Transport, Disposable {
  readonly portId: number;
  readonly #fd: number;
  /** Datagrams that one call received; `#next` is the index of the next one to return. */
  #received = NOTHING;
  #next = 0;
  #sending = 0;
  #closed = false;

  /** Takes over `fd`, a bound netlink socket. */
  constructor(fd: number) {
    this.#fd = fd;
    this.portId = readPortId(fd);
  }

  /** Also receives the messages of a multicast group from now on. They wait until they are read. @throws {SyscallError} */
  join(group: number): void {
    this.#assertOpen();
    setSocketOption(this.#fd, SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, group, "NETLINK_ADD_MEMBERSHIP");
  }

  /** See {@linkcode Transport.send}. @throws {SyscallError} */
  send(datagram: Uint8Array): void {
    this.#assertOpen();
    sendNow(this.#fd, ffiBytes(datagram));
  }

  /** See {@linkcode Transport.sendOffThread}. @throws {SyscallError} as a rejection */
  async sendOffThread(datagram: Uint8Array): Promise<void> {
    this.#assertOpen();
    const copy = pinned(datagram);
    this.#sending++;
    try {
      const sent = await libc.sendOffThread(this.#fd, copy, BigInt(copy.length), 0);
      // The errno stayed on the other thread. The kernel has not handled a refused datagram, so
      // it is safe to send it again here. This either works or fails with the errno.
      if (sent === -1) sendNow(this.#fd, copy);
    } finally {
      this.#sending--;
      if (this.#closed && this.#sending === 0) closeDescriptor(this.#fd);
    }
  }

  /**
   * See {@linkcode Transport.receive}. The caller may keep the bytes.
   *
   * @throws {OverrunError}
   * @throws {SyscallError}
   */
  receive(): Bytes | null {
    this.#assertOpen();
    if (this.#received.length === 0) this.#received = orOverrun(() => receiveDatagrams(this.#fd));
    const datagram = this.#received[this.#next++];
    // Parts of dumps are long, so do not keep datagrams that were returned.
    if (this.#next >= this.#received.length) {
      this.#received = NOTHING;
      this.#next = 0;
    }
    return datagram === undefined ? null : wholeOf(datagram);
  }

  /** See {@linkcode Transport.visit}. @throws {OverrunError} @throws {SyscallError} */
  visit(visit: (datagram: Uint8Array) => void): boolean {
    if (this.#received.length > 0) {
      visit(this.receive() ?? new Uint8Array());
      return true;
    }
    this.#assertOpen();
    return orOverrun(() => visitDatagrams(this.#fd, (datagram) => visit(wholeOf(datagram))));
  }

  /** Closes the socket. If a datagram is being sent off the thread, the descriptor is closed after that. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    if (this.#sending === 0) closeDescriptor(this.#fd);
  }

  /** For `using`. */
  [Symbol.dispose](): void {
    this.close();
  }

  #assertOpen(): void {
    if (this.#closed) throw new TypeError("Cannot use a netlink socket: it is closed");
  }
}

/**
 * Opens a netlink socket with extended acks, short acks (they do not repeat the request) and strict checking.
 * Without strict checking the kernel ignores the filters of a dump.
 *
 * @throws {SyscallError}
 */
export function openNetlinkSocket(options: NetlinkSocketOptions): NetlinkSocket {
  const fd = openNetlinkDescriptor(options);
  try {
    return new NetlinkSocket(fd);
  } catch (error) {
    closeDescriptor(fd);
    throw error;
  }
}

/** The descriptor of a bound netlink socket with all options set. @throws {SyscallError} */
export function openNetlinkDescriptor(options: NetlinkSocketOptions): number {
  const open = () =>
    check(
      libc.socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, PROTOCOLS[options.family]),
      "socket",
      `netlink ${options.family}`,
    );
  const { namespace } = options;
  const fd = namespace === undefined ? open() : inNamespace(namespace, open);
  try {
    setBufferSize(fd, "receive", SOCKET_BUFFER_BYTES);
    // The kernel refuses a datagram that is longer than this buffer, and a batch is one datagram.
    setBufferSize(fd, "send", SOCKET_BUFFER_BYTES);
    setSocketOption(fd, SOL_NETLINK, NETLINK_EXT_ACK, 1, "NETLINK_EXT_ACK");
    setSocketOption(fd, SOL_NETLINK, NETLINK_CAP_ACK, 1, "NETLINK_CAP_ACK");
    setSocketOption(fd, SOL_NETLINK, NETLINK_GET_STRICT_CHK, 1, "NETLINK_GET_STRICT_CHK");
    const address = new Uint8Array(SOCKADDR_NL_BYTES);
    new DataView(address.buffer).setUint16(0, AF_NETLINK, true);
    check(libc.bind(fd, address, SOCKADDR_NL_BYTES), "bind", `netlink ${options.family}`);
    return fd;
  } catch (error) {
    closeDescriptor(fd);
    throw error;
  }
}

/** The same bytes at an address that V8 does not change. Only arrays of up to 64 bytes are copied for that. */
function pinned(datagram: Uint8Array): Bytes {
  const bytes = ffiBytes(datagram);
  if (bytes.length > MOVED_BYTES) return bytes;
  const copy = pinnedBytes(datagram.length);
  copy.set(datagram);
  return copy;
}

function sendNow(fd: number, datagram: Bytes): void {
  check(libc.send(fd, datagram, BigInt(datagram.length), 0), "send", "netlink request");
}

function readPortId(fd: number): number {
  const address = new Uint8Array(SOCKADDR_NL_BYTES);
  const length = new Uint8Array(new Uint32Array([SOCKADDR_NL_BYTES]).buffer);
  check(libc.getsockname(fd, address, length), "getsockname", "netlink");
  return new DataView(address.buffer).getUint32(4, true);
}

function wholeOf({ bytes, length }: Datagram): Bytes {
  if (length <= bytes.length) return bytes;
  throw new SyscallError("recvmmsg", EMSGSIZE, `netlink datagram of ${length} bytes`);
}

/** @throws {OverrunError} instead of the kernel's `ENOBUFS` */
function orOverrun<T>(receive: () => T): T {
  try {
    return receive();
  } catch (cause) {
    if (!isErrno(cause, "ENOBUFS")) throw cause;
    throw new OverrunError({ cause });
  }
}
