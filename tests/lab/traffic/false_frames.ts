/**
 * Frames that root on a member puts straight into a VXLAN device, past its own filters. They are written in hexadecimal digits.
 *
 * @module
 */
import type { ClusterHost, Workload } from "../cluster/cluster.ts";
import { waitFor } from "../cluster/wait.ts";
import { Capture } from "./capture.ts";
import { FrameSocket } from "./sockets.ts";

/** Each frame gets a tag of this size at its end. */
const TAG_BYTES = 8;

const word = (value: number) => value.toString(16).padStart(4, "0");

/** Of a MAC address, or an address of either family. */
export function digits(address: string): string {
  if (address.includes(".")) return Uint8Array.from(address.split("."), Number).toHex();
  if (/^(\w\w:){5}\w\w$/.test(address)) return address.replaceAll(":", "");
  const [head, tail = ""] = address.split("::")
    .map((half) => half.split(":").map((one) => one.padStart(4, "0")).join(""));
  return head + tail.padStart(32 - head.length, "0");
}

const UDP = `${word(31337)}${word(9)}${word(8 + TAG_BYTES)}0000`;

/** From the EtherType on: a UDP datagram. */
export function ipv4(from: string, to: string): string {
  const header = (sum: number) => `45000024000000004011${word(sum)}${digits(from)}${digits(to)}`;
  const sum = (header(0).match(/..../g) ?? []).reduce((all, one) => all + parseInt(one, 16), 0);
  return `0800${header(0xffff - sum % 0xffff)}${UDP}`;
}

/** The same in IPv6, or a different packet with the hop limit of neighbour discovery. */
export function ipv6(from: string, to: string, next = "11", body = UDP): string {
  const length = word(body.length / 2 + TAG_BYTES);
  return `86dd60000000${length}${next}ff${digits(from)}${digits(to)}${body}`;
}

/** The link-local address for a MAC address: RFC 4291, appendix A. */
export function linkLocal(mac: string): string {
  const [a, b, c, d, e, f] = mac.split(":");
  return `fe80::${(parseInt(a, 16) ^ 2).toString(16)}${b}:${c}ff:fe${d}:${e}${f}`;
}

/** A VXLAN device of a network on a host. */
export interface VxlanDevice {
  readonly host: ClusterHost;
  readonly network: string;
  readonly device: "vxlan0" | "vxlan1";
}

/** Sends whole frames. */
export function inject({ host, network, device }: VxlanDevice, frames: readonly string[]): void {
  using socket = FrameSocket.open(host.lab.path(`/run/netns/agent-${network}`), device);
  for (const frame of frames) socket.send(Uint8Array.fromHex(frame));
}

/**
 * Sends each frame once, and returns the names of those that tcpdump sees at the receiver.
 *
 * @param at a workload, or the device by which its host takes the frames
 * @param last a frame that arrives, and so ends the wait
 */
export async function arriving(
  from: VxlanDevice,
  at: Workload | VxlanDevice,
  frames: Readonly<Record<string, string>>,
  last: string,
): Promise<string[]> {
  const capture = await Capture.start({
    host: at.host.lab,
    direction: "in",
    ..."device" in at
      ? { netns: `agent-${at.network}`, device: at.device }
      : { netns: at.name, device: "eth0" },
  });
  const tag = () => crypto.getRandomValues(new Uint8Array(TAG_BYTES)).toHex();
  const [tags, lastTag] = [Object.keys(frames).map(tag), tag()];
  inject(from, [
    ...Object.values(frames).map((frame, place) => frame + tags[place]),
    last + lastTag,
  ]);
  await waitFor("the last frame", () => capture.bytes().toHex().includes(lastTag));
  await capture.end();
  const seen = capture.bytes().toHex();
  return Object.keys(frames).filter((_, place) => seen.includes(tags[place]));
}

/** What `nft` says of the frames that a host has refused, on both sides: `OUTER . VNI` and their number. */
export async function refusedFrames(host: ClusterHost): Promise<Record<string, number>> {
  const list = "nft list set inet agent_vxlan refused 2>/dev/null";
  const text = await host.sh(`${list}; ip netns exec agent_far ${list}; true`);
  const elements = [...text.matchAll(/(\S+) \. (0x\w+) counter packets (\d+)/g)];
  return Object.fromEntries(
    elements.map(([, outer, vni, count]) => [`${outer} . ${+vni}`, +count]),
  );
}
