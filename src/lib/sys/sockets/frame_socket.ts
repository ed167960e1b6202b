import type { Bytes } from "../../../base/mod.ts";
import {
  AF_PACKET,
  BPF_JMP_JEQ_K,
  BPF_LD_H_ABS,
  BPF_LD_W_ABS,
  BPF_RET_K,
  EAGAIN,
  ETH_P_ALL,
  MSG_DONTWAIT,
  PACKET_IGNORE_OUTGOING,
  PACKET_VNET_HDR,
  SOCK_CLOEXEC,
  SOCK_RAW,
  SOL_PACKET,
} from "../constants.ts";
import { closeDescriptor } from "../descriptor.ts";
import { check } from "../errors.ts";
import { ffiBytes, lastErrno, libc } from "../libc.ts";
import { inNamespace, type NetworkNamespace } from "../namespaces/namespace.ts";
import { enlargeQueue } from "./inet_socket.ts";
import { setSocketOption } from "./socket_options.ts";
import { attachFilter } from "./socket_filter.ts";

/** Selects the frames to receive. */
export interface FrameFilter {
  /** Namespace of the interface. */
  readonly namespace: NetworkNamespace;
  /** Only frames that this interface receives. */
  readonly interfaceIndex: number;
  /** Only frames of this type. */
  readonly etherType: number;
  /** And those of any type with this source address, of 6 bytes. */
  readonly orSource?: Uint8Array | undefined;
  /** Whether each frame has a `struct virtio_net_hdr` before it, by which the kernel can send it as a GSO burst. */
  readonly hasVirtioHeader?: boolean;
}

/** Callbacks for received frames. */
export interface FrameListener {
  /** A frame was received; it includes its Ethernet header. */
  onFrame(frame: Bytes): void;
  /** The interface is gone or down: no further frames will be received. */
  onLost(): void;
}

/** Sends frames at an interface, and ends receiving them. */
export interface FrameChannel {
  /** Sends one frame, its Ethernet header included. @throws {SyscallError} */
  send(frame: Uint8Array): void;
  /** Closing it again does nothing. The kernel takes some milliseconds. */
  close(): void;
}

/**
 * The frames that an interface sends during `action`, and those that it receives. If the interface has no queue, the
 * kernel has copied a frame when the call that sent it returns.
 *
 * @throws {SyscallError}
 */
export function captureSent(filter: FrameFilter, action: () => void): readonly Bytes[] {
  const socket = new FrameSocket(filter, "all");
  try {
    action();
    const frames: Bytes[] = [];
    for (let got = socket.receive(); got !== null && got !== "lost"; got = socket.receive()) {
      frames.push(got);
    }
    return frames;
  } finally {
    closeDescriptor(socket.fd);
  }
}

/** struct sockaddr_ll, see `packet_socket.ts`. */
const SOCKADDR_LL_BYTES = 20;
const SOURCE_OFFSET = 6;
const ETHER_TYPE_OFFSET = 12;
/** Longer than any frame. All sockets share it, because receiving is synchronous. */
const receiveBuffer = new Uint8Array(128 * 1024);

/**
 * A packet socket that receives the frames of one EtherType at an interface. Its protocol is "all", because the
 * interface may be a port of a bridge: the bridge consumes every frame, and only sockets of protocol "all" get
 * frames before it. The kernel filters them, so that other packets cost almost nothing.
 */
export class FrameSocket {
  readonly fd: number;

  /** @throws {SyscallError} `ENODEV` when there is no such interface */
  constructor(
    { namespace, interfaceIndex, etherType, orSource, hasVirtioHeader }: FrameFilter,
    frames: "received" | "all" = "received",
  ) {
    // Protocol 0: the socket receives nothing before the filter is installed.
    this.fd = inNamespace(
      namespace,
      () => check(libc.socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0), "socket", "packet"),
    );
    try {
      this.#attachFilter(etherType, orSource);
      if (hasVirtioHeader) {
        setSocketOption(this.fd, SOL_PACKET, PACKET_VNET_HDR, 1, "PACKET_VNET_HDR");
      }
      enlargeQueue(this.fd);
      setSocketOption(
        this.fd,
        SOL_PACKET,
        PACKET_IGNORE_OUTGOING,
        frames === "received" ? 1 : 0,
        "PACKET_IGNORE_OUTGOING",
      );
      bindToInterface(this.fd, interfaceIndex);
    } catch (error) {
      closeDescriptor(this.fd);
      throw error;
    }
  }

  /** The next queued frame, or null; `lost` when the interface is gone or down. */
  receive(): Bytes | "lost" | null {
    const { length } = receiveBuffer;
    const got = libc.recvfrom(this.fd, receiveBuffer, BigInt(length), MSG_DONTWAIT, null, null);
    if (got === -1) return lastErrno() === EAGAIN ? null : "lost";
    return receiveBuffer.slice(0, got);
  }

  /** Sends one frame, its Ethernet header included. @throws {SyscallError} */
  send(frame: Uint8Array): void {
    check(libc.send(this.fd, ffiBytes(frame), BigInt(frame.length), 0), "send", "packet");
  }

  #attachFilter(etherType: number, orSource: Uint8Array | undefined): void {
    const take = { code: BPF_RET_K, otherwise: 0, operand: 0xffff };
    const source = orSource && new DataView(orSource.buffer, orSource.byteOffset);
    attachFilter(this.fd, [
      { code: BPF_LD_H_ABS, otherwise: 0, operand: ETHER_TYPE_OFFSET },
      { code: BPF_JMP_JEQ_K, otherwise: 1, operand: etherType },
      take,
      ...source === undefined ? [] : [
        { code: BPF_LD_W_ABS, otherwise: 0, operand: SOURCE_OFFSET },
        { code: BPF_JMP_JEQ_K, otherwise: 3, operand: source.getUint32(0) },
        { code: BPF_LD_H_ABS, otherwise: 0, operand: SOURCE_OFFSET + 4 },
        { code: BPF_JMP_JEQ_K, otherwise: 1, operand: source.getUint16(4) },
        take,
      ],
      { code: BPF_RET_K, otherwise: 0, operand: 0 },
    ]);
  }
}

/** Lets a packet socket get the frames of all types at an interface. @throws {SyscallError} */
export function bindToInterface(fd: number, index: number): void {
  const address = new Uint8Array(SOCKADDR_LL_BYTES);
  const view = new DataView(address.buffer);
  view.setUint16(0, AF_PACKET, true);
  view.setUint16(2, ETH_P_ALL);
  view.setInt32(4, index, true);
  check(libc.bind(fd, address, SOCKADDR_LL_BYTES), "bind", `interface ${index}`);
}
