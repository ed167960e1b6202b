/**
 * Finds out which packets arrive at a place. Each packet carries a random tag, which survives address translation.
 *
 * @module
 */
import assert from "node:assert/strict";
import { waitFor } from "../cluster/wait.ts";
import { Capture, type CapturePoint } from "./capture.ts";
import { FrameSocket, UdpSocket } from "./sockets.ts";
import type { Party } from "./talks.ts";

/** Sends a packet that ends with a tag of 8 bytes, given in hexadecimal digits. */
export type Probe = (tag: string) => void;

const DISCARD_PORT = 9;

/** A UDP datagram over IPv4. Both of its ports are the same, so a datagram in the other direction counts as a reply. */
export function datagram(
  from: Party,
  ip: string,
  { source = "0.0.0.0", port = DISCARD_PORT } = {},
): Probe {
  return (tag) => {
    using socket = UdpSocket.open(from.netns, { ip: source, port });
    assert(socket.send(Uint8Array.fromHex(tag), ip, port), `${from.name} can send to ${ip}`);
  };
}

/** An Ethernet frame, written as in `false_frames.ts`. */
export function frame(from: Party, device: string, digits: string): Probe {
  return (tag) => {
    using socket = FrameSocket.open(from.netns, device);
    socket.send(Uint8Array.fromHex(digits + tag));
  };
}

export const newTag = (): string => crypto.getRandomValues(new Uint8Array(8)).toHex();

/** Repeats a probe until the capture has it. */
export async function deliver(control: Probe, capture: Capture): Promise<void> {
  const tag = newTag();
  await waitFor("the control packet", () => {
    control(tag);
    return capture.bytes().toHex().includes(tag);
  }, 30_000);
}

/**
 * Sends each probe once, and returns the names of those that tcpdump sees arrive.
 *
 * @param control must arrive both before and after the probes
 */
export async function arrivals(
  point: CapturePoint,
  probes: Readonly<Record<string, Probe>>,
  control: Probe,
): Promise<string[]> {
  const capture = await Capture.start({ ...point, direction: "in" });
  const tags = Object.keys(probes).map((name) => [name, newTag()]);
  try {
    await deliver(control, capture);
    for (const [name, tag] of tags) probes[name](tag);
    await deliver(control, capture);
  } finally {
    await capture.end();
  }
  const seen = capture.bytes().toHex();
  return tags.filter(([, tag]) => seen.includes(tag)).map(([name]) => name);
}
