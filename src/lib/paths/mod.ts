/**
 * How hosts of different sites find each other: directly where possible, else by a relay.
 *
 * Each host keeps a path to every relay open. A relay passes the pings of two hosts on, and adds where they came from.
 * That tells both the round trip by this relay, and where to ping directly. Their pings then open both NATs.
 *
 * Contract:
 * - Only a fresh, authentic answer to a ping moves a path. No silence removes one.
 * - A datagram that is damaged, recorded or of a stranger gets no answer.
 * - An answer leaves from the address and the port that were asked.
 * - A pair that gets no answer also tries from a spare port.
 * - A way that passes pings and loses packets is left.
 * - A host that gets no answer from a relay also tries TCP. Any way by UDP replaces one by TCP.
 * - A pair without traffic rests on a relay, and sends nothing.
 * - The two ends of a pair choose by themselves, and may choose differently.
 * - Pure: time is an argument, and sending is a callback.
 *
 * ```ts
 * import { PathFinder, type PathFinderOptions, type PathMembers } from "./mod.ts";
 *
 * function example(options: PathFinderOptions, members: PathMembers, uptimeMs: number) {
 *   const finder = new PathFinder(options);
 *   finder.setMembers(members, uptimeMs);
 *   return finder.tick(uptimeMs); // sends the first pings, and says when to tick again
 * }
 * ```
 *
 * @module
 */
export { DATAGRAM_MAGIC, familyOfPlace, isRemote, type UdpPlace } from "./datagram.ts";
export { type FlowSource, isTcp, sparePortOf, type UdpFlow } from "./flow.ts";
export { derivePathKey, type PathKeyInputs } from "./key.ts";
export type { CarrierEntry, PathHost, PathMembers } from "./members.ts";
export {
  type FoundPath,
  PathFinder,
  type PathFinderOptions,
  type ReplayFloors,
  type TrafficReading,
} from "./path_finder.ts";
export {
  PACKET_PROTOCOL,
  type PacketKind,
  PacketStream,
  type StreamedPacket,
} from "./packet_stream.ts";
export type { PairKey } from "./session.ts";
export type { SparePortEffects } from "./spare_ports.ts";
export type { TcpEffects } from "./tcp_need.ts";
export { PathTiming } from "./timing.ts";
