import assert from "node:assert/strict";
import type { TestLab } from "../hosts.ts";
import { espOf } from "../traffic/frames.ts";
import { FrameSocket } from "../traffic/sockets.ts";

/** Recorded packets of the underlay, which can be sent again. */
export class EspRecording {
  readonly frames: readonly Uint8Array<ArrayBuffer>[];

  /** Keeps the frames that are ESP to this address. */
  constructor(frames: readonly Uint8Array<ArrayBuffer>[], to: string) {
    this.frames = frames.filter((frame) => espOf(frame)?.to === to);
  }

  /** Sends them all unchanged to the host that they were for, through its port on the underlay. */
  sendAgain(lab: TestLab, port: string): void {
    using socket = FrameSocket.open(lab.underlay.netns, port);
    for (const frame of this.frames) assert(socket.send(frame.slice()));
  }
}
