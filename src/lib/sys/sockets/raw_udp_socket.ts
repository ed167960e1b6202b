import { type Bytes, IpAddress, type IpFamily, socketAddress } from "../../../base/mod.ts";
import {
  BPF_JMP_JEQ_K,
  BPF_LD_H_IND,
  BPF_LD_W_IND,
  BPF_LDX_B_MSH,
  BPF_LDX_W_IMM,
  BPF_RET_K,
  IPPROTO_IPV6,
  IPPROTO_UDP,
  IPV6_CHECKSUM,
  MSG_DONTWAIT,
  SOCK_CLOEXEC,
  SOCK_RAW,
} from "../constants.ts";
import { closeDescriptor } from "../descriptor.ts";
import { check } from "../errors.ts";
import { libc } from "../libc.ts";
import { inNamespace, type NetworkNamespace } from "../namespaces/namespace.ts";
import {
  type DatagramChannel,
  type DatagramListener,
  encodeAddress,
  enlargeQueue,
  SOCKADDRS,
} from "./inet_socket.ts";
import { setSocketOption } from "./netlink_socket.ts";
import { attachFilter } from "./socket_filter.ts";

/** A UDP port that a different socket holds, and the datagrams there that are meant for this process. */
export interface SharedPort {
  /** The namespace that has the port; null: that of this process. */
  readonly namespace: NetworkNamespace | null;
  /** The port is shared on all addresses of this family. */
  readonly family: IpFamily;
  /** 1 … 65535. */
  readonly port: number;
  /** Their first four bytes, big endian. */
  readonly magic: number;
}

const UDP_HEADER_BYTES = 8;
const UDP_CHECKSUM_AT = 6;
/** Maximum length of a received packet. The kernel cuts longer ones short, and they are left out. */
const MAX_PACKET_BYTES = 512;

/**
 * Sends from a UDP port without holding it, and gets a copy of some of what arrives there (raw(7)). The kernel runs the
 * filter for every UDP packet of the namespace, after its firewall. Only IPv6, which demands a checksum, gets one.
 */
export class RawUdpSocket implements Pick<DatagramChannel, "send"> {
  readonly fd: number;
  readonly #shared: SharedPort;
  readonly #buffer: Bytes = new Uint8Array(MAX_PACKET_BYTES);
  readonly #sender: Bytes = new Uint8Array(SOCKADDRS[6].bytes);

  /** @throws {SyscallError} `EPERM` without `CAP_NET_RAW`, `EAFNOSUPPORT` if the kernel lacks the family */
  constructor(shared: SharedPort) {
    const { namespace, family, port, magic } = this.#shared = shared;
    const { domain } = SOCKADDRS[family];
    const open = (): number =>
      check(libc.socket(domain, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_UDP), "socket", "raw UDP");
    this.fd = namespace === null ? open() : inNamespace(namespace, open);
    try {
      attachFilter(this.fd, [
        // The offsets that follow count from the end of the IP header. A socket of IPv6 does not get that header.
        { code: family === 4 ? BPF_LDX_B_MSH : BPF_LDX_W_IMM, otherwise: 0, operand: 0 },
        { code: BPF_LD_H_IND, otherwise: 0, operand: 2 },
        { code: BPF_JMP_JEQ_K, otherwise: 3, operand: port },
        { code: BPF_LD_W_IND, otherwise: 0, operand: UDP_HEADER_BYTES },
        { code: BPF_JMP_JEQ_K, otherwise: 1, operand: magic },
        { code: BPF_RET_K, otherwise: 0, operand: MAX_PACKET_BYTES },
        { code: BPF_RET_K, otherwise: 0, operand: 0 },
      ]);
      if (family === 6) {
        setSocketOption(this.fd, IPPROTO_IPV6, IPV6_CHECKSUM, UDP_CHECKSUM_AT, "IPV6_CHECKSUM");
      }
      enlargeQueue(this.fd);
    } catch (error) {
      closeDescriptor(this.fd);
      throw error;
    }
  }

  /** Takes one packet from the queue. @returns false if there was none */
  receive(listener: DatagramListener): boolean {
    const { family, port, magic } = this.#shared;
    const [packet, sender] = [this.#buffer, this.#sender];
    const senderBytes = Uint32Array.of(sender.length);
    const got = libc.recvfrom(
      this.fd,
      packet,
      BigInt(packet.length),
      MSG_DONTWAIT,
      sender,
      senderBytes,
    );
    if (got === -1) return false;
    const view = new DataView(packet.buffer);
    const udpAt = family === 4 ? (view.getUint8(0) & 15) * 4 : 0;
    const dataAt = udpAt + UDP_HEADER_BYTES;
    // Packets may have been queued before the filter was attached.
    const isMeant = got >= dataAt + 4 && view.getUint16(udpAt + 2) === port &&
      view.getUint32(dataAt) === magic;
    if (isMeant && view.getUint16(udpAt + 4) === got - udpAt) {
      const { addressAt, addressEnd } = SOCKADDRS[family];
      const address = IpAddress.fromBytes(sender.subarray(addressAt, addressEnd));
      listener(packet.slice(dataAt, got), socketAddress(`${address}`, view.getUint16(udpAt)));
    }
    return true;
  }

  /** As {@linkcode DatagramChannel.send}. The kernel chooses the source address by its routes. */
  send(...[datagram, { host, port }]: Parameters<DatagramChannel["send"]>): boolean {
    const bytes = new Uint8Array(UDP_HEADER_BYTES + datagram.length);
    const view = new DataView(bytes.buffer);
    view.setUint16(0, this.#shared.port);
    view.setUint16(2, port);
    view.setUint16(4, bytes.length);
    bytes.set(datagram, UDP_HEADER_BYTES);
    const to = encodeAddress(host, 0);
    return libc.sendto(this.fd, bytes, BigInt(bytes.length), MSG_DONTWAIT, to, to.length) !== -1;
  }
}
