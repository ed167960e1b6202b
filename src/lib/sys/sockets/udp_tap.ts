import { type Bytes, IpAddress, socketAddress } from "../../../base/mod.ts";
import {
  AF_PACKET,
  BPF_JMP_JEQ_K,
  BPF_LD_H_IND,
  BPF_LD_W_IND,
  BPF_LDX_B_MSH,
  BPF_LDX_W_IMM,
  BPF_RET_K,
  ETH_P_IP,
  ETH_P_IPV6,
  IPPROTO_UDP,
  MSG_DONTWAIT,
  SOCK_CLOEXEC,
  SOCK_DGRAM,
} from "../constants.ts";
import { closeDescriptor } from "../descriptor.ts";
import { check } from "../errors.ts";
import { libc } from "../libc.ts";
import { type DatagramChannel, type DatagramListener, encodeAddress } from "./inet_socket.ts";
import { RawUdpSocket } from "./raw_udp_socket.ts";
import { attachFilter } from "./socket_filter.ts";

/** A UDP port at one address of this process's namespace, and the datagrams there that are meant for this process. */
export interface TappedPort {
  /** An address of this host. */
  readonly address: IpAddress;
  /** 1 … 65535. */
  readonly port: number;
  /** Their first four bytes, big endian. */
  readonly magic: number;
}

/** Where the fields of an IP header are. Packets with extension headers of IPv6 are left out. */
const HEADERS = {
  4: { etherType: ETH_P_IP, protocolAt: 9, sourceAt: 12, addressBytes: 4 },
  6: { etherType: ETH_P_IPV6, protocolAt: 6, sourceAt: 8, addressBytes: 16 },
} as const;
const IPV6_HEADER_BYTES = 40;
const UDP_HEADER_BYTES = 8;
/** struct sockaddr_ll, see `packet_socket.ts`. */
const SOCKADDR_LL_BYTES = 20;
/** Maximum length of a received packet. The kernel cuts longer ones short, and they are left out. */
const MAX_PACKET_BYTES = 512;

/**
 * Like {@linkcode RawUdpSocket}, but it gets its copies before the firewall (packet(7)), and sends from one address. The
 * kernel runs the filter for every packet that arrives, so it is for seconds only.
 */
export class UdpTap implements Pick<DatagramChannel, "send"> {
  /** The descriptor that receives. The caller closes it. */
  readonly fd: number;
  readonly #tapped: TappedPort;
  readonly #sender: RawUdpSocket;

  /** @throws {SyscallError} `EPERM` without `CAP_NET_RAW`, `EADDRNOTAVAIL` if the host lacks the address */
  constructor(tapped: TappedPort) {
    const { address, port, magic } = this.#tapped = tapped;
    const { family } = address;
    this.#sender = new RawUdpSocket({ namespace: null, family, port, magic });
    let fd = -1;
    try {
      const source = encodeAddress(`${address}`, 0);
      check(libc.bind(this.#sender.fd, source, source.length), "bind", `${address}`);
      // Protocol 0: the socket receives nothing before the filter is installed.
      fd = check(libc.socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0), "socket", "packet");
      attachFilter(fd, [
        family === 4
          ? { code: BPF_LDX_B_MSH, otherwise: 0, operand: 0 }
          : { code: BPF_LDX_W_IMM, otherwise: 0, operand: IPV6_HEADER_BYTES },
        { code: BPF_LD_H_IND, otherwise: 0, operand: 2 },
        { code: BPF_JMP_JEQ_K, otherwise: 3, operand: port },
        { code: BPF_LD_W_IND, otherwise: 0, operand: UDP_HEADER_BYTES },
        { code: BPF_JMP_JEQ_K, otherwise: 1, operand: magic },
        { code: BPF_RET_K, otherwise: 0, operand: MAX_PACKET_BYTES },
        { code: BPF_RET_K, otherwise: 0, operand: 0 },
      ]);
      const everyInterface = new Uint8Array(SOCKADDR_LL_BYTES);
      const view = new DataView(everyInterface.buffer);
      view.setUint16(0, AF_PACKET, true);
      view.setUint16(2, HEADERS[family].etherType);
      check(libc.bind(fd, everyInterface, SOCKADDR_LL_BYTES), "bind", "packet");
    } catch (error) {
      if (fd !== -1) closeDescriptor(fd);
      this.closeSender();
      throw error;
    }
    this.fd = fd;
  }

  /** Takes one packet from the queue. @returns false if there was none */
  receive(listener: DatagramListener): boolean {
    const packet: Bytes = new Uint8Array(MAX_PACKET_BYTES);
    const got = libc.recvfrom(this.fd, packet, BigInt(packet.length), MSG_DONTWAIT, null, null);
    if (got === -1) return false;
    const { address } = this.#tapped;
    const { protocolAt, sourceAt, addressBytes } = HEADERS[address.family];
    const view = new DataView(packet.buffer);
    const addressAt = (at: number) => IpAddress.fromBytes(packet.subarray(at, at + addressBytes));
    const udpAt = address.family === 4 ? (view.getUint8(0) & 15) * 4 : IPV6_HEADER_BYTES;
    // A short frame is padded, so the length is that of the UDP header.
    const end = udpAt + view.getUint16(udpAt + 4);
    const isMeant = view.getUint8(protocolAt) === IPPROTO_UDP && end <= got &&
      addressAt(sourceAt + addressBytes).equals(address);
    if (isMeant) {
      const sender = socketAddress(`${addressAt(sourceAt)}`, view.getUint16(udpAt));
      listener(packet.slice(udpAt + UDP_HEADER_BYTES, end), sender);
    }
    return true;
  }

  /** As {@linkcode DatagramChannel.send}. */
  send(...[datagram, to]: Parameters<DatagramChannel["send"]>): boolean {
    return this.#sender.send(datagram, to, `${this.#tapped.address}`);
  }

  /** Closes the descriptor that sends. Call it once. */
  closeSender(): void {
    closeDescriptor(this.#sender.fd);
  }
}
