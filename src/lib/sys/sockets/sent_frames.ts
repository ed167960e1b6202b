import type { Bytes } from "../../../base/mod.ts";
import {
  AF_PACKET,
  BPF_JMP_JA,
  BPF_JMP_JEQ_K,
  BPF_LD_H_ABS,
  BPF_LD_W_ABS,
  BPF_RET_K,
  EAGAIN,
  PACKET_OUTGOING,
  SOCK_CLOEXEC,
  SOCK_RAW,
} from "../constants.ts";
import { closeDescriptor } from "../descriptor.ts";
import { check } from "../errors.ts";
import { lastErrno, libc } from "../libc.ts";
import { inNamespace } from "../namespaces/namespace.ts";
import { DatagramBatch } from "./datagram_batch.ts";
import { bindToInterface, type FrameFilter } from "./frame_socket.ts";
import { enlargeQueue } from "./inet_socket.ts";
import { attachFilter } from "./socket_filter.ts";

/** An interface whose sent frames are wanted. */
export type SendingInterface = Omit<FrameFilter, "etherType">;

/** Callbacks for copies of sent frames. */
export interface SentFramesListener {
  /** They include their Ethernet headers. Their memory is used again when this returns. */
  onFrames(frames: readonly Bytes[]): void;
  /** The interface is gone or down: no further frames will come. */
  onLost(): void;
}

/** Chooses the frames that are copied, and ends that. */
export interface SentFramesChannel {
  /** Copies only frames whose destination MAC address ends with one of these 16 bits; at first none. @throws {SyscallError} */
  select(endings: Iterable<number>): void;
  /** Closing it again does nothing. The kernel takes some milliseconds. */
  close(): void;
}

/** `SKF_AD_OFF + SKF_AD_PKTTYPE` of linux/filter.h. */
const PACKET_TYPE_AT = 0xfffff004;
const ENDING_AT = 4;
/** Maximum size of the queue: about 400 full frames. The kernel drops further ones. */
const QUEUE_BYTES = 512 << 10;

const KEEP = { code: BPF_RET_K, otherwise: 0, operand: 0xffff };
const DROP = { code: BPF_RET_K, otherwise: 0, operand: 0 };

/** A packet socket that gets the frames which an interface is about to send, also if its driver then drops them. */
export class SentFrames {
  readonly fd: number;
  readonly #batch = new DatagramBatch("none");

  /** @throws {SyscallError} `ENODEV` when there is no such interface */
  constructor({ namespace, interfaceIndex }: SendingInterface) {
    // Protocol 0: the socket receives nothing before the filter is installed.
    this.fd = inNamespace(
      namespace,
      () => check(libc.socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0), "socket", "packet"),
    );
    try {
      this.select([]);
      enlargeQueue(this.fd, QUEUE_BYTES);
      bindToInterface(this.fd, interfaceIndex);
    } catch (error) {
      closeDescriptor(this.fd);
      throw error;
    }
  }

  /** As {@linkcode SentFramesChannel.select}. */
  select(endings: Iterable<number>): void {
    attachFilter(this.fd, [
      // Anyone may have sent a received frame, and no firewall has seen it yet.
      { code: BPF_LD_W_ABS, otherwise: 0, operand: PACKET_TYPE_AT },
      { code: BPF_JMP_JEQ_K, otherwise: 1, operand: PACKET_OUTGOING },
      { code: BPF_JMP_JA, otherwise: 0, operand: 1 },
      DROP,
      { code: BPF_LD_H_ABS, otherwise: 0, operand: ENDING_AT },
      ...[...endings].flatMap((operand) => [{ code: BPF_JMP_JEQ_K, otherwise: 1, operand }, KEEP]),
      DROP,
    ]);
  }

  /** A batch of the queued frames, which the next call overwrites; `lost` when the interface is gone or down. */
  receive(): readonly Bytes[] | "lost" {
    const length = this.#batch.receive(this.fd);
    if (length === -1) return lastErrno() === EAGAIN ? [] : "lost";
    return Array.from({ length }, (_, slot) => this.#batch.peek(slot));
  }
}
