import {
  AF_INET,
  AF_INET6,
  BPF_RET_K,
  IPPROTO_IPV6,
  IPV6_V6ONLY,
  SO_REUSEADDR,
  SOCK_CLOEXEC,
  SOCK_DGRAM,
  SOCK_STREAM,
  SOL_SOCKET,
} from "../constants.ts";
import { closeDescriptor } from "../descriptor.ts";
import { check, isErrno } from "../errors.ts";
import { libc } from "../libc.ts";
import { inNamespace, type NetworkNamespace } from "../namespaces/namespace.ts";
import { encodeAddress } from "./inet_socket.ts";
import { setSocketOption } from "./socket_options.ts";
import { attachFilter } from "./socket_filter.ts";

/** Which port to hold. */
export interface PortToHold {
  /** Namespace of the address. */
  readonly namespace: NetworkNamespace;
  /** Each protocol has its own ports. */
  readonly protocol: "tcp" | "udp";
  /** Null for every IPv4 address, `::` for every IPv6 address. */
  readonly address: string | null;
  /** 1 … 65535. */
  readonly port: number;
}

/**
 * Holds a port.
 *
 * @returns `taken` when a program has it, `no-address` when the namespace does not have the address
 * @throws {SyscallError} for any other reason
 */
export function holdPort(port: PortToHold): PortSocket | "taken" | "no-address" {
  try {
    return new PortSocket(port);
  } catch (error) {
    if (isErrno(error, "EADDRINUSE")) return "taken";
    if (isErrno(error, "EADDRNOTAVAIL") || isErrno(error, "EAFNOSUPPORT")) return "no-address";
    throw error;
  }
}

/**
 * A port that no other program can have. Packets that come to it are dropped without an answer.
 *
 * A TCP socket that is bound and does not listen would be simpler. But it could not be bound for a minute after a
 * server on this port has ended, while the kernel keeps the server's last connections (`TIME_WAIT`).
 */
export class PortSocket implements Disposable {
  readonly #fd: number;
  #closed = false;

  /** Opens it. @throws {SyscallError} */
  constructor({ namespace, protocol, address, port }: PortToHold) {
    const isTcp = protocol === "tcp";
    const isIpv6 = address?.includes(":") === true;
    const what = `${protocol} port ${port}`;
    const type = isTcp ? SOCK_STREAM : SOCK_DGRAM;
    this.#fd = inNamespace(
      namespace,
      () => check(libc.socket(isIpv6 ? AF_INET6 : AF_INET, type | SOCK_CLOEXEC, 0), "socket", what),
    );
    try {
      attachFilter(this.#fd, [{ code: BPF_RET_K, otherwise: 0, operand: 0 }]);
      // With UDP, it would let two programs have the port.
      if (isTcp) setSocketOption(this.#fd, SOL_SOCKET, SO_REUSEADDR, 1, "SO_REUSEADDR");
      // The port of IPv4 is held apart, or belongs to a different program.
      if (isIpv6) setSocketOption(this.#fd, IPPROTO_IPV6, IPV6_V6ONLY, 1, "IPV6_V6ONLY");
      const socketAddress = encodeAddress(address ?? "0.0.0.0", port);
      check(libc.bind(this.#fd, socketAddress, socketAddress.length), "bind", what);
      if (isTcp) check(libc.listen(this.#fd, 0), "listen", what);
    } catch (error) {
      closeDescriptor(this.#fd);
      throw error;
    }
  }

  /** Gives the port back. Closing it again does nothing. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    closeDescriptor(this.#fd);
  }

  /** For `using`. */
  [Symbol.dispose](): void {
    this.close();
  }
}
