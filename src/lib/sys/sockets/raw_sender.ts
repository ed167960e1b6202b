import type { IpAddress } from "../../../base/mod.ts";
import {
  BPF_RET_K,
  IP_MTU_DISCOVER,
  IP_PMTUDISC_DO,
  IPPROTO_IP,
  IPPROTO_IPV6,
  IPV6_MTU_DISCOVER,
  MSG_DONTWAIT,
  SOCK_CLOEXEC,
  SOCK_RAW,
} from "../constants.ts";
import { closeDescriptor } from "../descriptor.ts";
import { check } from "../errors.ts";
import { ffiBytes, libc } from "../libc.ts";
import { inNamespace, type NetworkNamespace } from "../namespaces/namespace.ts";
import { encodeAddress, SOCKADDRS } from "./inet_socket.ts";
import { setSocketOption } from "./socket_options.ts";
import { attachFilter } from "./socket_filter.ts";

/**
 * Sends packets of one IP protocol from an address of a namespace, and receives nothing. The kernel makes the IP header.
 * The packets take the routes and meet the firewall as those of any socket do, and are never cut into fragments.
 */
export class RawSender implements Disposable {
  readonly #fd: number;
  #isClosed = false;

  /** Opens it. @throws {SyscallError} `EPERM` without `CAP_NET_RAW` */
  constructor(namespace: NetworkNamespace, source: IpAddress, protocol: number) {
    const { domain } = SOCKADDRS[source.family];
    this.#fd = inNamespace(
      namespace,
      () => check(libc.socket(domain, SOCK_RAW | SOCK_CLOEXEC, protocol), "socket", "raw"),
    );
    try {
      attachFilter(this.#fd, [{ code: BPF_RET_K, otherwise: 0, operand: 0 }]);
      const [level, option] = source.family === 4
        ? [IPPROTO_IP, IP_MTU_DISCOVER]
        : [IPPROTO_IPV6, IPV6_MTU_DISCOVER];
      setSocketOption(this.#fd, level, option, IP_PMTUDISC_DO, "IP_MTU_DISCOVER");
      const address = encodeAddress(`${source}`, 0);
      check(libc.bind(this.#fd, address, address.length), "bind", `${source}`);
    } catch (error) {
      closeDescriptor(this.#fd);
      throw error;
    }
  }

  /** Sends what follows the IP header. @throws {SyscallError} `EPERM` if the firewall drops it, `EMSGSIZE` above the path's MTU */
  send(payload: Uint8Array, destination: IpAddress): void {
    if (this.#isClosed) throw new TypeError("Cannot send a packet: the socket is closed");
    const [bytes, address] = [ffiBytes(payload), encodeAddress(`${destination}`, 0)];
    check(
      libc.sendto(this.#fd, bytes, BigInt(bytes.length), MSG_DONTWAIT, address, address.length),
      "sendto",
      `${destination}`,
    );
  }

  /** Closing it again does nothing. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    closeDescriptor(this.#fd);
  }

  /** For `using`. */
  [Symbol.dispose](): void {
    this.close();
  }
}
