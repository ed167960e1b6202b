/** The address of this host that a datagram has come to, or leaves from (`IP_PKTINFO` in ip(7), RFC 3542 section 6). */
import { type Bytes, IpAddress, type IpFamily } from "../../../base/mod.ts";
import {
  IP_PKTINFO,
  IPPROTO_IP,
  IPPROTO_IPV6,
  IPV6_PKTINFO,
  IPV6_RECVPKTINFO,
  MSG_DONTWAIT,
  SOCK_CLOEXEC,
  SOCK_DGRAM,
} from "../constants.ts";
import { closeDescriptor } from "../descriptor.ts";
import { addressOf, libc, pinnedBytes } from "../libc.ts";
import { encodeAddress, SOCKADDRS } from "./inet_socket.ts";
import {
  CONTROL,
  CONTROLLEN,
  HEADER_BYTES,
  IOVEC,
  IOVEC_COUNT,
  IOVEC_LENGTH,
  NAMELEN,
  RECEIVED,
} from "./mmsghdr.ts";
import { setSocketOption } from "./socket_options.ts";

/** `struct cmsghdr`: u64 length, i32 level, i32 type. */
const CMSG_BYTES = 16;

/** `struct in_pktinfo`: i32 ifindex, source, destination. `struct in6_pktinfo`: address, i32 ifindex. */
const PKTINFO = {
  4: { level: IPPROTO_IP, type: IP_PKTINFO, option: IP_PKTINFO, bytes: 12, sentAt: 4, gotAt: 8 },
  6: {
    level: IPPROTO_IPV6,
    type: IPV6_PKTINFO,
    option: IPV6_RECVPKTINFO,
    bytes: 20,
    sentAt: 0,
    gotAt: 0,
  },
} as const;

const CONTROL_BYTES = 40;
const [PEER_AT, CONTROL_AT, PACKET_AT] = [96, 128, 128 + CONTROL_BYTES];

/** A received packet. */
export interface AddressedPacket {
  readonly packet: Bytes;
  readonly from: IpAddress;
  readonly to: IpAddress;
}

/** Receives and sends the packets of one socket together with this host's address. */
export class AddressedMessages {
  readonly #fd: number;
  readonly #family: IpFamily;
  /** All in one buffer: memory that only a raw address refers to would be garbage collected. */
  readonly #memory: ReturnType<typeof pinnedBytes>;
  readonly #view: DataView;

  /** @throws {SyscallError} */
  constructor(fd: number, family: IpFamily, maxPacketBytes: number) {
    this.#memory = pinnedBytes(PACKET_AT + maxPacketBytes);
    this.#view = new DataView(this.#memory.buffer);
    [this.#fd, this.#family] = [fd, family];
    setSocketOption(fd, PKTINFO[family].level, PKTINFO[family].option, 1, "PKTINFO");
    const base = addressOf(this.#memory);
    const point = (at: number, to: number) => this.#view.setBigUint64(at, base + BigInt(to), true);
    point(0, PEER_AT);
    point(IOVEC, HEADER_BYTES);
    point(CONTROL, CONTROL_AT);
    point(HEADER_BYTES, PACKET_AT);
    this.#view.setUint32(IOVEC_COUNT, 1, true);
  }

  /** Null if none is queued. */
  receive(): AddressedPacket | null {
    this.#setLengths(this.#memory.length - PACKET_AT, CONTROL_BYTES);
    if (libc.recvmmsg(this.#fd, this.#memory, 1, MSG_DONTWAIT, null) !== 1) return null;
    const { addressAt, addressEnd } = SOCKADDRS[this.#family];
    const read = (at: number) =>
      IpAddress.fromBytes(this.#memory.subarray(at, at + addressEnd - addressAt));
    return {
      packet: this.#memory.slice(PACKET_AT, PACKET_AT + this.#view.getUint32(RECEIVED, true)),
      from: read(PEER_AT + addressAt),
      to: read(CONTROL_AT + CMSG_BYTES + PKTINFO[this.#family].gotAt),
    };
  }

  /** @returns false if there is no route, or the host lacks the address */
  send({ packet, from, to }: AddressedPacket): boolean {
    if (packet.length > this.#memory.length - PACKET_AT) return false;
    const { level, type, bytes, sentAt } = PKTINFO[this.#family];
    this.#setLengths(packet.length, CMSG_BYTES + bytes);
    this.#memory.fill(0, PEER_AT, PACKET_AT);
    this.#memory.set(encodeAddress(`${to}`, 0), PEER_AT);
    this.#view.setUint32(CONTROL_AT, CMSG_BYTES + bytes, true);
    this.#view.setInt32(CONTROL_AT + 8, level, true);
    this.#view.setInt32(CONTROL_AT + 12, type, true);
    this.#memory.set(from.toBytes(), CONTROL_AT + CMSG_BYTES + sentAt);
    this.#memory.set(packet, PACKET_AT);
    return libc.sendmmsg(this.#fd, this.#memory, 1, MSG_DONTWAIT) === 1;
  }

  #setLengths(packetBytes: number, controlBytes: number): void {
    this.#view.setUint32(NAMELEN, SOCKADDRS[this.#family].bytes, true);
    this.#view.setUint32(CONTROLLEN, controlBytes, true);
    this.#view.setUint32(HEADER_BYTES + IOVEC_LENGTH, packetBytes, true);
  }
}

/** The address from which the routes send UDP to this address and port; null: they do not lead there. It sends nothing. */
export function usualAddressTo(to: IpAddress, port: number): IpAddress | null {
  const { domain, bytes, addressAt, addressEnd } = SOCKADDRS[to.family];
  const fd = libc.socket(domain, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd === -1) return null;
  const own = new Uint8Array(bytes);
  const isFound = libc.connect(fd, encodeAddress(`${to}`, port), bytes) !== -1 &&
    libc.getsockname(fd, own, Uint32Array.of(bytes)) !== -1;
  closeDescriptor(fd);
  return isFound ? IpAddress.fromBytes(own.subarray(addressAt, addressEnd)) : null;
}
