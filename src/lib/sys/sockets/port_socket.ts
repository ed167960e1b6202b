import { IpAddress } from "../../../base/mod.ts";
import {
  AF_INET,
  BPF_RET_K,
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
import { setSocketOption } from "./netlink_socket.ts";
import { attachFilter } from "./socket_filter.ts";

/** Which port to hold. */
export interface PortToHold {
  /** Namespace of the address. */
  readonly namespace: NetworkNamespace;
  /** Each protocol has its own ports. */
  readonly protocol: "tcp" | "udp";
  /** An IPv4 address; null for every address. */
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
    if (isErrno(error, "EADDRNOTAVAIL")) return "no-address";
    throw error;
  }
}

/** struct sockaddr_in: u16 family, u16be port, 4 bytes address, 8 bytes padding. */
const SOCKADDR_IN_BYTES = 16;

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
    const what = `${protocol} port ${port}`;
    const type = isTcp ? SOCK_STREAM : SOCK_DGRAM;
    this.#fd = inNamespace(
      namespace,
      () => check(libc.socket(AF_INET, type | SOCK_CLOEXEC, 0), "socket", what),
    );
    try {
      attachFilter(this.#fd, [{ code: BPF_RET_K, otherwise: 0, operand: 0 }]);
      // With UDP, it would let two programs have the port.
      if (isTcp) setSocketOption(this.#fd, SOL_SOCKET, SO_REUSEADDR, 1, "SO_REUSEADDR");
      const socketAddress = new Uint8Array(SOCKADDR_IN_BYTES);
      const view = new DataView(socketAddress.buffer);
      view.setUint16(0, AF_INET, true);
      view.setUint16(2, port);
      if (address !== null) socketAddress.set(IpAddress.parse(address).toBytes(), 4);
      check(libc.bind(this.#fd, socketAddress, SOCKADDR_IN_BYTES), "bind", what);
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
