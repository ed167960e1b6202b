import { type Bytes, IpAddress, type SocketAddress, socketAddress } from "../../../base/mod.ts";
import { IPPROTO_ESP } from "../../netlink/mod.ts";
import {
  BPF_JMP_JEQ_K,
  BPF_LD_W_IND,
  BPF_LDX_B_MSH,
  BPF_LDX_W_IMM,
  BPF_RET_K,
  SOCK_CLOEXEC,
  SOCK_RAW,
} from "../constants.ts";
import { closeDescriptor } from "../descriptor.ts";
import { check } from "../errors.ts";
import { libc } from "../libc.ts";
import { encodeAddress, SOCKADDRS } from "./inet_socket.ts";
import { AddressedMessages } from "./own_address.ts";
import { attachFilter } from "./socket_filter.ts";

/** Maximum length of a packet, with its IP header. */
const MAX_PACKET_BYTES = 128;

/** The ESP packets that a socket receives. */
export interface EspSelector {
  /** An address of this host. */
  readonly address: IpAddress;
  /** Must not be the SPI of an SA. */
  readonly spi: number;
}

/** Gets a packet from its SPI on. The sender's port is 0. */
export type EspListener = (packet: Bytes, from: SocketAddress) => void;

/**
 * Sends and receives raw ESP (raw(7)). The packets pass the host's firewall, and need no IPsec in the kernel.
 * A kernel with IPsec also counts each received packet as `XfrmInNoStates`.
 */
export class EspSocket {
  /** The caller closes it. */
  readonly fd: number;
  readonly #address: IpAddress;
  readonly #messages: AddressedMessages;

  /** @throws {SyscallError} `EPERM` without `CAP_NET_RAW`, `EADDRNOTAVAIL` if the host lacks the address */
  constructor({ address, spi }: EspSelector) {
    const { family } = this.#address = address;
    const fd = libc.socket(SOCKADDRS[family].domain, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_ESP);
    this.fd = check(fd, "socket", "raw ESP");
    try {
      attachFilter(fd, [
        // Only an IPv4 socket sees the IP header.
        { code: family === 4 ? BPF_LDX_B_MSH : BPF_LDX_W_IMM, otherwise: 0, operand: 0 },
        { code: BPF_LD_W_IND, otherwise: 0, operand: 0 },
        { code: BPF_JMP_JEQ_K, otherwise: 1, operand: spi },
        { code: BPF_RET_K, otherwise: 0, operand: MAX_PACKET_BYTES },
        { code: BPF_RET_K, otherwise: 0, operand: 0 },
      ]);
      const own = encodeAddress(`${address}`, 0);
      check(libc.bind(fd, own, own.length), "bind", `${address}`);
      this.#messages = new AddressedMessages(fd, family, MAX_PACKET_BYTES);
    } catch (error) {
      closeDescriptor(fd);
      throw error;
    }
  }

  /** Takes one packet from the queue. @returns false if there was none */
  receive(listener: EspListener): boolean {
    const received = this.#messages.receive();
    if (received === null) return false;
    const { packet, from } = received;
    const espAt = from.family === 4 ? ((packet[0] ?? 0) & 15) * 4 : 0;
    listener(packet.slice(espAt), socketAddress(`${from}`, 0));
    return true;
  }

  /** @returns false if there is no route, or the host's firewall drops the packet */
  send(packet: Uint8Array, { host }: SocketAddress): boolean {
    const [from, to] = [this.#address, IpAddress.parse(host)];
    return to.family === from.family && this.#messages.send({ packet: packet.slice(), from, to });
  }
}
