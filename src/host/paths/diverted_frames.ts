import type { Bytes } from "../../base/mod.ts";
import { CARRIERS, FAR_NAMESPACE } from "../../kernel/far/mod.ts";
import { ETH_P, IPPROTO_ESP } from "../../lib/netlink/mod.ts";
import {
  LoopbackSender,
  namedNamespacePath,
  openNamespace,
  type SentFramesChannel,
  type Watcher,
} from "../../lib/sys/mod.ts";
import { CARRIER_PORT, CARRIER_VNI } from "../../protocol/mod.ts";

/** RFC 7348, section 5. */
const VXLAN_HEADER = Uint8Array.of(8, 0, 0, 0, 0, 0, CARRIER_VNI, 0);
/** Offsets in a frame. Its destination MAC address ends with a node index: see `carrierMacOf`. */
const [HOP_AT, ETHER_TYPE_AT, PROTOCOL_AT] = [4, 12, 23];

/** The carrier's frames that travel by TCP, on their way out of the kernel and into it. */
export interface FrameDiversion {
  /** Whether the carrier has gone since. Close this then. */
  readonly isLost: boolean;
  /** Takes the frames for exactly the hosts with these indexes. */
  select(indexes: Iterable<number>): void;
  /** Gives frames to the carrier. */
  deliver(frames: readonly Uint8Array[]): void;
  close(): void;
}

/** Gets the frames for one host. Their memory is used again when it returns. */
export type FramesListener = (index: number, frames: readonly Uint8Array[]) => void;

/**
 * A host that is reached by TCP has no place in the carrier, so the carrier drops its frames. A packet socket gets them just
 * before that, behind both guards. Received frames come to the carrier's port as those of UDP do, and pass the same guards.
 */
export class DivertedFrames implements FrameDiversion {
  isLost = false;
  readonly #sender = new LoopbackSender(CARRIER_PORT);
  readonly #copies: SentFramesChannel;

  /** @throws {SyscallError} when there is no carrier */
  constructor(watcher: Pick<Watcher, "copySentFrames">, listener: FramesListener) {
    try {
      using namespace = openNamespace(namedNamespacePath(FAR_NAMESPACE));
      this.#copies = watcher.copySentFrames({ namespace, interfaceIndex: CARRIERS[4].index }, {
        onFrames: (frames) => {
          const byHop = Map.groupBy(frames.filter(isEsp), (frame) => wordAt(frame, HOP_AT));
          for (const [index, some] of byHop) listener(index, some);
        },
        onLost: () => void (this.isLost = true),
      });
    } catch (error) {
      this.#sender.close();
      throw error;
    }
  }

  select(indexes: Iterable<number>): void {
    this.#copies.select(indexes);
  }

  deliver(frames: readonly Uint8Array[]): void {
    this.#sender.send(VXLAN_HEADER, frames);
  }

  close(): void {
    this.#copies.close();
    this.#sender.close();
  }
}

/** A relay can read the stream, so nothing else may enter it, whatever has become of the guards. */
function isEsp(frame: Bytes): boolean {
  return wordAt(frame, ETHER_TYPE_AT) === ETH_P.ip && frame[PROTOCOL_AT] === IPPROTO_ESP;
}

function wordAt(frame: Bytes, at: number): number {
  return (frame[at] ?? 0) << 8 | (frame[at + 1] ?? 0);
}
